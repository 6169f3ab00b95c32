import { expect, it } from "vitest";
import { withBucket } from "#ceph/placement/crush-edit.ts";
import type { Bucket, CrushMap } from "#ceph/placement/snapshot.ts";

function bucket(id: number, name: string, classIds: Bucket["classIds"]): Bucket {
  return { id, name, type: "root", algorithm: "straw2", classIds, items: [] };
}

it("gives new buckets and their per-class copies the IDs that Ceph gives them", () => {
  const buckets = [bucket(-1, "default", { ssd: -6, hdd: -4 }), bucket(-3, "n1", { ssd: -5, hdd: -2 })];
  const map: CrushMap = { tunables: {}, types: [], devices: [], rules: [], buckets };
  const edited = ["r1", "r2"].reduce((before, rack) => withBucket(before, rack, "rack", "default"), map);
  expect(edited.buckets.slice(2)).toMatchObject([
    { id: -7, classIds: { hdd: -8, ssd: -9 } },
    { id: -10, classIds: { hdd: -11, ssd: -12 } },
  ]);
});
