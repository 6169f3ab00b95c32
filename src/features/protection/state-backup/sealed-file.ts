import { createCipheriv, createDecipheriv, randomBytes, scrypt } from "node:crypto";
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { isAbsolute } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { jsonIn } from "#ids/json.ts";

/**
 * A backup at rest: a line that says what it is, a line of JSON that anybody may read, and what only the passphrase
 * opens: AES-256-GCM under a key by scrypt (RFC 7914), with both lines as additional data, so that neither can be
 * changed.
 */
const magic = "MICROCEPH-BACKUP 1";
/** Memory-hard on purpose: 128 MiB and about half a second for each guess. */
const cost = { N: 2 ** 17, r: 8, p: 1 } as const;
/** What a reader takes; the least is for tests. */
const acceptedN = [2 ** 14, 2 ** 16, 2 ** 17, 2 ** 18] as const;
const maxMemory = 512 * 1024 * 1024;
const tagBytes = 16;
const maxLineBytes = 64 * 1024;
const chunkBytes = 64 * 1024;
export const shortestPassphrase = 8;

const headerSchema = z.looseObject({
  kdf: z.literal("scrypt"),
  // What somebody wrote into the file must not take all memory.
  N: z.union(acceptedN.map((n) => z.literal(n))),
  r: z.literal(8),
  p: z.literal(1),
  salt: z.base64().max(64),
  cipher: z.literal("aes-256-gcm"),
  iv: z.base64().max(32),
  about: z.record(z.string(), z.unknown()),
});

const refuse = (why: string): MicrocephError => new MicrocephError("BACKUP_REFUSED", why);

export function checkLength(passphrase: string): void {
  if (passphrase.length < shortestPassphrase) {
    throw new MicrocephError("USAGE", `the passphrase must have at least ${shortestPassphrase} characters`);
  }
}

/** Throws USAGE for a passphrase that is too short. */
export async function* seal(
  content: AsyncIterable<Buffer> | Iterable<Buffer>,
  passphrase: string,
  about: Readonly<Record<string, unknown>>,
  N: (typeof acceptedN)[number] = cost.N,
): AsyncGenerator<Buffer> {
  checkLength(passphrase);
  const salt = randomBytes(16);
  const iv = randomBytes(12);
  const header = {
    ...{ kdf: "scrypt", ...cost, N, salt: salt.toString("base64") },
    ...{ cipher: "aes-256-gcm", iv: iv.toString("base64"), about },
  };
  const head = Buffer.from(`${magic}\n${JSON.stringify(header)}\n`);
  const cipher = createCipheriv("aes-256-gcm", await keyOf(passphrase, salt, N), iv);
  cipher.setAAD(head);
  yield head;
  for await (const chunk of content) yield cipher.update(chunk);
  yield Buffer.concat([cipher.final(), cipher.getAuthTag()]);
}

/**
 * Authenticates the whole file, and returns its contents, which can be read repeatedly while the file is open. Throws
 * BACKUP_REFUSED if the file is not a backup, was changed, or has another passphrase.
 */
export async function unseal(file: FileHandle, passphrase: string): Promise<AsyncIterable<Buffer>> {
  const end = (await file.stat()).size - tagBytes;
  const head = await buffer(chunksOf(file, 0, maxLineBytes));
  const first = head.indexOf(0x0a);
  if (first < 0 || head.toString("latin1", 0, first) !== magic)
    throw refuse("the file is not a cluster backup");
  const second = head.indexOf(0x0a, first + 1);
  if (second < 0 || end <= second) throw refuse("the backup is truncated");
  const header = headerSchema.safeParse(jsonIn(head.toString("utf8", first + 1, second))).data;
  if (header === undefined) throw refuse("this version cannot read the format of the backup");
  const key = await keyOf(passphrase, Buffer.from(header.salt, "base64"), header.N);
  const iv = Buffer.from(header.iv, "base64");
  const tag = await buffer(chunksOf(file, end, end + tagBytes));
  async function* decrypt(): AsyncGenerator<Buffer> {
    const decipher = createDecipheriv("aes-256-gcm", key, iv, { authTagLength: tagBytes });
    decipher.setAAD(head.subarray(0, second + 1));
    decipher.setAuthTag(tag);
    for await (const chunk of chunksOf(file, second + 1, end)) yield decipher.update(chunk);
    try {
      decipher.final();
    } catch {
      throw new MicrocephError("BACKUP_REFUSED", "the passphrase is wrong, or the backup was modified", {
        data: { cause: "passphrase" },
      });
    }
  }
  await finished(Readable.from(decrypt()).resume());
  return { [Symbol.asyncIterator]: decrypt };
}

/** Reads a range of bytes. Unlike a stream of the file, this leaves the file open if the reader stops early. */
export async function* chunksOf(
  file: FileHandle,
  start = 0,
  end = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  for (let position = start; position < end;) {
    const chunk = Buffer.alloc(Math.min(chunkBytes, end - position));
    const { bytesRead } = await file.read(chunk, 0, chunk.length, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield chunk.subarray(0, bytesRead);
  }
}

function keyOf(passphrase: string, salt: Buffer, N: number): Promise<Buffer> {
  const { r, p } = cost;
  return new Promise((resolve, reject) => {
    scrypt(passphrase.normalize("NFKC"), salt, 32, { N, r, p, maxmem: maxMemory }, (error, key) =>
      error ? reject(error) : resolve(key),
    );
  });
}

/** Throws USAGE, BACKUP_REFUSED. */
export async function openBackup(path: string): Promise<FileHandle> {
  if (!isAbsolute(path)) throw new MicrocephError("USAGE", "the path of the backup must be absolute");
  // A pipe would hold the daemon up.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch((error: unknown) => {
    throw new MicrocephError("BACKUP_REFUSED", `${path} cannot be read: ${messageOf(error)}`);
  });
  try {
    if ((await file.stat()).isFile()) return file;
    throw new MicrocephError("BACKUP_REFUSED", `${path} is not a regular file`);
  } catch (error) {
    await file.close();
    throw error;
  }
}
