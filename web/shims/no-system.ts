/**
 * Replaces `system-disk.ts` and `system-environment.ts` in the bundle. Shared code names them as default
 * arguments, and the playground always passes simulated ones.
 */
export const systemDisk = undefined;
export const systemHost = undefined;
export const systemSleptMs = undefined;
export const readMountedFile = undefined;
export const createSystemEnvironment = undefined;
