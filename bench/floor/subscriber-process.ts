import {dial} from './events.ts';

/** Receives and discards all texts from the follower whose URL is the argument. */
dial(process.argv[2]!).emit('follow', () => process.send!('ready'));
process.once('disconnect', () => process.exit(0));
