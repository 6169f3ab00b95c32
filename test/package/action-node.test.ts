import { hash } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, type RunResult } from "#scripts/lab/run.ts";
import { NodeMirror, nodeArchive } from "#test/support/node-mirror.ts";
import { OpenPgpKey } from "#test/unit/scripts/debian/openpgp-key.ts";

const top = `node-v26.1.0-linux-${process.arch}`;
const archivePath = `/dist/latest-v26.x/${top}.tar.gz`;
let mirror: NodeMirror;
let directory: string;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "action-node-"));
  mirror = await NodeMirror.start();
  const archive = nodeArchive(top, "genuine");
  const checksums = mirror.key.clearSign([`${hash("sha256", archive)}  ${top}.tar.gz`]);
  mirror.files.set(archivePath, archive).set("/dist/latest-v26.x/SHASUMS256.txt.asc", checksums);
});
afterEach(() => {
  mirror.close();
  rmSync(directory, { recursive: true });
});

function download(): Promise<RunResult> {
  const urls = { MICROCEPH_NODE_MIRROR: mirror.urls.mirror, MICROCEPH_NODE_KEYRING: mirror.urls.keyring };
  const env = { PATH: "/usr/bin:/bin", ...urls };
  return capture("sh", [join(checkout, "scripts/action-node.sh"), directory], { env });
}

it("unpacks a signed archive without the help of any Node.js", async () => {
  expect(await download()).toMatchObject({ exitCode: 0 });
  expect(readFileSync(join(directory, "bin/node"), "utf8")).toBe("genuine");
});

it.each([
  ["a changed archive", archivePath, () => nodeArchive(top, "changed"), "did NOT match"],
  ["a signature by another key", "/keys", () => new OpenPgpKey().keyring(), "No public key"],
])("refuses %s", async (_, path, content, cause) => {
  mirror.files.set(path, content());
  const { exitCode, stderr } = await download();
  expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining(cause)]);
  expect(existsSync(join(directory, "bin"))).toBe(false);
});
