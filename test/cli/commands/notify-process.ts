/**
 * Runs `notify` with a clock for outages that advances only on request: by a minute for each line of the
 * input.
 */
import {createInterface} from 'node:readline';
import {parseFlags} from '../../../cli/arguments/flags.ts';
import {notifyOfMessages} from '../../../cli/commands/notify/notify.ts';
import {logError} from '../../../cli/output.ts';
import {ManualClock} from '../../replication/manual-clock.ts';

const clock = new ManualClock();
createInterface({input: process.stdin}).on('line', () => {
	for (let step = 0; step < 120; step++) clock.advance(500);
});
process.exitCode = await notifyOfMessages(process.argv.slice(2), parseFlags({}), clock).catch(logError);
