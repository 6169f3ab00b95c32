import { closeSync, constants, fstatSync, openSync, readFileSync } from "node:fs";

const mostBytes = 1024 * 1024;

/**
 * Reads a small file in a directory to which an unprivileged daemon can write. Returns undefined if the file is missing,
 * or if it is a link, a FIFO or too large: through those, the daemon could make root reveal another file or hang.
 */
export async function readUntrustedFile(path: string): Promise<string | undefined> {
  let file: number;
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    if (["ENOENT", "ELOOP", "ENXIO"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
  try {
    const stats = fstatSync(file);
    return stats.isFile() && stats.size <= mostBytes ? readFileSync(file, "utf8") : undefined;
  } finally {
    closeSync(file);
  }
}
