import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rm, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { syncDirectory } from "#files/atomic-file.ts";
import { ifPresent } from "#files/if-present.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { storedName } from "./contract.ts";

/** A package (`deb`) or a list of releases (`json`). */
export interface StoredFile {
  readonly type: "deb" | "json";
  readonly sha256: string;
  readonly size: number;
}

/** A place from which a file can be read. */
export interface Origin {
  /** A member's name, a URL or a path. */
  readonly name: string;
  read(offset: number, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

/** A chunk delays the heartbeats on its connection by 28 ms at 100 Mbit/s. */
const chunkBytes = 256 * 1024;
/** A file in transit, or one that the cluster's records do not name yet, is deleted only after this time. */
const graceMs = 3_600_000;
const writers = new Exclusive();

export function fileName({ type, sha256 }: Omit<StoredFile, "size">): string {
  return `${sha256}.${type}`;
}

export async function hashOfFile(path: string, signal: AbortSignal): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(path, { signal, highWaterMark: 2 ** 20 })) hash.update(chunk);
  return hash.digest("hex");
}

/** The directory `updates`, which holds files under their hashes. A file gets its name only after it was verified. */
export class FileStore {
  readonly #directory: string;

  constructor(stateDir: string) {
    this.#directory = join(stateDir, "updates");
  }

  async names(): Promise<string[]> {
    return (await this.#entries()).filter((name) => storedName.safeParse(name).success);
  }

  /** Throws NOT_FOUND. */
  async chunk(name: string, offset: number): Promise<Buffer> {
    await using file = await open(join(this.#directory, name)).catch((cause: unknown) => {
      throw new MicrocephError("NOT_FOUND", `this member does not store ${name}`, { cause });
    });
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(chunkBytes), 0, chunkBytes, offset);
    return buffer.subarray(0, bytesRead);
  }

  /**
   * Returns the path of a copy whose hash has just been verified. A missing or damaged copy is fetched from the first
   * origin that delivers it, and an interrupted transfer continues where it stopped. Throws DISK_FULL,
   * UPDATE_UNVERIFIED or UPDATE_UNREACHABLE.
   */
  obtain(
    file: StoredFile,
    origins: () => Promise<readonly Origin[]>,
    signal: AbortSignal,
    onProgress: (bytes: number, from: string) => void = () => undefined,
  ): Promise<string> {
    const path = join(this.#directory, fileName(file));
    return writers.run([path], async () => {
      if ((await hashOfFile(path, signal).catch(() => null)) === file.sha256) return path;
      signal.throwIfAborted();
      await rm(path, { force: true });
      const failures: string[] = [];
      let wasChanged = false;
      for (const origin of await origins()) {
        try {
          if (await this.#transfer(file, path, origin, signal, onProgress)) return path;
          wasChanged = true;
          failures.push(`the copy from ${origin.name} does not have the expected hash`);
        } catch (error) {
          signal.throwIfAborted();
          if (isMicrocephError(error, "DISK_FULL")) throw error;
          if (["ENOSPC", "EDQUOT"].includes((error as NodeJS.ErrnoException).code ?? "")) {
            await rm(`${path}.part`, { force: true });
            throw new MicrocephError("DISK_FULL", `the disk of ${this.#directory} has become full`);
          }
          failures.push(`cannot read ${origin.name}: ${messageOf(error)}`);
        }
      }
      const reason = failures.join("; ") || "no online member has the file";
      throw new MicrocephError(wasChanged ? "UPDATE_UNVERIFIED" : "UPDATE_UNREACHABLE", reason);
    });
  }

  /** Deletes the files that `needed` does not name. With `packagesAtOnce`, recent packages are not spared. */
  async prune(needed: readonly string[], packagesAtOnce = false): Promise<void> {
    for (const name of await this.#entries()) {
      if (needed.includes(name.replace(/\.part$/, ""))) continue;
      const path = join(this.#directory, name);
      const ageMs = Math.abs(Date.now() - ((await ifPresent(stat(path)))?.mtimeMs ?? 0));
      if (ageMs > graceMs || (packagesAtOnce && name.endsWith(".deb"))) await rm(path, { force: true });
    }
  }

  #entries(): Promise<string[]> {
    return readdir(this.#directory).catch(() => []);
  }

  /** Returns false if the origin has other content. */
  async #transfer(
    file: StoredFile,
    path: string,
    origin: Origin,
    signal: AbortSignal,
    onProgress: (bytes: number, from: string) => void,
  ): Promise<boolean> {
    const partial = `${path}.part`;
    await mkdir(this.#directory, { recursive: true, mode: 0o755 });
    const start = (await stat(partial).catch(() => null))?.size ?? 0;
    let written = start;
    if (start < file.size) {
      await this.#requireSpace(file.size - start);
      await using output = await open(partial, "a", 0o644);
      for await (const chunk of origin.read(start, signal)) {
        await output.appendFile(chunk);
        written += chunk.length;
        if (written > file.size) break;
        onProgress(written, origin.name);
        // One large flush at the end would delay the flushes of etcd and the monitor on the same disk.
        if (written % 2 ** 23 < chunk.length) await output.datasync();
      }
      await output.sync();
    }
    if (written < file.size) throw new Error(`the file ends after ${written} of ${file.size} bytes`);
    if ((await hashOfFile(partial, signal)) === file.sha256) {
      await rename(partial, path);
      await syncDirectory(this.#directory);
      return true;
    }
    await rm(partial, { force: true });
    // The earlier part may have come from another origin, or may have been damaged by a power cut.
    return start > 0 && this.#transfer(file, path, origin, signal, onProgress);
  }

  /** A monitor exits when 5% of its file system is free, so a transfer leaves 6%. */
  async #requireSpace(bytes: number): Promise<void> {
    const { bavail, blocks, bsize } = await statfs(this.#directory);
    const [free, needed] = [bavail * bsize, bytes + Math.ceil(blocks * 0.06) * bsize];
    if (free >= needed) return;
    throw new MicrocephError(
      "DISK_FULL",
      `the disk of ${this.#directory} has ${formatBytes(free)} free, but needs ${formatBytes(needed)} for the update and for the reserve of Ceph's monitor`,
    );
  }
}
