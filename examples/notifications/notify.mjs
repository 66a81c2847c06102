// Runs a command for each private message and each mention. See README.md.
import {execFile} from 'node:child_process';
import {connect} from 'paxos-chat';

process.on('SIGHUP', () => {}); // Node would exit with its terminal, even under nohup.
const [command, ...args] = process.argv.slice(2);
const report = error => error && console.error(error.message);
const onMessages = messages => messages.forEach(notify);
const client = await connect({
	chat: 'notify',
	subscribeFrom: 'now',
	withGroups: true,
	onMessages,
	onDenied: report,
});

function notify({author, nick, target, text}) {
	const me = client.store.profile;
	const nicks = [me.nick, ...me.formerNicks].join('|');
	const mention = new RegExp(`^(${nicks}):(\\s|$)|@(${nicks})(?![\\p{L}\\p{M}\\p{N}_-])`, 'iu');
	if (author === me.person || !(target?.readers || mention.test(text))) return;
	const place = target?.readers ? 'private' : (target?.room ?? '#main');
	execFile(command, [...args, `Message from ${nick} in ${place}`], report);
}
