import { expect, it } from "vitest";
import { copyConditions } from "#features/storage/pools/copy-conditions.ts";

it("names what keeps copies apart", () => {
  const texts = copyConditions([
    { pools: ["a", "b", "c", "d", "e"], hosts: 4, mendedBy: "domain" },
    { pools: ["mine"], hosts: 3, mendedBy: { rule: "replicated_rule" } },
    { pools: ["a"], hosts: 2, mendedBy: "hosts" },
  ]).map(({ severity, text }) => `${severity}: ${text}`);
  expect(texts).toEqual([
    "warning: copies of a, b, c and 2 more might be stored on the same host, although 4 hosts have disks; to fix this, run: microceph cluster failure-domain set auto",
    "warning: copies of mine might be stored on the same host, although 3 hosts have disks; to fix this, run: ceph osd pool set mine crush_rule replicated_rule",
    "info: all copies of a might be stored on the same host and be lost if that host fails; add disks on a third host to keep the copies apart",
  ]);
});
