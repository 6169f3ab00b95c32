import { expect, it, vi } from "vitest";
import { isMicrocephError, type MicrocephError } from "#errors/microceph-error.ts";
import type { Reading } from "#features/storage/capacity/reading.ts";
import { refuseShortage, writableBytes } from "#features/storage/snapshots/restoring/restore-space.ts";
import type { NodeContext } from "#node/node-context.ts";
import { partial } from "#test/support/partial-member.ts";
import { snapshotOf } from "#test/support/placement.ts";

const mib = 1024 ** 2;
const share = { kind: "share", name: "photos" } as const;
const overQuota = {
  limit: "quota",
  directory: ".",
  quota: 30 * mib,
  used: 20 * mib,
  needed: 20 * mib,
} as const;

function refusalOf(...args: Parameters<typeof refuseShortage>): MicrocephError {
  try {
    refuseShortage(...args);
  } catch (error) {
    if (isMicrocephError(error)) return error;
  }
  return expect.unreachable();
}

it("names the figures of a quota, and the ways out", () => {
  const { message, hint, ownAdvice } = refusalOf({ shortage: overQuota, extra: 20 * mib }, share, true);
  expect(message).toBe(
    "the restore would exceed the quota of 30.00 MiB: 20.00 MiB are in use, and the restore would bring that to 40.00 MiB",
  );
  expect(hint).toBe(
    "Nothing was changed. To continue, let the restore delete the 20.00 MiB of files that the snapshot lacks (--delete), " +
      "or raise the quota with `microceph share set photos --quota 40M`, or restore a smaller part.",
  );
  expect(ownAdvice.advice).toMatchObject({
    text: expect.not.stringMatching(/microceph|--/),
    buttons: [{ label: "Change quota", args: { name: "photos" } }],
  });
});

it("offers --delete only if the restore would then fit", () => {
  const withoutDelete = /To continue, (?!.*--delete)/;
  expect(refusalOf({ shortage: overQuota, extra: 9 * mib }, share, true).hint).toMatch(withoutDelete);
  const shortage = { limit: "pool", pool: "data", free: 10 * mib, needed: 20 * mib } as const;
  const { message, hint } = refusalOf({ shortage, extra: 20 * mib }, share, true);
  expect(message).toBe("the restore needs about 20.00 MiB, but the pool data can store only 10.00 MiB more");
  expect(hint).toMatch(withoutDelete);
});

it("names the command that confirms a shorter time for the recycle bin", () => {
  expect(refusalOf({ shortage: overQuota, extra: 0 }, share, true, 3 * 86_400).hint).toContain(
    "`microceph share set photos --recycle-bin 3d --yes`",
  );
});

it("says that the files can be in the recycle bin", () => {
  const shortage = { ...overQuota, recycled: 20 * mib };
  expect(() => refuseShortage({ shortage, extra: 0 }, share, true)).toThrow(
    /recycle bin .about 20.00 MiB.*"MicroCeph Recycle Bin", move them back/,
  );
});

it("does not take a pool with unfound objects for a full pool", async () => {
  const whole = await snapshotOf({
    hosts: { n1: [100], n2: [100], n3: [100] },
    pools: [{ name: "a" }, { name: "b" }],
  });
  const unfound = { state: "active+recovery_unfound+degraded", complete: [] };
  const pools = whole.pools.map((pool) =>
    pool.name === "a" ? { ...pool, groups: pool.groups.map((group) => ({ ...group, ...unfound })) } : pool,
  );
  const reading = partial<Reading>({
    snapshot: { ...whole, pools },
    hasUsage: true,
    at: 0,
    settled: null,
    newPool: [],
    overflow: null,
    raise: null,
    autoscaler: null,
  });
  const live = {
    doubt: null,
    monitors: { total: 3, inQuorum: ["n1", "n2", "n3"] },
    downOsds: [],
    members: [],
    brokenLinkEnds: [],
  };
  const member = { read: async () => reading, liveFacts: () => live };
  const node = partial<NodeContext>({ resident: vi.fn().mockReturnValue({ member }) });
  expect(Object.keys(await writableBytes(node, new AbortController().signal))).toEqual(["b"]);
});
