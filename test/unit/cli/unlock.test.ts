import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { pairOf } from "#cli/certificate-options.ts";
import { parseCertificate } from "#control/services/given-certificate.ts";
import { TestIo } from "./run-in-process.ts";

const folder = mkdtempSync(join(tmpdir(), "unlock-"));
const text = (name: string): string => readFileSync(join(folder, name), "utf8");

beforeAll(() => {
  for (const line of [
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 -keyout s3.key -out s3.crt",
    "pkey -in s3.key -aes256 -passout pass:secret -out locked.key",
    "pkcs12 -export -in s3.crt -inkey s3.key -passout pass:secret -out locked.pfx",
    "pkcs12 -export -in s3.crt -inkey s3.key -passout pass: -out open.pfx",
    "pkcs12 -export -legacy -in s3.crt -inkey s3.key -passout pass:secret -out rc2.pfx",
    "pkcs8 -topk8 -v1 PBE-MD5-DES -provider legacy -provider default -in s3.key -passout pass:secret -out des.key",
  ]) {
    execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "ignore" });
  }
  writeFileSync(join(folder, "cr.key"), text("locked.key").replaceAll("\n", "\r"));
  writeFileSync(join(folder, "empty"), "");
  writeFileSync(join(folder, "blank"), "\ufeff\r\n");
  writeFileSync(join(folder, "cut.pfx"), readFileSync(join(folder, "locked.pfx")).subarray(0, 500));
  writeFileSync(
    join(folder, "utf-16.key"),
    `\ufeff${text("locked.key").replaceAll("\n", "\r\n")}`,
    "utf16le",
  );
});
afterAll(() => rmSync(folder, { recursive: true }));

async function given(certificate: string, key: string, passphrase?: string | TestIo) {
  const io =
    passphrase instanceof TestIo
      ? passphrase
      : new TestIo({ env: { MICROCEPH_PASSPHRASE: passphrase ?? "" } });
  const sent = await pairOf(io, {
    sslCertificate: join(folder, certificate),
    sslPrivateKey: join(folder, key),
  });
  return parseCertificate(
    { certificate: sent.ssl_certificate ?? "", key: sent.ssl_private_key ?? "" },
    Date.now(),
  );
}

it.each([
  ["s3.crt", "locked.key", "secret"],
  ["s3.crt", "utf-16.key", "secret"],
  ["s3.crt", "cr.key", "secret"],
  ["locked.pfx", "locked.pfx", "secret"],
  ["open.pfx", "open.pfx", undefined],
])("takes %s with %s", async (certificate, key, passphrase) => {
  expect(await given(certificate, key, passphrase)).toEqual({
    certificate: text("s3.crt"),
    key: text("s3.key"),
  });
});

it.each([
  ["the passphrase does not open", "s3.crt", "locked.key", "wrong"],
  ["the passphrase does not open", "locked.pfx", "locked.pfx", "wrong"],
  ["is protected by a passphrase", "locked.pfx", "locked.pfx", undefined],
  ["is a damaged or incomplete", "cut.pfx", "cut.pfx", "secret"],
  ["empty is empty", "empty", "s3.key", undefined],
  ["blank is empty", "s3.crt", "blank", undefined],
])("names the cause: %s (%s, %s)", async (cause, certificate, key, passphrase) => {
  await expect(given(certificate, key, passphrase)).rejects.toThrow(cause);
});

it.each([
  ["rc2.pfx", "rc2.pfx", "new.pem"],
  ["s3.crt", "des.key", "s3.crt"],
])("gives advice that converts %s with %s", async (certificate, key, converted) => {
  const { hint } = await given(certificate, key, "secret").catch((error) => error);
  const command = `${/openssl .*/.exec(hint)?.[0]} -passin pass:secret`;
  execFileSync("sh", ["-c", command], { cwd: folder, stdio: "ignore" });
  expect(await given(converted, "new.pem")).toEqual({ certificate: text("s3.crt"), key: text("s3.key") });
});

it("asks once for the passphrase of a file that holds both parts", async () => {
  const io = Object.assign(new TestIo(), { isInteractive: true, answers: ["secret", "unread"] });
  await given("locked.pfx", "locked.pfx", io);
  expect(io.answers).toEqual(["unread"]);
});
