// restic calibrates scrypt so that each of its starts takes half a second, and has no option for the cost.
// The format of a key file is described in "Keys, Encryption and MAC" of restic's design document.
import { createCipheriv, createHash, randomBytes, scryptSync } from "node:crypto";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Repository } from "#features/protection/backup/restic/repository.ts";

const cost = { N: 2, r: 1, p: 1 };

/** The example of restic's design document. restic accepts only an irreducible polynomial. */
const chunkerPolynomial = "25b468838dcb75";

/** Creates what `restic init` creates in a directory, but with a key that restic derives at once. */
export async function createCheapRepository(directory: string, passphrase: string): Promise<void> {
  const packs = Array.from({ length: 256 }, (_, n) => `data/${n.toString(16).padStart(2, "0")}`);
  for (const name of ["index", "keys", "locks", "snapshots", ...packs])
    await mkdir(join(directory, name), { recursive: true, mode: 0o700 });
  const master = randomBytes(64);
  const config = { version: 2, id: randomBytes(32).toString("hex"), chunker_polynomial: chunkerPolynomial };
  await writeFile(join(directory, "config"), seal(JSON.stringify(config), master));
  const part = (start: number, end: number): string => master.toString("base64", start, end);
  const masterKey = { encrypt: part(0, 32), mac: { k: part(32, 48), r: part(48, 64) } };
  await addCheapKey(directory, JSON.stringify(masterKey), passphrase);
}

/** Replaces the keys that restic has created in a directory with one key that restic derives at once. */
export async function replaceWithCheapKey(
  repository: { readonly url: string; readonly read: Repository["read"] },
  passphrase: string,
): Promise<void> {
  const costly: string[] = [];
  for (const name of await readdir(join(repository.url, "keys"))) {
    const path = join(repository.url, "keys", name);
    if (JSON.parse(await readFile(path, "utf8")).N !== cost.N) costly.push(path);
  }
  if (costly.length === 0) return;
  await addCheapKey(repository.url, await repository.read(["cat", "masterkey"]), passphrase);
  for (const path of costly) await rm(path);
}

export async function addCheapKey(directory: string, masterKey: string, passphrase: string): Promise<void> {
  const salt = randomBytes(64);
  const data = seal(masterKey, scryptSync(passphrase, salt, 64, cost));
  const key = JSON.stringify({
    kdf: "scrypt",
    ...cost,
    salt: salt.toString("base64"),
    data: data.toString("base64"),
  });
  await writeFile(join(directory, "keys", createHash("sha256").update(key).digest("hex")), key);
}

/** @param key 32 bytes for AES-256, followed by the 16 bytes each of `k` and `r` for Poly1305-AES */
function seal(text: string, key: Buffer): Buffer {
  const nonce = randomBytes(16);
  const encrypted = createCipheriv("aes-256-ctr", key.subarray(0, 32), nonce).update(text);
  const pad = createCipheriv("aes-128-ecb", key.subarray(32, 48), null).update(nonce);
  return Buffer.concat([nonce, encrypted, poly1305(encrypted, key.subarray(48), pad)]);
}

/** RFC 8439, section 2.5. */
function poly1305(message: Buffer, r: Buffer, s: Buffer): Buffer {
  const factor = littleEndian(r) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < message.length; at += 16) {
    const block = littleEndian([...message.subarray(at, at + 16), 1]);
    sum = ((sum + block) * factor) % (2n ** 130n - 5n);
  }
  const tag = BigInt.asUintN(128, sum + littleEndian(s));
  return Buffer.from(tag.toString(16).padStart(32, "0"), "hex").reverse();
}

function littleEndian(bytes: Iterable<number>): bigint {
  return [...bytes].reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);
}
