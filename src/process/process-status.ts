import { readFileIfPresent } from "#files/atomic-file.ts";
import { ignoring } from "#files/if-present.ts";

/**
 * The result of a read below /proc/PID, or undefined if the process has exited or is hidden. The mount option `hidepid`
 * and the snap's confinement hide the processes of others. Any other error, such as EMFILE, is thrown.
 */
export function ifProcessVisible<T>(read: Promise<T>): Promise<T | undefined> {
  return read.catch(ignoring("ENOENT", "ESRCH", "EACCES", "EPERM"));
}

/** The fields of /proc/PID/stat from the third on; undefined if the process is gone. */
export async function statusFields(pid: number): Promise<string[] | undefined> {
  const text = await ifProcessVisible(readFileIfPresent(`/proc/${pid}/stat`));
  // The program's name, in parentheses, may itself contain spaces and parentheses.
  return text?.slice(text.lastIndexOf(")") + 2).split(" ");
}
