/** The policy of a new share. It has a file of its own, because the CLI must start without loading zod. */
export const defaultKeep = "24h,7d,4w";

/**
 * Time Machine keeps its own history, and rewrites its files at every backup. Snapshots only have to undo recent damage
 * to those files, and each one holds space outside the share's quota.
 */
export const timeMachineKeep = "3d";
