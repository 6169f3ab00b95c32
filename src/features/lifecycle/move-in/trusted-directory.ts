import { lstat, readdir, readlink } from "node:fs/promises";
import { dirname, isAbsolute, join } from "node:path";
import { ifPresent } from "#files/if-present.ts";
import { refusal } from "./folders.ts";

const mostLinks = 40;
const othersMayWrite = 0o002;
const groupMayWrite = 0o020;
const sticky = 0o1000;

/**
 * Throws MOVE_REFUSED if another user could change where a path leads, or what the directory at its end contains.
 * A move runs as root and follows links, so such a user could make it copy or link any file. A missing path passes.
 * @returns the path without links
 */
export async function requireTrustedPath(path: string): Promise<string> {
  const names = path.split("/");
  let current = "/";
  for (let links = 0; names.length > 0;) {
    const next = join(current, names.shift() ?? "");
    const found = await ifPresent(lstat(next));
    if (found === undefined) return join(next, ...names);
    if (found.uid !== 0 && found.uid !== process.geteuid?.()) {
      throw refusal(`${next} belongs to the user with ID ${found.uid}, but it must belong to root`);
    }
    if (found.isSymbolicLink()) {
      if (++links > mostLinks) throw refusal(`${path} leads through too many symbolic links`);
      const target = await readlink(next);
      names.unshift(...target.split("/"));
      current = isAbsolute(target) ? "/" : dirname(next);
      continue;
    }
    const isShared =
      (found.mode & othersMayWrite) !== 0 || ((found.mode & groupMayWrite) !== 0 && found.gid !== 0);
    // In a sticky directory such as /tmp, other users can add entries, but they cannot replace root's.
    const isProtected = (found.mode & sticky) !== 0 && names.some((name) => name !== "");
    if (found.isDirectory() && isShared && !isProtected) {
      throw refusal(`users other than root may write to ${next}. Run: chmod go-w ${next}`);
    }
    current = next;
  }
  return current;
}

/** As `requireTrustedPath`, for a directory and all directories below it. */
export async function requireTrustedTree(path: string): Promise<void> {
  const real = await requireTrustedPath(path);
  for (const entry of (await ifPresent(readdir(real, { withFileTypes: true }))) ?? []) {
    if (entry.isDirectory()) await requireTrustedTree(join(real, entry.name));
  }
}
