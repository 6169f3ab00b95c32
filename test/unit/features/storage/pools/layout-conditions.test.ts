import { expect, it } from "vitest";
import type { LayoutPool } from "#ceph/plan/two-hosts.ts";
import { layoutConditions } from "#features/storage/pools/layout-conditions.ts";

const manager: LayoutPool = { name: ".mgr", rule: "microceph_auto_osd", size: 3, internal: true };
const threeCopies: LayoutPool = { ...manager, name: "data", internal: false };
const fourCopies: LayoutPool = { ...threeCopies, rule: "microceph_two_hosts", size: 4 };

function reported(hosts: string, pools: readonly LayoutPool[], members = 3): string[] {
  const osds = hosts.split(" ").map((host) => ({ host, up: true, reweight: 1, crushWeight: 1 }));
  return layoutConditions({ members, osds, pools }).map(
    ({ code, severity, text }) => `${severity} ${code}: ${text}`,
  );
}

it("warns about three copies on two hosts, and names the command that converts them", () => {
  expect(reported("n1 n1 n2 n2", [manager, threeCopies])).toEqual([
    expect.stringMatching(
      /^warning POOLS_NEED_BOTH_HOSTS: only n1 and n2 .* \.mgr, data .* microceph pool convert$/,
    ),
  ]);
});

it("offers three copies once a third host has a disk", () => {
  expect(reported("n1 n1 n2 n2 n3 n3", [fourCopies])).toEqual([
    expect.stringMatching(/^info POOLS_KEEP_FOUR_COPIES: .* microceph pool convert --yes$/),
  ]);
});

it("urges the conversion if the third host has one disk", () => {
  expect(reported("n1 n1 n2 n2 n3", [fourCopies])).toEqual([
    expect.stringMatching(/^warning POOLS_KEEP_FOUR_COPIES: .* balancer .* microceph pool convert --yes$/),
  ]);
});

it.each([
  [
    "n1 n2",
    /If one of these hosts or disks fails, reads and writes stop until it is back, but no data is lost\./,
  ],
  ["n1 n2 n2", /If n2 fails, reads and writes stop until it is back\. .* second disk to n1/],
  ["n1 n1 n1 n2", /If n1 fails, .* all its copies on n1, and is lost .* second disk to n2/],
])("says what disks on %s survive", (hosts, text) => {
  expect(reported(hosts, [threeCopies])).toEqual([expect.stringMatching(text)]);
});

it("reports nothing about a suitable layout, a cluster without pools, or a cluster without a witness", () => {
  expect(reported("n1 n1 n2 n2", [fourCopies])).toEqual([]);
  expect(reported("n1 n2 n3", [threeCopies])).toEqual([]);
  expect(reported("n1 n1 n2 n2", [manager])).toEqual([]);
  expect(reported("n1 n1 n2 n2", [threeCopies], 2)).toEqual([]);
});
