import {createHash} from 'node:crypto';

/** Returns a person id for test data, in which each nick stands for a different person. */
export const personOf = (nick: string): string => createHash('md5').update(nick).digest('hex');
