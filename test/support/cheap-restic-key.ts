// restic calibrates scrypt so that each of its starts takes half a second, and has no option for the cost.
// The format of a key file is described in "Keys, Encryption and MAC" of restic's design document.
import { createCipheriv, createHash, randomBytes, scryptSync } from "node:crypto";
import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Repository } from "../../src/features/protection/backup/repository.ts";

const cost = { N: 2, r: 1, p: 1 };

/** Replaces the keys of a repository in a directory with one key that restic derives at once. */
export async function replaceWithCheapKey(
  repository: { readonly url: string; readonly read: Repository["read"] },
  passphrase: string,
): Promise<void> {
  const masterKey = await repository.read(["cat", "masterkey"]);
  const [salt, nonce] = [randomBytes(64), randomBytes(16)];
  const derived = scryptSync(passphrase, salt, 64, cost);
  const encrypted = createCipheriv("aes-256-ctr", derived.subarray(0, 32), nonce).update(masterKey);
  const pad = createCipheriv("aes-128-ecb", derived.subarray(32, 48), null).update(nonce);
  const data = Buffer.concat([nonce, encrypted, poly1305(encrypted, derived.subarray(48), pad)]);
  const key = JSON.stringify({
    kdf: "scrypt",
    ...cost,
    salt: salt.toString("base64"),
    data: data.toString("base64"),
  });
  const directory = join(repository.url, "keys");
  const former = await readdir(directory);
  await writeFile(join(directory, createHash("sha256").update(key).digest("hex")), key);
  for (const name of former) await rm(join(directory, name));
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
