/** The command that runs this program, for help and error texts. In a checkout it needs `npx`. */
export const programName = import.meta.url.includes('/node_modules/') ? 'paxos-chat' : 'npx paxos-chat';
