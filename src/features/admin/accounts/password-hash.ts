import { randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { typedAndMisread } from "#ids/misread-text.ts";

/** One of the settings in OWASP's Password Storage Cheat Sheet. It needs 32 MiB, which small hosts can spare. */
const cost = { logN: 15, r: 8, p: 3 };
const keyBytes = 32;
const maxMemoryBytes = 256 * 1024 * 1024;

/** The hash records its cost, so the cost can change in a later version. */
export async function hashPassword(password: string, { logN, r, p } = cost): Promise<string> {
  const salt = randomBytes(16).toString("base64url");
  const key = await derive(password, salt, [logN, r, p]);
  return ["scrypt", logN, r, p, salt, key.toString("base64url")].join("$");
}

/** Without a hash it takes as long as with one, so that the time does not reveal which accounts exist. */
export async function verifyPassword(password: string, hash: string | undefined): Promise<boolean> {
  const [, logN = cost.logN, r = cost.r, p = cost.p, salt = "", key = ""] = hash?.split("$") ?? [];
  const expected = Buffer.from(key, "base64url");
  // Earlier versions stored a password from a file in Windows-1252 with replacement characters.
  for (const form of typedAndMisread(password)) {
    const derived = await derive(form, salt, [Number(logN), Number(r), Number(p)]);
    if (expected.length === keyBytes && timingSafeEqual(derived, expected)) return true;
  }
  return false;
}

function derive(password: string, salt: string, [logN, r, p]: [number, number, number]): Promise<Buffer> {
  const options = { N: 2 ** logN, r, p, maxmem: maxMemoryBytes };
  return new Promise((resolve, reject) => {
    // Keyboards encode an accented letter in different ways.
    scrypt(password.normalize("NFKC"), salt, keyBytes, options, (error, key) =>
      error === null ? resolve(key) : reject(error),
    );
  });
}
