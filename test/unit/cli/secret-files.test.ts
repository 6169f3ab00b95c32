import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkNewPassphrase } from "#features/protection/backup/targets/passphrase.ts";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

const keyHeader = "-----BEGIN OPENSSH PRIVATE KEY-----";
const key = `${keyHeader}\nAAAA\n-----END OPENSSH PRIVATE KEY-----\n`;
const credentials = "# old NAS\nusername=bob\npassword=Grüße=2026 \ndomain=HOME\n";
const login = { user: "HOME\\bob", password: "Grüße=2026 " };
const importing = "share import photos smb://nas.invalid/old --password-file FILE";

/** Runs a command with the contents as FILE and as standard input, and returns the request that the daemon received. */
async function run(
  line: string,
  contents: string | Buffer,
): Promise<{ request: unknown; stderr: string; unread: string[] }> {
  await using api = await runServer();
  let request: unknown;
  const record = (input: unknown): never => {
    request = input;
    throw new MicrocephError("NOT_FOUND", "the test ends here");
  };
  for (const route of ["importShare", "addUser", "addBackupTarget", "backup", "restore"])
    Object.assign(api.operations, { [route]: record });
  const file = join(api.stateDir, "secret");
  writeFileSync(file, contents);
  const io = new TestIo({ env: { MICROCEPH_PASSPHRASE: "correct horse battery" } });
  io.answers = contents.toString().split("\n");
  const { stderr } = await microceph(api.stateDir, line.replace("FILE", file), io);
  return { request, stderr: stderr.replace(/\s+/g, " "), unread: io.answers };
}

it.each<[string, (text: string) => Buffer]>([
  ["UTF-8 with a byte-order mark", (text) => Buffer.from(`\ufeff${text}`)],
  ["UTF-16", (text) => Buffer.from(`\ufeff${text}`, "utf16le")],
  ["big-endian UTF-16", (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
])("reads an SSH key and a credentials file in %s", async (_, encode) => {
  const bySsh = await run("share import photos ssh://bob@nas.invalid/ --ssh-key-file FILE", encode(key));
  expect(bySsh.request).toMatchObject({ ssh_key: key });
  expect((await run(importing, encode(credentials.replaceAll("\n", "\r\n")))).request).toMatchObject(login);
});

it.each<[string, string, object]>([
  [
    "backup target add nas s3:https://nas.invalid/b --access-key A --secret-key-file FILE",
    " Hunter22\t \n",
    { secret_key: "Hunter22" },
  ],
  [importing.replace("FILE", "-"), credentials, login],
  [importing.replace("//", "//bob@"), credentials, login],
  [importing.replace("smb", "ssh"), credentials, { ...login, user: "bob" }],
  [importing, "username = bob\npassword = a b\n", { user: "bob", password: "a b" }],
  [importing, 'PASS= "a"\n  user=HOME/bob', { user: login.user, password: ' "a"' }],
  [importing, "pass=word\n", { password: "pass=word" }],
  [importing, "# a password\n", { password: "# a password" }],
  [importing, "first line\nusername=bob\ndomain=HOME", { password: "first line" }],
  [importing, "", { password: "" }],
  ["user add bob --password-file FILE", credentials, { password: login.password }],
  ["user add bob", credentials, { password: login.password }],
])("%s reads %j", async (line, contents, request) => {
  expect((await run(line, contents)).request).toMatchObject(request);
});

it("warns of a space that an editor does not show", async () => {
  expect((await run(importing, "Hunter22 \n")).stderr).toContain("ends with a space");
});

it("does not wait for the end of standard input after a plain password", async () => {
  expect((await run("user add bob", "#Hunter22\nmore")).unread).toEqual(["more"]);
});

it.each<[string, string, string | Buffer]>([
  ["names another user", importing.replace("//", "//alice@"), credentials],
  ["contains no password", importing, "username=bob\ndomain=HOME"],
  ["has quotes", importing, 'username="bob"\npassword="Hunter22"'],
  ["or a comment", importing, "username=bob # me\npassword=Hunter22"],
  ["is incomplete", importing, "password=Hunter22"],
  ["not valid UTF-8", importing, Buffer.from(credentials, "latin1")],
  ["without a byte-order mark", importing, Buffer.from(credentials, "utf16le")],
  ["begins with an empty line", importing, "\nHunter22"],
  ["no such file", importing.replace("FILE", "Hunter22"), ""],
  ["a private key was given", importing, key],
  ["a public key was given", "user add bob", "ssh-ed25519 AAAAC3 bob@laptop"],
  ["an RTF document was given", "account add bob --password-file FILE", "{\\rtf1\\ansi\nHunter22}"],
  ["a credentials file was given", "backup target set-passphrase usb --passphrase-file FILE", credentials],
  [
    "a file of S3 settings was given",
    "backup target add nas s3:https://nas.invalid/b --access-key A --secret-key-file FILE",
    "[default]\naws_access_key_id = A\naws_secret_access_key = Hunter22",
  ],
])("names the cause without the secret: %s", async (cause, line, contents) => {
  const { request, stderr } = await run(line, contents);
  expect(stderr).toContain(cause);
  expect(stderr).not.toMatch(/Hunter22|2026/);
  expect(request).toBeUndefined();
});

it.each([
  [keyHeader, key],
  ["username=robert", "username=robert\npassword=Hunter22"],
])(
  "keeps the passphrase %s for existing backups, but not for a new repository",
  async (passphrase, contents) => {
    for (const line of ["cluster backup", "cluster restore", "backup target add usb"]) {
      expect(await run(`${line} /srv/one --passphrase-file FILE`, contents), line).toMatchObject({
        request: { passphrase },
        stderr: expect.stringContaining("only the first line"),
      });
    }
    expect(() => checkNewPassphrase(passphrase)).toThrow("is the first line of");
  },
);
