import { beforeEach, expect, it } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { KeyRepair, restartDelayLimitMs } from "#features/lifecycle/recovery/key-repair.ts";

const keyOf = (byte: number): string => makeCephKey((size) => Buffer.alloc(size, byte), 0, "aes");
const [leaked, created, foreign] = [keyOf(1), keyOf(2), keyOf(3)];

let inCeph: string | undefined;
let onDisk: string;
/** The keys with which the daemon was restarted. */
let restarts: string[];
let pending: readonly string[];
let isPlaced: boolean;
let isSafe: boolean;
let now: number;
let onCatchUp: () => void;
let onRestart: () => void;

beforeEach(() => {
  [inCeph, onDisk, restarts, pending, isPlaced, isSafe, now] = [undefined, leaked, [], [], true, true, 0];
  onCatchUp = () => undefined;
  onRestart = () => undefined;
});

const ceph = {
  run: async () => {
    if (inCeph !== undefined) return [{ key: inCeph }];
    throw new MicrocephError("CEPH_REFUSED", "failed to find osd.1", { data: { errno: "ENOENT" } });
  },
  authGetOrCreate: async () => (inCeph ??= created),
};

/** Returns the check of a newly started microcephd. */
function start(): () => Promise<boolean> {
  const unit = {
    entity: "osd.1",
    maySafelyRestart: async () => isSafe,
    storeKey: async (key: string) => {
      onDisk = key;
    },
    restart: async () => {
      restarts.push(onDisk);
      onRestart();
    },
  };
  const repair = new KeyRepair({
    units: async () => (isPlaced ? [{ ...unit, key: onDisk }] : []),
    catchUp: async () => {
      onCatchUp();
      return true;
    },
    pendingRestarts: {
      read: () => pending,
      write: (entities) => {
        pending = entities;
      },
    },
    log: { warn: () => undefined },
    now: () => now,
  });
  return () => repair.check(ceph, new AbortController().signal);
}

it("replaces a deleted key with a new secret, and restarts the daemon once", async () => {
  const check = start();
  expect([await check(), await check()]).toEqual([true, true]);
  expect({ inCeph, restarts }).toEqual({ inCeph: created, restarts: [created] });
});

it("adopts a key that somebody creates at the same moment", async () => {
  onCatchUp = () => {
    inCeph = foreign;
  };
  await start()();
  expect({ inCeph, restarts }).toEqual({ inCeph: foreign, restarts: [foreign] });
});

it("creates no key for a daemon whose removal it learns from the leader", async () => {
  onCatchUp = () => {
    isPlaced = false;
  };
  await start()();
  expect({ inCeph, restarts }).toEqual({ inCeph: undefined, restarts: [] });
});

it("does not restart a daemon whose key is being rotated", async () => {
  inCeph = foreign;
  onCatchUp = () => {
    onDisk = foreign;
  };
  await start()();
  expect(restarts).toEqual([]);
});

it("delays a restart that would make data unavailable, also across a crash, but not for ever", async () => {
  isSafe = false;
  expect(await start()()).toBe(false);
  const check = start();
  expect(await check()).toBe(false);
  expect(restarts).toEqual([]);
  now += restartDelayLimitMs;
  expect(await check()).toBe(true);
  expect(restarts).toEqual([created]);
});

it("leaves a daemon that does not come up to its supervisor", async () => {
  onRestart = () => {
    throw new MicrocephError("CEPH_DAEMON_DOWN", "osd.1 did not come up");
  };
  const check = start();
  await check();
  await check();
  expect(restarts).toEqual([created]);
});
