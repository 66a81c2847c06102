/** Replaces `require('gemoji')`, from which a bundler cannot drop the 300 kB that the page does not use. */
export {nameToEmoji} from 'gemoji';
