import { createReadStream } from "node:fs";
import { mkdir, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Duplex } from "node:stream";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { ifPresent, listIfPresent } from "#files/if-present.ts";
import { type Json, jsonIn } from "#ids/json.ts";

/**
 * The format in which a monitor store is sent between two hosts: one line of JSON that lists the files, followed by the
 * contents of the files. Empty lines before the header are keepalives.
 */
const header = z.object({
  v: z.literal(1),
  note: z.custom<Json>((value) => value !== undefined),
  files: z
    .array(
      z.object({
        // Only the files of a monitor store are allowed, so that no path can lead outside its directory.
        path: z.string().regex(/^(?:kv_backend|store\.db\/[A-Za-z0-9][A-Za-z0-9._-]{0,99})$/),
        size: z.int().min(0),
      }),
    )
    .max(10_000),
});
const maxHeaderBytes = 2 * 1024 * 1024;
/** The size limit of a whole store. Ceph itself warns about a store above 15 GiB. */
const maxStoreBytes = 32 * 2 ** 30;

/**
 * Writes the files of a monitor store to a stream. `note` is arbitrary JSON that the receiver gets in the header.
 * Respects back-pressure, and resolves when everything is written.
 */
export async function sendStore(stream: Duplex, store: string, note: Json): Promise<void> {
  const files = await storeFiles(store);
  await write(stream, `${JSON.stringify({ v: 1, note, files })}\n`);
  for (const { path, size } of files) {
    if (size === 0) continue;
    // A file that has grown in the meantime is cut at the size in the header.
    for await (const chunk of createReadStream(join(store, path), { end: size - 1 })) {
      await write(stream, chunk as Buffer);
    }
  }
}

/** Sends a keepalive, which shows the receiver that this side is still working. */
export async function sendKeepalive(stream: Duplex): Promise<void> {
  await write(stream, "\n");
}

/**
 * Receives a store into a directory. The directory is emptied only after `check` has accepted the note.
 * @returns the note
 * @throws PEER_UNREACHABLE if the stream ends early, UNSUPPORTED_BY_PEER if the data is not a store
 */
export async function receiveStore(
  stream: Duplex,
  store: string,
  check: (note: Json) => Promise<void> = async () => undefined,
): Promise<Json> {
  const reader = new Reader(stream);
  let line = "";
  while (line === "") line = await reader.line(maxHeaderBytes);
  const parsed = header.safeParse(jsonIn(line));
  if (!parsed.success)
    throw new MicrocephError("UNSUPPORTED_BY_PEER", "the received data is not a monitor store");
  const { note, files } = parsed.data;
  if (files.reduce((sum, { size }) => sum + size, 0) > maxStoreBytes) {
    throw new MicrocephError("UNSUPPORTED_BY_PEER", "the received monitor store exceeds the size limit");
  }
  await check(note);
  await rm(store, { recursive: true, force: true });
  await mkdir(store, { recursive: true, mode: 0o700 });
  for (const { path, size } of files) {
    const target = join(store, path);
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await writeFile(target, reader.bytes(size), { flag: "wx", mode: 0o600, flush: true });
  }
  return note;
}

async function storeFiles(store: string): Promise<{ path: string; size: number }[]> {
  const names = [
    "kv_backend",
    ...(await listIfPresent(join(store, "store.db"))).map((name) => `store.db/${name}`),
  ];
  const sized = await Promise.all(
    names.map(async (path) => {
      const found = await ifPresent(stat(join(store, path)));
      return found?.isFile() ? [{ path, size: found.size }] : [];
    }),
  );
  return sized.flat();
}

function write(stream: Duplex, chunk: string | Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.write(chunk, (error) => (error ? reject(error) : resolve()));
  });
}

/** Splits a stream into lines and files. */
class Reader {
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(stream: Duplex) {
    this.#chunks = stream.iterator({ destroyOnReturn: false }) as AsyncIterator<Buffer>;
  }

  async line(limit: number): Promise<string> {
    for (;;) {
      const end = this.#rest.indexOf(0x0a);
      if (end >= 0) {
        const line = this.#rest.subarray(0, end).toString("utf8");
        this.#rest = this.#rest.subarray(end + 1);
        return line;
      }
      if (this.#rest.length > limit)
        throw new MicrocephError("UNSUPPORTED_BY_PEER", "the received data is not a monitor store");
      this.#rest = Buffer.concat([this.#rest, await this.#more()]);
    }
  }

  async *bytes(size: number): AsyncGenerator<Buffer> {
    for (let left = size; left > 0;) {
      if (this.#rest.length === 0) this.#rest = await this.#more();
      const part = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }

  async #more(): Promise<Buffer> {
    const { done, value } = await this.#chunks.next();
    if (done)
      throw new MicrocephError(
        "PEER_UNREACHABLE",
        "the connection closed while a monitor store was being transferred",
      );
    return Buffer.from(value);
  }
}
