import { expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { subnetsIn } from "#features/lifecycle/adopt/adoption.ts";
import { guestGuards } from "#features/lifecycle/adopt/guards.ts";
import { foreignServices } from "#features/lifecycle/adopt/take-over.ts";
import type { Call } from "#node/call.ts";
import { adoptedMember, n1 } from "#test/support/adopted-member.ts";

it.each([
  ["10.0.0.7/24", "10.0.0.0/24"],
  ["10.0.0.7/24, 10.0.1.0/24 10.0.0.8/24", "10.0.0.0/24,10.0.1.0/24"],
  ["fd42::216:3eff:fe9a:f078/64", "fd42::/64"],
  ["eth0", "eth0"],
  [undefined, undefined],
])("reads the networks %s as %s", (given, read) => {
  expect(subnetsIn(given)).toBe(read);
});

it("names the gateways and mirrors that the cluster did not place", () => {
  const on = (hostname: string, id: string) => ({ metadata: { id, hostname } });
  const services = {
    rgw: { daemons: { summary: "", 4151: on("n1", "radosgw.gateway"), 4152: on("n2", "n2") } },
    "rbd-mirror": { daemons: { 4153: on("n2", "n2") } },
  };
  expect(
    foreignServices({ services }, ["rgw", "rbd-mirror", "cephfs-mirror"], [{ type: "rgw", handle: "n2" }]),
  ).toEqual(["rgw on n1", "rbd-mirror on n2"]);
});

it.each(["reset", "removeMember"] as const)("refuses %s until a manager has moved back", async (route) => {
  const commands = { monMap: async () => ({ monitors: [] }), osdTree: async () => ({ osds: [] }) };
  const cluster = {
    ...adoptedMember(),
    deps: { cephNode: { commands, deps: { paths: cephPaths("/nonexistent") } } },
  };
  const ask = () =>
    guestGuards[route]?.({ node: "n1" } as never, { cluster, daemon: { cluster } } as unknown as Call);
  cluster.nodes[n1] = { services: ["mgr"] };
  await expect(ask()).rejects.toThrow("move-in mgr.n1 --back");
  cluster.nodes[n1] = { services: [] };
  await expect(ask()).resolves.toBeUndefined();
});
