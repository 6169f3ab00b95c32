import { afterEach, expect, it, vi } from "vitest";
import * as systemDisks from "#features/cluster/services/system-disk/watch.ts";
import { checkUpdate } from "#features/lifecycle/upgrade/update-check.ts";
import * as reports from "#health/report.ts";
import type { Call } from "#node/call.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import * as meshStatus from "#node/mesh-status.ts";
import { judgedCluster, type Scene } from "#test/support/judged-cluster.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

afterEach(() => vi.restoreAllMocks());

async function obstacles(cluster: MemberContext | null, severity: "error" | "warning" = "warning") {
  vi.spyOn(meshStatus, "meshStatusOf").mockImplementation(vi.fn());
  vi.spyOn(systemDisks, "withFailedSystemDisks").mockImplementation(vi.fn());
  vi.spyOn(reports, "conditionReport").mockReturnValue({ code: "SOME_CODE", severity, text: "it failed" });
  const daemon = { cluster, settings: {}, conditions: () => [{}] };
  return (await checkUpdate({}, partial<Call>({ daemon, signal: new AbortController().signal }))).obstacles;
}

it("allows the update of a fresh node, and of a member without Ceph", async () => {
  expect(await obstacles(null)).toEqual([]);
  const withoutCeph = partialMember({ ...(await judgedCluster()), deps: { cephNode: { commands: null } } });
  expect(await obstacles(withoutCeph)).toEqual([]);
});

it.each<[Scene, string[]]>([
  [{}, []],
  [{ pgState: "active+remapped+backfilling" }, []],
  [{ notVoting: "n2" }, ["the voter n2 does not vote"]],
  [{ quorum: ["n1", "n2"] }, ["the monitor of n3 is out of quorum"]],
  [{ hasManager: false }, ["no manager is active"]],
  [{ pgState: "active+undersized" }, ["8 of 8 placement groups are not active with all replicas"]],
  [{ health: "HEALTH_ERR" }, ["Ceph reports HEALTH_ERR"]],
  [{ isCephSilent: true }, ["Ceph does not answer: timed out"]],
])("judges an update beside warnings, with %o", async (scene, expected) => {
  expect(await obstacles(await judgedCluster(scene))).toEqual(expected);
});

it("refuses an update while the status has an error", async () => {
  expect(await obstacles(await judgedCluster(), "error")).toEqual(["SOME_CODE: it failed"]);
});
