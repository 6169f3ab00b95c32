// With the real gpgv or sqv, a real repository and a real HTTP server.
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, it, vi } from "vitest";
import { FileStore, fileName, type StoredFile } from "#features/lifecycle/releases/file-store.ts";
import { originAt } from "#features/lifecycle/releases/origins.ts";
import { storeOwnPackage } from "#features/lifecycle/releases/own-package.ts";
import { readChannel } from "#features/lifecycle/releases/read-channel.ts";
import { verifyIndex } from "#features/lifecycle/releases/signature.ts";
import { makePackage, sampleKey, signedSample } from "#test/support/release-repository.ts";

const work = mkdtempSync(join(tmpdir(), "releases-"));
const { signal } = new AbortController();
const indexOf = (channel: string): string =>
  readFileSync(join(signedSample, "dists", channel, "InRelease"), "utf8");
const deb = makePackage(work, "9.1", { bytes: 600_000 });
const bytes = readFileSync(deb);
const file: StoredFile = {
  type: "deb",
  size: bytes.length,
  sha256: createHash("sha256").update(bytes).digest("hex"),
};

let state = "";
let url = "";
let ranges: number[] = [];
let behaviour: {
  breaksAfter?: number;
  ignoresRanges?: boolean;
  change?: (path: string, content: Buffer) => Buffer;
};
const server = createServer(({ url: path = "", headers }, response) => {
  if (path.startsWith("/moved/")) return void response.writeHead(302, { location: path.slice(6) }).end();
  const local = path === "/package" ? deb : join(signedSample, path);
  if (!existsSync(local)) return void response.writeHead(404).end();
  const start = behaviour.ignoresRanges ? 0 : Number(/\d+/.exec(headers.range ?? "0"));
  ranges.push(start);
  const content = (behaviour.change?.(path, readFileSync(local)) ?? readFileSync(local)).subarray(start);
  response.writeHead(start > 0 ? 206 : 200, { "content-length": content.length });
  if (content.length <= (behaviour.breaksAfter ?? Infinity)) return void response.end(content);
  response.write(content.subarray(0, behaviour.breaksAfter));
  // A client discards what it has not read when the connection breaks.
  const end = start + (behaviour.breaksAfter ?? 0);
  const isStored = (): boolean => statSync(stored(`${fileName(file)}.part`)).size >= end;
  void vi.waitUntil(isStored, { timeout: 20_000 }).finally(() => response.destroy());
});

beforeAll(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
beforeEach(() => {
  state = mkdtempSync(join(work, "state-"));
  mkdirSync(join(state, "updates"));
  [ranges, behaviour] = [[], {}];
});
afterAll(() => {
  server.close();
  rmSync(work, { recursive: true });
});

const read = (location = url, key = sampleKey()) => readChannel({ location, key }, "edge", state, signal);
const download = (wanted = file) =>
  new FileStore(state).obtain(wanted, async () => [originAt(`${url}/package`)], signal);
const stored = (name: string): string => join(state, "updates", name);
const flipped = (content: Buffer): Buffer =>
  Buffer.from(content.map((byte, at) => (at === 90 ? byte ^ 1 : byte)));
const unverified = { code: "UPDATE_UNVERIFIED" };

it("reads a channel from a directory, and from a server that redirects", async () => {
  const found = await read(signedSample);
  expect(found.releases).toMatchObject([
    { build: "9.1", packages: [{ architecture: "amd64" }, { architecture: "arm64" }] },
  ]);
  expect(await read(`${url}/moved`)).toEqual(found);
  await expect(read(`${url}/other`)).rejects.toThrow(/other\/dists\/edge\/InRelease: .* HTTP status 404/);
});

it("refuses a wrong key, a changed byte, and the index of another channel", async () => {
  await expect(read(url, sampleKey("stranger.gpg"))).rejects.toMatchObject(unverified);
  for (const name of ["InRelease", "by-hash"]) {
    behaviour.change = (path, content) => (path.includes(name) ? flipped(content) : content);
    await expect(read(), name).rejects.toMatchObject(unverified);
  }
  behaviour.change = () => Buffer.from(indexOf("stable"));
  await expect(read()).rejects.toThrow("was signed for the channel stable");
  expect(readdirSync(state)).toEqual(["updates"]);
  // The attempt at the list's second path, which this server lacks, leaves an empty partial file.
  expect(readdirSync(stored("")).filter((name) => statSync(stored(name)).size > 0)).toEqual([]);
});

it.each([
  ["revoked", "a key that has been revoked"],
  ["future", "dated in the future. Correct this member's clock"],
])("refuses a %s signature, and names the cause", async (name, cause) => {
  const inRelease = readFileSync(join(signedSample, `unusable/${name}.InRelease`), "utf8");
  const key = sampleKey("unusable/keys.gpg");
  await expect(verifyIndex({ channel: "edge", inRelease }, key, state, signal)).rejects.toThrow(cause);
});

it("never reads unsigned text around the signed index", async () => {
  const inRelease = indexOf("edge");
  const verify = (text: string) =>
    verifyIndex({ channel: "edge", inRelease: text }, sampleKey(), state, signal);
  const genuine = await verify(inRelease);
  const forged = ` ${"0".repeat(64)} 5 releases.json\n`;
  for (const text of [forged + inRelease, inRelease + forged])
    expect(await verify(text).catch(() => genuine)).toEqual(genuine);
  await expect(verify(inRelease.split("-----BEGIN PGP SIGNATURE")[0] ?? "")).rejects.toMatchObject(
    unverified,
  );
});

it("continues a download whose connection breaks", async () => {
  behaviour.breaksAfter = 250_000;
  expect(readFileSync(await download()).equals(bytes)).toBe(true);
  expect(ranges).toEqual([0, 250_000, 500_000]);
});

it.each([
  ["continues after a crash", bytes.subarray(0, 1000), false, [1000]],
  ["continues although the server ignores ranges", bytes.subarray(0, 100_000), true, [0]],
  ["starts again if the stored part is damaged", Buffer.alloc(1000), false, [1000, 0]],
  ["needs no server if only the verification was interrupted", bytes, false, []],
])("a download %s", async (_, part, ignoresRanges, requests) => {
  writeFileSync(stored(`${fileName(file)}.part`), part);
  behaviour = { ignoresRanges };
  expect(readFileSync(await download()).equals(bytes)).toBe(true);
  expect(ranges).toEqual(requests);
});

it("keeps no package with a changed byte or with excess bytes, and replaces a damaged copy", async () => {
  for (const change of [flipped, (content: Buffer) => Buffer.concat([content, content])]) {
    behaviour.change = (_, content) => change(content);
    await expect(download()).rejects.toMatchObject(unverified);
    expect(readdirSync(stored(""))).toEqual([]);
  }
  behaviour = {};
  writeFileSync(stored(fileName(file)), flipped(bytes));
  expect(readFileSync(await download()).equals(bytes)).toBe(true);
});

it("checks the space before it contacts the server", async () => {
  await expect(download({ ...file, size: 2 ** 52 })).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(ranges).toEqual([]);
});

it("frees the space again if the disk fills up during a transfer", async () => {
  symlinkSync("/dev/full", stored(`${fileName(file)}.part`));
  await expect(download()).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(readdirSync(stored(""))).toEqual([]);
});

it("deletes old files that are not needed", async () => {
  for (const name of ["needed.deb.part", "old.deb.part", "old.json", "new.json", "new.deb"]) {
    writeFileSync(stored(name), "");
    if (!name.startsWith("new")) utimesSync(stored(name), 1, 1);
  }
  await new FileStore(state).prune(["needed.deb"]);
  expect(readdirSync(stored("")).sort()).toEqual(["needed.deb.part", "new.deb", "new.json"]);
  await new FileStore(state).prune(["needed.deb"], true);
  expect(readdirSync(stored("")).sort()).toEqual(["needed.deb.part", "new.json"]);
});

it("reads the versions of an own package, and refuses other files", async () => {
  const take = (path: string) => storeOwnPackage(new FileStore(state), path, signal);
  const own = makePackage(work, "9.2+ceph20.2.4.202610300808", { etcd: "3.6.1" });
  expect(await take(own)).toMatchObject({ ceph: "20.2.4", etcd: "3.6.1" });
  await expect(take(import.meta.filename)).rejects.toThrow("is not a Debian package");
  await expect(take(work)).rejects.toThrow("is not a file");
});
