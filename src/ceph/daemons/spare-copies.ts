import {
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join, relative } from "node:path";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import { isDamagedText, isRemnant } from "#files/remnant.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import { jsonIn } from "#ids/json.ts";

const asideSuffix = /\.damaged-\d+$/;

export interface SpareCopiesOptions {
  /** The directory below which all the files are. */
  readonly root: string;
  /** The directory for the copies, and for damaged content that was set aside. */
  readonly directory: string;
  /** The ID of the cluster that the files belong to. It is part of each copy's name, so no other cluster's copy is used. */
  readonly cluster: () => string;
  /** The paths of the files that exist now. */
  readonly list: () => readonly string[];
  readonly log: Pick<Logger, "warn" | "error">;
}

/**
 * Keeps a second copy of small text files, and restores a file that has been damaged. A missing file is never restored,
 * because a deletion is deliberate. Calls run one at a time, and a failure is only logged.
 */
export class SpareCopies {
  readonly #options: SpareCopiesOptions;
  /** The inode, size and change time that each file had at its last check. An unchanged file is not read again. */
  #checked = new Map<string, string>();
  #work: Promise<unknown> = Promise.resolve();

  constructor(options: SpareCopiesOptions) {
    this.#options = options;
  }

  /** Restores the damaged files. It writes no copy, so it does not delay a start. */
  restore(): Promise<void> {
    return this.#inOrder(async () => {
      for (const path of this.#options.list()) await this.#check(path, false);
    });
  }

  /** Restores the damaged files, copies the changed files, and deletes the copies of deleted files. */
  update(): Promise<void> {
    return this.#inOrder(async () => {
      const paths = this.#options.list();
      const before = this.#checked;
      const checked = new Map<string, string>();
      for (const path of paths) {
        const stats = lstatSync(path, { throwIfNoEntry: false });
        const version = `${stats?.ino} ${stats?.size} ${stats?.ctimeMs}`;
        if (before.get(path) === version || (await this.#check(path, true))) checked.set(path, version);
      }
      this.#checked = checked;
      const { directory } = this.#options;
      const needed = new Set(paths.map((path) => this.#copyOf(path)));
      for (const name of await readdir(directory).catch(() => [])) {
        if (!needed.has(join(directory, name.replace(asideSuffix, ""))))
          await rm(join(directory, name), { force: true });
      }
    });
  }

  /** Deletes all copies, because they contain keys. */
  remove(): Promise<void> {
    return this.#inOrder(() => {
      this.#checked.clear();
      return rm(this.#options.directory, { recursive: true, force: true });
    });
  }

  #inOrder(work: () => Promise<void>): Promise<void> {
    const done = this.#work
      .then(work)
      .catch((error: unknown) =>
        this.#options.log.warn(
          { error: messageOf(error) },
          "could not check the spare copies of state files",
        ),
      );
    this.#work = done;
    return done;
  }

  #copyOf(path: string): string {
    const { root, directory, cluster } = this.#options;
    return join(directory, join(cluster(), relative(root, path)).replaceAll("/", "+"));
  }

  /** @returns false if the check must be repeated */
  async #check(path: string, saves: boolean): Promise<boolean> {
    const { directory, log } = this.#options;
    const copyPath = this.#copyOf(path);
    try {
      const [text, stored] = [await readUntrustedFile(path), await readFileIfPresent(copyPath)];
      if (text === undefined) return true;
      const copy = stored === undefined || isDamaged(path, stored) ? undefined : stored;
      if (!isDamaged(path, text, copy)) {
        if (!saves || text === copy) return true;
        await mkdir(directory, { recursive: true, mode: 0o700 });
        await writeFileAtomic(copyPath, text);
      } else if (copy === undefined)
        log.error({ path }, "a state file is damaged, and has no intact spare copy");
      else if (overwrite(path, text, copy, `${copyPath}.damaged-${Date.now()}`))
        log.warn({ path }, "a state file was damaged, and has been restored from its spare copy");
      return true;
    } catch (error) {
      log.warn({ path, error: messageOf(error) }, "could not compare a state file with its spare copy");
      return false;
    }
  }
}

function isDamaged(path: string, text: string, copy?: string): boolean {
  return path.endsWith(".json") ? jsonIn(text) === undefined : isDamagedText(text, copy);
}

/**
 * Replaces the content in place. The file thus keeps its owner, mode and locks, and a concurrent replacement or deletion
 * of the file wins. A crash leaves a file that is still damaged. Content that the copy lacks is first saved at `aside`.
 * @returns false if the file has changed since it was read
 */
function overwrite(path: string, damaged: string, copy: string, aside: string): boolean {
  const file = openSync(path, constants.O_RDWR | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    // An unprivileged daemon can write to the directory, and could have linked another file there.
    const stats = fstatSync(file);
    if (!stats.isFile() || stats.nlink !== 1) return false;
    const bytes = readFileSync(file);
    if (bytes.toString() !== damaged) return false;
    if (!isRemnant(damaged, copy)) writeFileSync(aside, bytes, { mode: 0o600, flush: true });
    ftruncateSync(file, 0);
    writeSync(file, copy, 0);
    fsyncSync(file);
    return true;
  } finally {
    closeSync(file);
  }
}
