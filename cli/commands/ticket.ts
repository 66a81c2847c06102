import {encodeTicket, ticketFromFiles} from '../../source/chat/admin/enrollment/ticket.ts';
import {serverCertificate} from '../../source/chat/model/configuration/certificate.ts';
import type {Flags} from '../arguments/flags.ts';
import {loadContext, refuseJoined} from '../cluster/context.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {log, printLine} from '../output.ts';

/** `paxos-chat ticket`: prints the line from which `enroll` sets up another machine. */
export async function ticket(flags: Flags): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	await requireSecret(context, 'ticket');
	refuseJoined(context.cluster, flags);
	// Files that do not belong together must not spread to other machines.
	await serverCertificate(context.cluster.replicas[0]!, flags);
	if (process.stdout.isTTY)
		log("the next line contains the cluster's secret: give it to `paxos-chat enroll` only");
	printLine(encodeTicket((await ticketFromFiles(flags))!));
}
