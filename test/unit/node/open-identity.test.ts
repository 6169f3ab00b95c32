import { execFileSync } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { MicrocephError } from "#errors/microceph-error.ts";
import { handle, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { signCertificate, signTombstone } from "#mesh/identity/certificate.ts";
import { generateClusterKey } from "#mesh/identity/cluster-key.ts";
import { discardIdentity, loadOrCreateIdentity } from "#mesh/identity/node-identity.ts";
import { type DurableStore, LifecycleRecord } from "#mesh/membership/lifecycle.ts";
import type { Hardware } from "#node/duplicates/hardware.ts";
import { writeMachineRecord } from "#node/duplicates/machine-record.ts";
import { recordKey } from "#node/member/voting/voter-record.ts";
import { openIdentity } from "#node/startup/open-identity.ts";
import { quiet } from "#test/support/etcd-cluster.ts";
import { damageFile } from "#test/support/state-files.ts";

const key = generateClusterKey();
const original: Hardware = { uuid: "original", macs: [] };
const clone: Hardware = { uuid: "clone", macs: [] };
const admission = { handle: handle("n3"), generation: 1, decision: 5 };

let directory: string;
let path: string;
let store: DurableStore;
let peer: PeerId;

const start = async (hardware = original): Promise<PeerId> =>
  (await openIdentity(directory, { store, hardware: () => hardware, log: quiet })).peerId;

async function keyFiles(): Promise<Record<string, string>> {
  const read = async (name: string): Promise<string[]> => [
    name,
    await readFile(join(directory, name), "utf8"),
  ];
  return Object.fromEntries(await Promise.all((await readdir(directory)).map(read)));
}

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "open-identity-"));
  path = join(directory, "node.key");
  const values = new Map<string, Json>();
  store = { get: (name) => values.get(name), put: (name, value) => void values.set(name, value) };
  peer = await start();
  const certificate = signCertificate({ ...admission, peer }, key);
  new LifecycleRecord(store).become({ state: "member", certificate, clusterName: "home", contacts: [] });
  writeMachineRecord(store, { peer, hardware: original, lobbies: [], lastStart: 0, blockedBy: null });
});
afterEach(() => rm(directory, { recursive: true }));

it("restores the deleted key of a member", async () => {
  const before = await keyFiles();
  await rm(path);
  expect(await start()).toBe(peer);
  expect(await keyFiles()).toEqual(before);
});

it("restores the key of a member that has already run with a new key, and keeps the new key", async () => {
  const text = await readFile(path, "utf8");
  await rm(path);
  await loadOrCreateIdentity(directory);
  const other = await readFile(path, "utf8");
  expect(await start()).toBe(peer);
  const files = await keyFiles();
  expect(files).toMatchObject({ "node.key": text, "node.key.copy": text });
  expect(Object.values(files)).toContain(other);
});

it("restores the key of a founder that has no certificate yet", async () => {
  const founded = { key, name: "home", acceptors: [], publicNetwork: "10.0.0.0/24", at: "" };
  new LifecycleRecord(store).become({ state: "founded", ...founded });
  store.put(recordKey, { mode: "new", members: [{ handle: "n3", peer }] });
  await rm(path);
  expect(await start()).toBe(peer);
});

it("starts a member with its spare key if the key file cannot be written", async () => {
  await rm(path);
  await mkdir(path);
  expect(await start()).toBe(peer);
});

it.each(["deleted", "replaced"])("refuses to start a member whose key and copy were %s", async (fault) => {
  discardIdentity(directory);
  if (fault === "replaced") await loadOrCreateIdentity(directory);
  const before = await keyFiles();
  await expect(start()).rejects.toMatchObject({
    code: "STATE_CORRUPT",
    message: expect.stringMatching(/member n3.*node\.key/),
    remedy: expect.stringContaining("cluster take-back"),
  });
  expect(await keyFiles()).toEqual(before);
});

it("lets the owner choose if the key was deleted on other hardware", async () => {
  await rm(path);
  const { remedy } = (await start(clone).catch((error: unknown) => error)) as MicrocephError;
  expect(remedy).toContain(`mv ${directory} ${directory}.cloned`);
  expect(await readdir(directory)).toEqual(["node.key.copy"]);
  execFileSync("sh", ["-c", /`(cp .+?)`/.exec(remedy)?.[1] ?? "false"]);
  expect(await start(clone)).toBe(peer);
});

it("restores a damaged key on other hardware", async () => {
  damageFile(path, "zeroed");
  expect(await start(clone)).toBe(peer);
});

it.each(["fresh", "removed"] as const)(
  "gives a %s node a new identity if its key was deleted",
  async (state) => {
    const tombstone = signTombstone({ ...admission, peer }, key);
    new LifecycleRecord(store).become(state === "fresh" ? { state } : { state, tombstone });
    await rm(path);
    expect(await start(clone)).not.toBe(peer);
  },
);
