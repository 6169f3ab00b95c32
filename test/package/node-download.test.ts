// Downloads Node.js from a local mirror. Needs gpgv, which the lab's tree lacks.
import { hash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { downloadNode } from "#scripts/package/node/download.ts";
import { NodeMirror, nodeArchive } from "#test/support/node-mirror.ts";
import { OpenPgpKey } from "#test/unit/scripts/debian/openpgp-key.ts";

const top = `node-${process.version}-linux-arm64`;
const [file, list] = [`${top}.tar.gz`, "SHASUMS256.txt.asc"];
const other = nodeArchive(top, "another build");
const otherLine = `${hash("sha256", other)}  ${file}`;

let mirror: NodeMirror;
let directory: string;
const download = (...names: string[]) => downloadNode(names, { ...mirror.urls, directory });

beforeEach(async () => {
  mirror = await NodeMirror.start();
  directory = mkdtempSync(join(tmpdir(), "node-download-"));
});
afterEach(() => {
  mirror.close();
  rmSync(directory, { recursive: true });
});

it("unpacks the signed build of each architecture with its licence, and replaces an earlier download", async () => {
  await download("amd64");
  const directories = await download("amd64", "arm64", "ppc64el");
  const binaries = directories.map((path) => readFileSync(join(path, "bin/node"), "utf8"));
  expect(binaries).toEqual(["linux-x64", "linux-arm64", "linux-ppc64le"]);
  expect(readdirSync(directory)).toEqual(["amd64", "arm64", "ppc64el"]);
  expect(readdirSync(join(directory, "arm64"))).toEqual(["LICENSE", "bin"]);
});

it.each<[string, () => string]>([
  ["the signed list has another checksum", () => mirror.key.clearSign(mirror.checksums)],
  ["the list is signed by another key", () => new OpenPgpKey().clearSign([otherLine])],
  ["the list is not signed", () => `${otherLine}\n`],
  [
    "the list was changed after signing",
    () => mirror.key.clearSign(["line"]).replace("\nline", `\n${otherLine}`),
  ],
  [
    "its checksum is outside the signed text",
    () => `${mirror.key.clearSign(mirror.checksums)}${otherLine}\n`,
  ],
  [
    "it was signed as another version",
    () => mirror.key.clearSign([otherLine.replace(process.version, "v24.0.0")]),
  ],
])("refuses an archive if %s", async (_, makeList) => {
  mirror.files.set(file, other).set(list, makeList());
  await expect(download("arm64")).rejects.toMatchObject({ code: "NODE_UNVERIFIED" });
  expect(readdirSync(directory)).toEqual([]);
});

it("names the file that the server lacks", async () => {
  mirror.files.delete(file);
  await expect(download("arm64")).rejects.toThrow(`${file} (status 404)`);
});

it("refuses riscv64, for which the project has no build", async () => {
  await expect(download("arm64", "riscv64")).rejects.toThrow("has builds: amd64, arm64, ppc64el.");
});
