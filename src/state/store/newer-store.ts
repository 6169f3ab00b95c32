import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { runningBuild } from "#version/build.ts";
import { newestFormat } from "#version/formats.ts";

/** The key of the build that last opened the store. Every later format must keep this row, for earlier versions to read. */
export const writerKey = "last-build";

/** Throws STATE_TOO_NEW if this version does not support the format of the open database. */
export function checkFormat(path: string, db: DatabaseSync): void {
  const found = db.prepare("SELECT max(version) AS version FROM schema").get()?.version;
  if (typeof found !== "number" || found <= newestFormat) return;
  const build = writerOf(db);
  const writer = build === null ? "a newer version" : `build ${build}`;
  const self = runningBuild === null ? "this version" : `this build, ${runningBuild},`;
  throw new MicrocephError(
    "STATE_TOO_NEW",
    `${path} was written in format ${found} by ${writer} of MicroCeph Mesh, but ${self} reads only formats up to ${newestFormat}. Nothing was changed. Ceph's daemons keep running, but do not start after a reboot`,
    {
      data: { path, found, known: newestFormat, build },
      hint: `Install ${writer} again, or a later one. For the Debian package, run \`apt-get install ./microceph-mesh_${build ?? "VERSION"}_*.deb\` in the directory with that file. For the snap, run \`snap refresh microceph\`, or \`snap install --dangerous FILE\` with the newer file.`,
    },
  );
}

/**
 * Throws STATE_TOO_NEW if the database at `path` has a newer format. The check is read-only, because an ordinary
 * connection would move the write-ahead log into the database. `LocalStore.open` handles a missing or damaged file.
 */
export function checkStoredFormat(path: string): void {
  const url = pathToFileURL(path);
  // With `readonly_shm`, SQLite reads the log that a killed daemon has left, and indexes the log in memory.
  url.search = existsSync(`${path}-wal`) ? "mode=ro&readonly_shm=1" : "immutable=1";
  try {
    using db = new DatabaseSync(url, { readOnly: true });
    checkFormat(path, db);
  } catch (error) {
    if (isMicrocephError(error, "STATE_TOO_NEW")) throw error;
  }
}

function writerOf(db: DatabaseSync): string | null {
  try {
    const build: unknown = JSON.parse(
      String(db.prepare("SELECT value FROM kv WHERE key = ?").get(writerKey)?.value),
    );
    return typeof build === "string" ? build : null;
  } catch {
    return null;
  }
}
