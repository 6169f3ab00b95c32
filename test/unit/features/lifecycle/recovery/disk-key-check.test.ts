import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { readyMarker } from "#ceph/daemons/osd/osd.ts";
import { type KeyStore, keyPath, rotateKey } from "#ceph/daemons/osd/osd-encryption.ts";
import { encryptedDevices, partsFile } from "#ceph/daemons/osd/osd-parts.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import { luksFormat, luksUuidOf, makeLuksKey } from "#ceph/disks/luks.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { DiskKeyCheck } from "#features/lifecycle/recovery/disk-key-check.ts";
import { runProgram } from "#process/run-program.ts";
import { writable } from "#test/support/fake-guard.ts";

// These tests run the real cryptsetup on a file. Testing a key needs no device mapper.
const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const firstKey = makeLuksKey(randomBytes);
const secrets = new Map<string, string>();
let directory: string;
let check: DiskKeyCheck;
let state: { now: number; reads: number; answers: boolean; isInUse: boolean; isLost: boolean };

const store: KeyStore = {
  secret: async (name) => {
    state.reads += 1;
    if (!state.answers) throw new MicrocephError("CEPH_UNREACHABLE", "The monitors do not answer.");
    return secrets.get(name);
  },
  setSecret: async (name, value) => void secrets.set(name, value),
  removeSecret: async (name) => void secrets.delete(name),
};

const parts = () => ({ v: 1, backingFile: null, wal: null, db: null, encrypted: join(directory, "disk") });

async function isLostAt(seconds: number, mode: "due" | "all" | "final" = "due"): Promise<boolean> {
  state.now = seconds * 1000;
  await check.run(mode);
  return state.isLost;
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "disk-keys-"));
  const paths = cephPaths(directory);
  const home = paths.dataDir("osd", "3");
  const device = parts().encrypted;
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, readyMarker), "");
  writeFileSync(join(home, "fsid"), uuid);
  writeFileSync(join(home, partsFile), JSON.stringify(parts()));
  symlinkSync(join(directory, "mapping"), join(home, "block"));
  writeFileSync(device, "");
  truncateSync(device, 64 * 2 ** 20);
  await luksFormat({ run: runProgram }, writable(device), firstKey, luksUuidOf(uuid, "osd"));
  secrets.clear();
  state = { now: 0, reads: 0, answers: true, isInUse: true, isLost: false };
  check = new DiskKeyCheck({
    daemons: { paths, run: runProgram, keys: () => store },
    diskTurns: new Exclusive(),
    isInUse: async () => state.isInUse,
    record: (_, isLost) => {
      state.isLost = isLost;
    },
    log: { warn: () => undefined },
    now: () => state.now,
  });
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const rotate = (): Promise<void> =>
  rotateKey({ run: runProgram }, store, { osd: 3, uuid, devices: encryptedDevices(uuid, parts()) }, () =>
    makeLuksKey(randomBytes),
  );

it("checks a working key every five minutes, and sooner if the monitors may have changed", async () => {
  secrets.set(keyPath(uuid), firstKey);
  await isLostAt(0);
  await isLostAt(299);
  expect(state.reads).toBe(1);
  await isLostAt(300);
  check.hurry();
  await isLostAt(329);
  expect(state.reads).toBe(2);
  await isLostAt(330);
  expect(state.reads).toBe(3);
});

it("restores a key that was rotated after the snapshot, and keeps the outdated key", async () => {
  secrets.set(keyPath(uuid), firstKey);
  await rotate();
  const rotated = secrets.get(keyPath(uuid));
  await isLostAt(0);
  secrets.set(keyPath(uuid), firstKey);
  expect(await isLostAt(300)).toBe(false);
  expect([...secrets.values()]).toEqual([rotated, firstKey]);
  await rotate();
  expect(await isLostAt(301, "final")).toBe(false);
});

it("reports a rotated key that this node has never seen, and stores no key that does not work", async () => {
  secrets.set(keyPath(uuid), firstKey);
  await isLostAt(0);
  await rotate();
  secrets.clear();
  expect(await check.run("final")).toEqual({ lost: [3], unchecked: [] });
  expect([state.isLost, secrets.size]).toEqual([true, 0]);
});

it("restores a missing key, unless the OSD was purged", async () => {
  secrets.set(keyPath(uuid), firstKey);
  await isLostAt(0);
  secrets.clear();
  state.isInUse = false;
  expect([await isLostAt(1, "final"), secrets.size]).toEqual([false, 0]);
  state.isInUse = true;
  await isLostAt(2, "all");
  expect(secrets.get(keyPath(uuid))).toBe(firstKey);
});

it("does not report a key that is restored just after the rebuild", async () => {
  expect(await isLostAt(0)).toBe(false);
  expect(await isLostAt(10)).toBe(false);
  secrets.set(keyPath(uuid), firstKey);
  expect(await isLostAt(30)).toBe(false);
});

it("reports a missing key, also while the monitors are silent, until the key is back", async () => {
  await isLostAt(0);
  expect(await isLostAt(30)).toBe(true);
  state.answers = false;
  expect(await isLostAt(90)).toBe(true);
  state.answers = true;
  secrets.set(keyPath(uuid), firstKey);
  expect(await isLostAt(119)).toBe(true);
  expect(await isLostAt(120)).toBe(false);
});

it("does not take silent monitors for a lost key", async () => {
  state.answers = false;
  for (const seconds of [0, 30, 90]) expect(await isLostAt(seconds), `after ${seconds} s`).toBe(false);
});
