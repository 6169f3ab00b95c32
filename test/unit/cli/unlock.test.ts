import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { pairOf } from "#cli/certificate-options.ts";
import { parseCertificate } from "#control/services/given-certificate.ts";

const folder = mkdtempSync(join(tmpdir(), "unlock-"));
const text = (name: string): string => readFileSync(join(folder, name), "utf8");

beforeAll(() => {
  for (const line of [
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 -keyout s3.key -out s3.crt",
    "pkey -in s3.key -aes256 -passout pass:secret -out locked.key",
    "pkcs12 -export -in s3.crt -inkey s3.key -passout pass:secret -out locked.pfx",
    "pkcs12 -export -in s3.crt -inkey s3.key -passout pass: -out open.pfx",
  ]) {
    execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "ignore" });
  }
  writeFileSync(
    join(folder, "utf-16.key"),
    `\ufeff${text("locked.key").replaceAll("\n", "\r\n")}`,
    "utf16le",
  );
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rmSync(folder, { recursive: true }));

async function given(certificate: string, key: string, passphrase?: string) {
  vi.stubEnv("MICROCEPH_PASSPHRASE", passphrase);
  const sent = await pairOf({ sslCertificate: join(folder, certificate), sslPrivateKey: join(folder, key) });
  return parseCertificate(
    { certificate: sent.ssl_certificate ?? "", key: sent.ssl_private_key ?? "" },
    Date.now(),
  );
}

it.each([
  ["s3.crt", "locked.key", "secret"],
  ["s3.crt", "utf-16.key", "secret"],
  ["locked.pfx", "locked.pfx", "secret"],
  ["open.pfx", "open.pfx", undefined],
])("takes %s with %s", async (certificate, key, passphrase) => {
  expect(await given(certificate, key, passphrase)).toEqual({
    certificate: text("s3.crt"),
    key: text("s3.key"),
  });
});

it("names the cause where the passphrase is wrong or missing", async () => {
  await expect(given("s3.crt", "locked.key", "wrong")).rejects.toThrow("is protected by a passphrase");
  await expect(given("locked.pfx", "locked.pfx")).rejects.toThrow("PKCS#12");
});

it("opens a file that holds both once, and so asks once for its passphrase", async () => {
  using openssl = vi.spyOn(process.getBuiltinModule("node:child_process"), "spawnSync");
  await given("locked.pfx", "locked.pfx", "secret");
  expect(openssl).toHaveBeenCalledOnce();
});
