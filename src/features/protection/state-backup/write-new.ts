import { randomUUID } from "node:crypto";
import { link, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { syncDirectory } from "../../../files/atomic-file.ts";

/** All of it or nothing, and never over another file. Throws BACKUP_REFUSED. */
export async function writeNew(path: string, content: Buffer): Promise<void> {
  const work = join(dirname(path), `.microceph-backup-${randomUUID()}`);
  try {
    // Not in this thread: the place may be slow, or hang.
    await writeFile(work, content, { flag: "wx", mode: 0o600, flush: true });
    await link(work, path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
      throw new MicrocephError("BACKUP_REFUSED", `${path} already exists`);
    });
    await syncDirectory(dirname(path));
  } finally {
    await rm(work, { force: true });
  }
}
