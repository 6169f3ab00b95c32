import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";

/**
 * Runs `act`. Throws DISK_FULL if it fails because the file system is full, whether in this process or in a
 * child process.
 */
export async function orDiskFull<T>(what: string, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    const ours = (error as NodeJS.ErrnoException).code === "ENOSPC";
    const theirs =
      isMicrocephError(error, "PROGRAM_FAILED") && /No space left on device/i.test(messageOf(error));
    if (!ours && !theirs) throw error;
    throw new MicrocephError("DISK_FULL", `the state directory has no free space for ${what}`, {
      cause: error,
    });
  }
}
