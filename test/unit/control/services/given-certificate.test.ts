import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parseCertificate } from "#control/services/given-certificate.ts";

const folder = mkdtempSync(join(tmpdir(), "certificate-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const openssl = (...words: string[]): Buffer =>
  execFileSync("openssl", words, { cwd: folder, stdio: ["ignore", "pipe", "ignore"] });
const text = (name: string): string => readFileSync(join(folder, name), "utf8");
const binary = (name: string): string => readFileSync(join(folder, name)).toString("base64");

const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
/** A certificate and its key, both under this name; signed by itself or by another. */
function made(name: string, by: string | null, kind: readonly string[] = curve): void {
  const signed = by === null ? [] : ["-CA", `${by}.crt`, "-CAkey", `${by}.key`];
  const subject = ["-subj", `/O=Example/CN=${name}`, "-days", "30", "-nodes"];
  openssl("req", "-x509", ...kind, ...subject, "-keyout", `${name}.key`, "-out", `${name}.crt`, ...signed);
}
made("root", null);
made("middle", "root");
made("leaf", "middle");
made("other", null);
const [leaf, middle, root, other] = ["leaf", "middle", "root", "other"].map((name) =>
  text(`${name}.crt`),
) as [string, string, string, string];
const key = text("leaf.key");
const chain = `${leaf}${middle}${root}`;
const now = Date.now();
const pair = { certificate: chain, key };
const base64 = (value: string, encoding: BufferEncoding = "utf8"): string =>
  Buffer.from(value, encoding).toString("base64");
const changed = (change: (value: string) => string): typeof pair => ({
  certificate: change(chain),
  key: change(key),
});

describe("a certificate that people hand over", () => {
  it.each([
    ["PEM", pair],
    ["base64 of it", changed((one) => base64(one))],
    [
      "files without a final newline, one after the other",
      changed((one) => one.replaceAll("-\n-", "--").trimEnd()),
    ],
    ["lines as Windows ends them", changed((one) => one.replaceAll("\n", "\r\n"))],
    ["a byte-order mark", changed((one) => `\ufeff${one}`)],
    ["UTF-16 with its mark", changed((one) => base64(`\ufeff${one}`, "utf16le"))],
    ["one line, with the newlines written out", changed((one) => one.replaceAll("\n", "\\n"))],
    ["one line, with blanks", changed((one) => one.replaceAll("\n", " "))],
    ["another order", { certificate: `${root}${leaf}${middle}`, key }],
    ["more than its chain, some of it twice", { certificate: `${other}${chain}${leaf}`, key }],
    [
      "text between the blocks",
      { certificate: chain.replaceAll("-----BEGIN", "subject=CN = a\n-----BEGIN"), key },
    ],
    ["both in one file", { certificate: `${key}${chain}`, key: `${key}${chain}` }],
  ])("is kept in one form: %s", (_what, given) => {
    expect(parseCertificate(given, now)).toEqual(pair);
  });

  it("is refused where no client could connect, but not for how a root signed itself", () => {
    made("koblitz", "middle", ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"]);
    made("dated", "middle", [...curve, "-sha1"]);
    made("ancient", null, [...curve, "-sha1"]);
    made("heir", "ancient");
    const parse = (name: string) => () =>
      parseCertificate(
        { certificate: text(`${name}.crt`) + text("ancient.crt"), key: text(`${name}.key`) },
        now,
      );
    expect(parse("koblitz")).toThrow("do not accept a secp256k1 key");
    expect(parse("dated")).toThrow("is signed with SHA1");
    expect(parse("heir")).not.toThrow();
  });

  it("is read from DER", () => {
    openssl("x509", "-in", "leaf.crt", "-outform", "der", "-out", "leaf.der");
    openssl("pkey", "-in", "leaf.key", "-outform", "der", "-out", "leaf.key.der");
    const { certificate, key: secret } = parseCertificate(
      { certificate: binary("leaf.der"), key: binary("leaf.key.der") },
      now,
    );
    expect(certificate).toBe(leaf);
    expect(() => parseCertificate({ certificate: leaf, key: secret }, now)).not.toThrow();
  });

  it("of one key is the one that has not run out", () => {
    const subject = ["-subj", "/CN=new", "-days", "300", "-out", "new.crt"];
    openssl("req", "-x509", "-key", "leaf.key", ...subject);
    const both = { certificate: `${leaf}${text("new.crt")}`, key };
    expect(parseCertificate(both, now + 31 * 86_400_000).certificate).toBe(text("new.crt"));
  });

  openssl("pkey", "-in", "leaf.key", "-aes256", "-passout", "pass:word", "-out", "locked.key");
  openssl(
    "pkcs8",
    "-topk8",
    "-in",
    "leaf.key",
    "-outform",
    "der",
    "-passout",
    "pass:word",
    "-out",
    "locked.der",
  );
  openssl("ec", "-in", "leaf.key", "-aes256", "-passout", "pass:word", "-out", "locked.old");
  openssl(
    "pkcs12",
    "-export",
    "-in",
    "leaf.crt",
    "-inkey",
    "leaf.key",
    "-passout",
    "pass:word",
    "-out",
    "both.p12",
  );
  openssl("crl2pkcs7", "-nocrl", "-certfile", "leaf.crt", "-out", "leaf.p7b");
  openssl("crl2pkcs7", "-nocrl", "-certfile", "leaf.crt", "-outform", "der", "-out", "leaf.p7c");
  openssl("req", "-new", "-key", "leaf.key", "-subj", "/CN=leaf", "-out", "leaf.csr");
  made("weak", null, ["-newkey", "rsa:1024"]);
  made("below", "weak");

  it.each<[string, { certificate: string; key: string }, number, string]>([
    ["another's key", { certificate: other, key }, now, "does not match the certificate"],
    ["no PEM", { certificate: "hello", key }, now, "neither PEM nor DER"],
    [
      "a certificate as key",
      { certificate: leaf, key: leaf },
      now,
      "private key cannot be read: the file contains only: CERT",
    ],
    [
      "a key as certificate",
      { certificate: key, key },
      now,
      "certificate cannot be read: the file contains only: PRIVATE",
    ],
    ["one that has run out", pair, now + 31 * 86_400_000, "expired on"],
    [
      "a block that is damaged",
      { certificate: `${leaf}${middle.replace("MII", "XXX")}`, key },
      now,
      "number 2 of the file",
    ],
    [
      "one that is cut off",
      { certificate: `${leaf}${middle.slice(0, 200)}`, key },
      now,
      "block 2 of the file",
    ],
    [
      "a key with a passphrase",
      { certificate: leaf, key: text("locked.key") },
      now,
      "-provider default -in KEY",
    ],
    [
      "the same in the older form",
      { certificate: leaf, key: text("locked.old") },
      now,
      "is protected by a passphrase",
    ],
    [
      "the same in DER",
      { certificate: leaf, key: binary("locked.der") },
      now,
      "is protected by a passphrase",
    ],
    ["PKCS#12", { certificate: binary("both.p12"), key }, now, "`openssl pkcs12 -legacy -in FILE -nodes"],
    ["an empty text", { certificate: "\n", key }, now, "the certificate is empty"],
    ["an empty file", { certificate: leaf, key: base64("\r\n", "utf8") }, now, "the private key is empty"],
    ["PKCS#7", { certificate: text("leaf.p7b"), key }, now, "`openssl pkcs7 -print_certs"],
    ["PKCS#7 in DER", { certificate: binary("leaf.p7c"), key }, now, "`openssl pkcs7 -inform der"],
    ["a request for one", { certificate: text("leaf.csr"), key }, now, "is a certificate signing request"],
    [
      "a key that is too weak",
      { certificate: text("weak.crt"), key: text("weak.key") },
      now,
      "CN=weak: its key of 1024 bits is too weak",
    ],
    [
      "one above it with such a key",
      { certificate: `${text("below.crt")}${text("weak.crt")}`, key: text("below.key") },
      now,
      "CN=weak: its key of 1024 bits is too weak",
    ],
  ])("is refused: %s", (_what, given, at, says) => {
    expect(() => parseCertificate(given, at)).toThrow(says);
  });

  it("that is passed over is not one of the gateway's", () => {
    writeFileSync(join(folder, "bundle.crt"), `${leaf}${text("weak.crt")}${middle}`);
    expect(parseCertificate({ certificate: text("bundle.crt"), key }, now).certificate).toBe(
      `${leaf}${middle}`,
    );
  });
});
