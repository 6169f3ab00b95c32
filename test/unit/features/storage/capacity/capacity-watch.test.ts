import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { KindRegistry } from "#control/services/registry.ts";
import { MemberWatch } from "#features/storage/capacity/capacity-watch.ts";
import { headroomSummary } from "#features/storage/capacity/headroom-text.ts";
import type { Reading } from "#features/storage/capacity/reading.ts";
import { survivalOf } from "#features/storage/capacity/survival.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { snapshotOf } from "#test/support/placement.ts";
import { survivalWords } from "#web/model/protection.ts";

const names = ["n1", "n2", "n3"];
const snapshot: PlacementSnapshot = await snapshotOf({
  hosts: { n1: [10], n2: [10], n3: [10] },
  pools: [{ name: "data" }],
});

/** A member whose `cephView` polls every 15 seconds, and whose readings are counted. */
class CountingWatch extends MemberWatch {
  readings = 0;
  outcome: "answers" | "hangs" | "fails" = "answers";
  groupState = "active+clean";

  override async read(): Promise<Reading> {
    this.readings += 1;
    if (this.outcome === "hangs") await new Promise(() => undefined);
    if (this.outcome === "fails") throw new Error("crushtool is missing");
    const pools = snapshot.pools.map((pool) => ({
      ...pool,
      groups: pool.groups.map((group) => ({ ...group, state: this.groupState })),
    }));
    return {
      at: Date.now(),
      snapshot: { ...snapshot, pools },
      hasUsage: true,
      settled: null,
      newPool: [],
      raise: null,
      autoscaler: null,
      overflow: null,
    };
  }
}

function watchedMember(
  failedDisks: readonly string[] = [],
  slowDisks: readonly string[] = [],
  nodes = {},
  fullDisks: readonly string[] = [],
) {
  const usage = { usedBytes: 0, totalBytes: 1000 };
  const cephView = {
    stamp: "epoch 1",
    quorum: names,
    groupStates: ["active+clean"],
    health: { checks: [], osds: { total: 3 }, monitors: { total: 3 }, usage },
    nextPoll: () => new Promise<void>((resolve) => setTimeout(resolve, 15_000)),
  };
  const member = partialMember({
    cephView,
    deps: {
      now: Date.now,
      steadyNow: Date.now,
      log: { debug: () => undefined },
      cephNode: { kinds: new KindRegistry([]) },
    },
    journal: {
      members: () => new Map(names.map((name) => [name, { name, handle: name }])),
      entries: () => [],
    },
    document: { view: () => ({ labels: {}, nodes, services: {}, settings: {} }) },
    presence: { stateOf: () => "alive" },
    voters: () => names,
    fullDisks: new Set(fullDisks),
    slowDisks: { of: (peer) => (slowDisks.includes(peer) ? { flushMs: 900, seconds: 0 } : null) },
  });
  const watch = new CountingWatch(member, (voter) => failedDisks.includes(voter));
  watch.start();
  return { watch, cephView, usage };
}

describe("the capacity watch", () => {
  beforeEach(() => vi.useFakeTimers());
  afterEach(() => vi.useRealTimers());

  it("reads twice an hour at rest, however often status is asked, and soon after a change", async () => {
    const { watch, cephView, usage } = watchedMember();
    for (let minute = 0; minute < 59; minute += 1) {
      await vi.advanceTimersByTimeAsync(60_000);
      expect(watch.headroom().survives.text).toBe("any one host");
    }
    expect(watch.readings).toBe(2);
    cephView.stamp = "epoch 2";
    await vi.advanceTimersByTimeAsync(20_000);
    expect(watch.readings).toBe(3);
    usage.usedBytes = 10;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.readings).toBe(4);
  });

  it("answers within two seconds with the older reading if Ceph hangs", async () => {
    const { watch } = watchedMember();
    await vi.advanceTimersByTimeAsync(60_000);
    watch.outcome = "hangs";
    const answered = vi.fn();
    void watch.renewed().then(({ report }) => answered(Date.now() - Date.parse(report.asOf ?? "")));
    await vi.advanceTimersByTimeAsync(1_999);
    expect(answered).toHaveBeenCalledWith(58_500);
  });

  it("answers a request for the cached reading at once, unless Ceph's state has changed", async () => {
    const { watch, cephView } = watchedMember();
    await vi.advanceTimersByTimeAsync(60_000);
    watch.outcome = "hangs";
    expect((await watch.cached()).report.survives.text).toBe("any one host");
    expect(watch.readings).toBe(2);
    cephView.stamp = "epoch 2";
    const answered = vi.fn();
    void watch.cached().then(answered);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(answered).not.toHaveBeenCalled();
  });

  it.each([
    [["n2"], "any one disk, but not host n1 or n3"],
    [["n2", "n3"], "unknown: too few voters are voting and can write to their system disks"],
  ])("does not count online voters whose system disks have failed: %s", async (voters, text) => {
    const { watch } = watchedMember(voters);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.headroom().survives.text).toContain(text);
  });

  it("promises nothing while two hosts depend on a third to reach each other", async () => {
    const { watch } = watchedMember([], [], { n3: { osds: [], unreached: ["n2"] } });
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.headroom().survives).toMatchObject({
      hosts: null,
      text: "unknown: the network between n2 and n3 is broken, so the failure of another host can stop all I/O",
    });
  });

  it("does not count a voter that reports a full system disk, although Ceph does not", async () => {
    const { watch } = watchedMember([], [], {}, ["n2"]);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.headroom().survives.text).toContain("any one disk, but not host n1 or n3");
  });

  it("says in every view that a failover can last minutes if it needs a slow system disk", async () => {
    const { watch } = watchedMember([], ["n2"]);
    await vi.advanceTimersByTimeAsync(60_000);
    const headroom = watch.headroom();
    expect(headroom.survives).toMatchObject({
      hosts: 1,
      slowHosts: ["n2"],
      text: "any one host; the interruption can last minutes, because the system disk of n2 is slow",
    });
    expect(headroomSummary(headroom)).toContain("any one host; the interruption can last minutes");
    expect(survivalWords(headroom.survives)[1]).toContain("pause for minutes");
  });

  it.each([
    [["n2"], undefined],
    [["n2", "n6"], undefined],
    [
      ["n2", "n4"],
      ["n2", "n4"],
    ],
  ])("names slow hosts only if a majority of five would need them: %j", (hosts, named) => {
    const five = [...names, "n4", "n5"];
    const daemons = { total: 5, inQuorum: five, slow: { hosts, voters: { hosts: five, needed: 3 } } };
    expect(survivalOf(evaluateNow(snapshot, []).pools, daemons, (name) => name).slowHosts).toEqual(named);
  });

  it("stops promising when readings keep failing", async () => {
    const { watch, cephView } = watchedMember();
    await vi.advanceTimersByTimeAsync(60_000);
    watch.outcome = "fails";
    cephView.stamp = "epoch 2";
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.headroom().survives.text).toBe(
      "unknown: Ceph's maps could not be read (crushtool is missing)",
    );
    expect(watch.readings).toBeLessThan(7);
  });

  it("repeats a failed reading, although Ceph's state has not changed", async () => {
    const { watch } = watchedMember();
    await vi.advanceTimersByTimeAsync(60_000);
    watch.outcome = "fails";
    await watch.renewed();
    watch.outcome = "answers";
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.headroom().survives.text).toBe("any one host");
    expect(watch.readings).toBe(3);
  });

  it("repeats a reading that caught groups peering between two polls", async () => {
    const { watch } = watchedMember();
    await vi.advanceTimersByTimeAsync(60_000);
    watch.groupState = "peering";
    expect((await watch.renewed()).report.survives.text).toContain("Ceph has no current report");
    watch.groupState = "active+clean";
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.headroom().survives.text).toBe("any one host");
    expect(watch.readings).toBe(3);
  });
});
