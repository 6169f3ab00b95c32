import { stat } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { readLargeFileIfPresent } from "#files/atomic-file.ts";
import { ifPresent } from "#files/if-present.ts";

/** What an OSD and a monitor keep locked in their data directories while they run. */
const lockFiles = ["fsid", join("store.db", "LOCK")];

/**
 * Whether MicroCeph's process may run. Its admin socket alone does not tell: after a refresh of the snap, daemons may
 * run without one (canonical/microceph#356).
 */
export async function runsThere(daemon: {
  readonly socket: string;
  readonly theirs: string;
}): Promise<boolean> {
  const locks = lockFiles.map((name) => isLocked(join(daemon.theirs, name)));
  return (await Promise.all([mayListen(daemon.socket), ...locks])).includes(true);
}

/** False only if the socket is missing or refuses connections. After any other error, a daemon may still listen. */
function mayListen(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", ({ code }: NodeJS.ErrnoException) =>
      resolve(code !== "ENOENT" && code !== "ECONNREFUSED"),
    );
  });
}

/** The kernel lists locked files as MAJOR:MINOR:INODE (proc_locks(5), makedev(3)). */
async function isLocked(path: string): Promise<boolean> {
  const file = await ifPresent(stat(path, { bigint: true }));
  if (file === undefined) return false;
  const { dev, ino } = file;
  const device = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
  const name = [...device.map((part) => part.toString(16).padStart(2, "0")), ino].join(":");
  return (await readLargeFileIfPresent("/proc/locks"))?.includes(` ${name} `) ?? false;
}
