import { expect, it } from "vitest";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { spaceFunction, spaceFunctionText } from "#features/access/smb/space-function.ts";

const tb = 10 ** 12;

/** Disks of 4, 6 and 8 TB with three copies, of which 3.6 TB are writable. */
function textFor(pool: object, writableBytes: number | null, dataPools = 1): string | null {
  const snapshot = {
    pools: [{ name: "data", size: 3, dataShards: 1, quotaBytes: 0, reportedFreeBytes: 5.4 * tb, ...pool }],
    osds: [4, 6, 8].map((size) => ({ sizeBytes: size * tb, usedBytes: 0 })),
  } as unknown as PlacementSnapshot;
  const correction = spaceFunction(snapshot, "data", writableBytes, dataPools);
  return correction && spaceFunctionText(correction);
}

it.each([
  ["scales Ceph's estimate", {}, 3.6 * tb, 1, `0 666666 ${Number.MAX_SAFE_INTEGER}\n`],
  ["ends at a pool's quota", { quotaBytes: tb }, tb, 1, `${4.4 * tb} 1000000 ${Number.MAX_SAFE_INTEGER}\n`],
  ["converts raw space", { size: 4 }, 3 * tb, 2, `${6 * tb} 250000 ${3 * tb}\n`],
  [
    "converts raw space for erasure coding",
    { size: 4, dataShards: 2 },
    8 * tb,
    2,
    `${2 * tb} 500000 ${8 * tb}\n`,
  ],
  ["keeps the previous function while the pool is unavailable", {}, 0, 1, null],
  ["keeps it while the space is unknown", {}, null, 2, null],
])("%s", (_, pool, writable, dataPools, expected) => {
  expect(textFor(pool, writable, dataPools)).toBe(expected);
});
