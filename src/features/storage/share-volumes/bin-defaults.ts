/** Files in this directory expire, so it must not have a name that somebody might already use. */
export const recycleBinName = "MicroCeph Recycle Bin";
export const defaultRecycleSeconds: number = 7 * 86_400;
