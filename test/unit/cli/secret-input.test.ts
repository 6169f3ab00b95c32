import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { unlocked } from "#cli/unlock-key.ts";
import { hashPassword, verifyPassword } from "#features/admin/accounts/password-hash.ts";
import { typedAndMisread } from "#ids/misread-text.ts";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

const typed = "Grüße aus Köln 2026";
const misread = Buffer.from(typed, "latin1").toString();

it.for([
  "user add alice --password-file FILE",
  "user set-password alice --password-file FILE",
  "account add alice --password-file FILE",
  "account set-password alice --password-file FILE",
  "cluster backup /srv/one --passphrase-file FILE",
  "cluster backup /srv/one",
  "backup target set-passphrase usb --passphrase-file FILE",
  "backup target add nas s3:https://nas.invalid/b --access-key A --secret-key-file FILE",
  "alert add mail --mail a@nas.invalid --smtp smtp://a:K\ufffdln@nas.invalid",
  "cluster config set rgw_keystone_admin_password K\ufffdln",
])("names the encoding of a secret in Windows-1252: %s", async (line) => {
  await using api = await runServer();
  const file = join(api.stateDir, "secret");
  writeFileSync(file, `${typed}\r\n`, "latin1");
  const io = new TestIo({ env: { MICROCEPH_PASSPHRASE: misread } });
  expect(await microceph(api.stateDir, line.replace("FILE", file), io)).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/not\s+valid\s+UTF-8/),
  });
});

it("takes neither a byte-order mark nor a carriage return from the environment", async () => {
  await using api = await runServer();
  const backup = vi.spyOn(api.operations, "backup");
  const io = new TestIo({ env: { MICROCEPH_PASSPHRASE: `\ufeff${typed}\r` } });
  await microceph(api.stateDir, "cluster backup /srv/one", io);
  expect(backup.mock.calls[0]?.[0]).toMatchObject({ passphrase: typed });
});

it.for<[string, string | Buffer]>([
  ["one line\r", "one line\r"],
  ["two\nlines", "two\nlines"],
  [typed, typed.normalize("NFD")],
  [typed.normalize("NFD"), typed],
  [typed, Buffer.from(typed, "latin1")],
])("unlocks a key with the variable %j, if it was encrypted with %j", async ([variable, passphrase]) => {
  const io = new TestIo({ env: { MICROCEPH_PASSPHRASE: variable } });
  const { privateKey } = generateKeyPairSync("ed25519");
  const key = privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase });
  expect(await unlocked(io, "s3.key", Buffer.from(key))).toContain("BEGIN PRIVATE KEY");
});

it("derives what an earlier version read, also where two bytes became one character", () => {
  const saved = Buffer.from([0x63, 0x61, 0x66, 0xe9, 0x80, 0x20, 0xdf, 0x93]);
  expect(typedAndMisread("café€ ß“")).toEqual(["café€ ß“", saved.toString()]);
  expect(typedAndMisread("plain")).toEqual(["plain"]);
});

it("accepts the typed password for an account whose password was misread, and no other", async () => {
  const hash = (password: string): Promise<string> => hashPassword(password, { logN: 4, r: 8, p: 1 });
  expect(await verifyPassword(typed, await hash(misread))).toBe(true);
  expect(await verifyPassword(typed.replace("ö", "ä"), await hash(typed))).toBe(false);
});
