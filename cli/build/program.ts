/** The entry point of the executable's bundle, which takes the place of `cli/bin.js`. */
import {shellQuote} from '../../source/common/platform.ts';

// Hints name the command as it was started. The variable passes that name on to the replicas.
process.env.PAXOS_CHAT_COMMAND ||= shellQuote(process.argv0);
await import('../main.ts');
