import { expect, it } from "vitest";
import { expansionObstacle, miscountedBytes, unusableBytes } from "#ceph/plan/enlargement.ts";

const gib = 2 ** 30;

it.each([
  { when: "before the OSD restarts", store: 2, size: 2, used: 1, miscounted: 0, unusable: 48 },
  { when: "after a start without an expansion", store: 2, size: 50, used: 49, miscounted: 48, unusable: 48 },
  { when: "after a second enlargement", store: 2, size: 10, used: 9, miscounted: 8, unusable: 48 },
  {
    when: "after an SSD has found the space itself",
    store: 2,
    size: 50,
    used: 1,
    miscounted: 0,
    unusable: 0,
  },
  { when: "beside a large DB device", store: 102, size: 102, used: 101, miscounted: 0, unusable: 48 },
])("accounts for 48 added GiB $when", ({ store, size, used, miscounted, unusable }) => {
  const sizes = { storeBytes: store * gib, addedBytes: 48 * gib, refused: false };
  const usage = { sizeBytes: size * gib, usedBytes: used * gib, dataBytes: gib };
  expect([miscountedBytes(sizes, usage) / gib, unusableBytes(sizes, usage) / gib]).toEqual([
    miscounted,
    unusable,
  ]);
});

it("expands neither on an untested version nor a store with data beyond its end", () => {
  const size = { storeBytes: gib, addedBytes: gib, refused: false };
  expect(expansionObstacle(size, "20.2.4")).toBeNull();
  expect(expansionObstacle(size, "19.2.2")).toContain("19.2.2");
  expect(expansionObstacle({ ...size, refused: true }, "20.2.4")).toContain("destroy");
});
