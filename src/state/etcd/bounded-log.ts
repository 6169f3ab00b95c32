import { copyFile, open, truncate } from "node:fs/promises";

export interface BoundedLogOptions {
  readonly path: string;
  /** Above this size, the content is moved to `<path>.1` and the file is truncated. */
  readonly maxBytes: number;
}

/**
 * A log file of limited size. The child process appends to the file directly, so that the child is not blocked while
 * its parent is paused. The file is rotated by copying and truncating. Both files together hold about twice `maxBytes`
 * at most.
 */
export class BoundedLog {
  readonly #options: BoundedLogOptions;

  constructor(options: BoundedLogOptions) {
    this.#options = options;
  }

  /** Opens the file for appending with mode 0600, calls `use` with the descriptor, and closes it. */
  async withDescriptor<T>(use: (descriptor: number) => T): Promise<T> {
    await this.bound();
    await using file = await open(this.#options.path, "a", 0o600);
    return use(file.fd);
  }

  async bound(): Promise<void> {
    const { path, maxBytes } = this.#options;
    if ((await this.size()) <= maxBytes) return;
    await copyFile(path, `${path}.1`);
    await truncate(path, 0);
  }

  /** The size in bytes, or 0 if the file does not exist. */
  async size(): Promise<number> {
    await using file = await open(this.#options.path, "r").catch(() => undefined);
    if (!file) return 0;
    return (await file.stat()).size;
  }

  /** Reads at most `bytes` from the end of the file, but nothing before `fromOffset`. */
  async tail(bytes: number, fromOffset = 0): Promise<string> {
    await using file = await open(this.#options.path, "r").catch(() => undefined);
    if (!file) return "";
    const { size } = await file.stat();
    const start = Math.max(size - bytes, size >= fromOffset ? fromOffset : 0);
    const buffer = Buffer.alloc(Math.max(0, size - start));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, start);
    return buffer.subarray(0, bytesRead).toString("utf8");
  }
}
