/**
 * The command that runs this program, for hints. `cli/bin.js` sets the variable to the command as it was
 * started, and replicas inherit it. There is no `process` in a browser.
 */
export const programName: string = globalThis.process?.env.PAXOS_CHAT_COMMAND || 'paxos-chat';
