import { describe, expect, it, vi } from "vitest";
import { checkStop, checkWhole, mayStopOsd } from "#features/cluster/permits/facts.ts";
import { textOf } from "#features/cluster/permits/judge.ts";
import { type Need, wholeCeph } from "#features/cluster/permits/whole-cluster.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { judgedCluster, type Scene } from "#test/support/judged-cluster.ts";

const call = { deadlineMs: 1_000, signal: new AbortController().signal };
const degraded = { pgState: "active+undersized+degraded" };
const misplaced = { pgState: "active+remapped+backfilling" };

describe("the need for a whole cluster", () => {
  it.each<[Need, Scene, string]>([
    ["voters", { offline: "n2" }, "the voter n2 is offline"],
    ["voters", { notVoting: "n2" }, "the voter n2 does not vote"],
    ["voters", { isCephSilent: true }, ""],
    ["monitors", { quorum: ["n1", "n2"] }, "the monitor of n3 is out of quorum"],
    ["monitors", { isCephSilent: true }, "Ceph does not answer: timed out"],
    ["managers", { hasManager: false }, "no manager is active"],
    ["managers", { takingOver: ["n2"] }, "the metadata server on n2 is still taking over a file system"],
    ["activeData", degraded, ""],
    ["activeData", { pgState: "stale+active+clean" }, "8 of 8 placement groups are not active"],
    ["completeData", misplaced, ""],
    ["completeData", degraded, "8 of 8 placement groups are not active with all replicas"],
    ["cleanData", { pgState: "active+clean+scrubbing" }, ""],
    ["cleanData", misplaced, "8 of 8 placement groups are not active+clean"],
  ])("for %s with %o", async (need, scene, expected) => {
    expect(textOf(await checkWhole(await judgedCluster(scene), [need], call))).toBe(expected);
  });

  it("holds a stop back that Ceph would allow", async () => {
    const cluster = await judgedCluster(misplaced);
    const scope = { kind: "osd", osd: 1 } as const;
    expect((await checkStop(cluster, { scope }, call)).obstacles).toEqual([]);
    expect((await checkStop(cluster, { scope, needs: wholeCeph }, call)).obstacles).toMatchObject([
      { about: "recovery", isLasting: false },
    ]);
  });

  it("does not hide that a maintenance lasts", async () => {
    const cluster = await judgedCluster({ ...degraded, maintained: "n3" });
    const { obstacles } = await checkStop(
      cluster,
      { scope: { kind: "mon", name: "n1" }, needs: wholeCeph },
      call,
    );
    expect(obstacles.map(({ isLasting }) => isLasting)).toEqual([false, true]);
  });
});

it.each<[Scene, boolean]>([
  [{}, true],
  [{ maintained: "n3" }, false],
  [{ offline: "n3" }, false],
  [{ isCephSilent: true }, false],
])("an emergency may stop an OSD that Ceph can spare, with %o: %s", async (scene, expected) => {
  expect(await mayStopOsd(await judgedCluster(scene), 1, call)).toBe(expected);
});

it("an OSD that has just crashed may be restarted beside a maintenance, but may not be kept down", async () => {
  const changes = [{ kind: "stop-osds", osds: [1] }] as const;
  const cluster = await judgedCluster({ changes, maintained: "n3" });
  expect(await mayStopOsd(cluster, 1, call)).toBe(true);
  expect(await mayStopOsd(cluster, 1, call, { staysDown: true })).toBe(false);
  expect(await mayStopOsd(await judgedCluster({ changes }), 1, call, { staysDown: true })).toBe(true);
});

describe("a long tick of the manager", () => {
  const osd = { kind: "osd", osd: 1 } as const;
  const nothing = { kind: "nothing" } as const;

  it.each([
    ["delays the stop of an OSD", { scope: osd, isFinal: true }, 1],
    ["delays a stop that needs clean data", { scope: nothing, needs: wholeCeph, isFinal: true }, 1],
    ["does not delay a dry run", { scope: osd }, 0],
    ["does not delay what needs no manager", { scope: nothing, needs: ["monitors"], isFinal: true }, 0],
  ] as const)("%s", async (_, question, waits) => {
    const cluster = await judgedCluster();
    const awaitReport = vi.spyOn(commandsOf(cluster), "awaitReport");
    await checkStop(cluster, question, call);
    expect(awaitReport).toHaveBeenCalledTimes(waits);
  });

  it("does not hide a host that is lost during the wait", async () => {
    const scene: { offline?: string } = {};
    const cluster = await judgedCluster(scene);
    vi.spyOn(commandsOf(cluster), "awaitReport").mockImplementation(async () => {
      scene.offline = "n2";
    });
    expect((await checkStop(cluster, { scope: osd, isFinal: true }, call)).obstacles).not.toEqual([]);
  });

  it("does not delay an emergency", async () => {
    const cluster = await judgedCluster();
    vi.spyOn(commandsOf(cluster), "awaitReport").mockRejectedValue(new Error("no report"));
    expect(await mayStopOsd(cluster, 1, call)).toBe(true);
  });
});
