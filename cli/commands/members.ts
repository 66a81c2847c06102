import {describeDevice} from '../../source/chat/client/describe-devices.ts';
import type {MemberList} from '../../source/chat/model/protocol/events.ts';
import {UserError} from '../../source/common/errors.ts';
import type {Flags} from '../arguments/flags.ts';
import {openAdminClient, requireLeader} from '../cluster/administration.ts';
import {clusterError} from '../cluster/advice.ts';
import {withMonitor} from '../cluster/cluster-access.ts';
import {loadContext} from '../cluster/context.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {kindLabels} from '../cluster/invitations.ts';
import {printJson, printLines} from '../output.ts';
import {formatTable, formatUtc} from '../table.ts';

/** `paxos-chat members`: lists the members with their devices, and the open invitations. */
export async function showMembers(flags: Flags): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	await requireSecret(context, 'members');
	const result = await withMonitor(context, async monitor => {
		const leader = await requireLeader(monitor, context);
		const admin = await openAdminClient({...context, cluster: monitor.cluster}, 'members');
		return admin.execute(leader, {kind: 'listMembers'});
	});
	if (!result.ok) throw clusterError(result.reason, result.isReached, context);
	if (!result.list) throw new UserError('the leader sent no list; check that it runs this version');
	if (flags.json) printJson(result.list);
	else printLines(formatList(result.list));
}

function formatList({members, invitations}: MemberList): readonly string[] {
	const memberRows = members.map(({nick, isGateway, devices}) => [
		nick ?? '-',
		isGateway ? 'gateway' : 'person',
		devices.map(describeDevice).join(', ') || 'none',
	]);
	const invitationRows = invitations.map(({name, kind, expiresAt}) => [
		name ?? '-',
		kindLabels[kind],
		formatUtc(expiresAt),
	]);
	return [
		...formatSection(['MEMBER', 'KIND', 'DEVICES'], memberRows, 'no members'),
		'',
		...formatSection(['INVITATION', 'KIND', 'EXPIRES'], invitationRows, 'no open invitations'),
	];
}

function formatSection(header: string[], rows: readonly string[][], emptyText: string): readonly string[] {
	if (rows.length === 0) return [emptyText];
	return formatTable([header, ...rows.toSorted(([one], [other]) => one!.localeCompare(other!))]);
}
