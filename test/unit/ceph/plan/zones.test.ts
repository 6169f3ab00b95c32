import { describe, expect, it } from "vitest";
import { planFailureDomain } from "#ceph/plan/failure-domain.ts";
import { planQuorum, type QuorumMember } from "#ceph/plan/quorum.ts";
import { desiredQuorum } from "#ceph/plan/quorum-specs.ts";
import { type DaemonFacts, limitsFor, planDaemons, surplusDaemons } from "#ceph/plan/service-daemons.ts";
import { planTopology } from "#ceph/plan/topology.ts";
import type { Handle, PeerId } from "#ids/ids.ts";

/** One member for each letter, which is its zone. The members are called n0, n1 and so on. */
function membersIn(zones: string): QuorumMember[] {
  return [...zones].map((zone, admitted) => ({
    ...{ peer: `n${admitted}` as PeerId, handle: `n${admitted}` as Handle, zone, admitted },
    ...{ alive: true, steady: true, lost: false, leaving: null, rolePreference: null },
  }));
}

function ordersOf(zones: string): string[] {
  if (zones.length <= 1) return [zones];
  return [
    ...new Set(
      [...zones].flatMap((zone, at) =>
        ordersOf(zones.slice(0, at) + zones.slice(at + 1)).map((rest) => zone + rest),
      ),
    ),
  ];
}

describe("the monitors", () => {
  /** Follows the planner from the first three members as monitors until it rests. `broken` monitors never answer. */
  function finalMonitors(members: readonly QuorumMember[], broken = new Set<string>()): string[] {
    const voters = new Set(members.slice(0, 3).map(({ peer }) => peer));
    const monitors = new Set(members.slice(0, 3).map(({ handle }) => handle));
    for (let steps = 0; steps < 20; steps += 1) {
      const lost = [...monitors].filter((name) => broken.has(name));
      const desired = desiredQuorum(
        members,
        [...voters],
        monitors,
        { targets: [], off: [] },
        lost.length > 0,
      );
      const { next } = planQuorum({
        ...{
          self: "leader" as PeerId,
          members: desired.members,
          voters: [...voters],
          monitors: [...monitors],
        },
        ...{ monitorsInQuorum: [...monitors].filter((name) => !broken.has(name)), monitorsLost: lost },
      });
      if (next === null)
        return [...monitors].filter((name) => voters.has(name as never) && voters.size === 3);
      if (next.kind === "voter") voters.add(next.peer);
      if (next.kind === "voter-out") voters.delete(next.peer);
      if (next.kind === "monitor") monitors.add(next.handle);
      if (next.kind === "monitor-out") monitors.delete(next.handle) && broken.delete(next.handle);
    }
    throw new Error("the planner does not come to rest");
  }
  const zonesOf = (zones: string, monitors: string[]): string =>
    monitors
      .map((name) => zones[Number(name.slice(1))])
      .sort()
      .join("");

  it("end in three zones, in each of the 90 orders in which six hosts can join", () => {
    const orders = ordersOf("aabbcc");
    expect(orders).toHaveLength(90);
    expect(new Set(orders.map((zones) => zonesOf(zones, finalMonitors(membersIn(zones)))))).toEqual(
      new Set(["abc"]),
    );
  });

  it("stay where no move would let them survive a zone", () => {
    expect(finalMonitors(membersIn("aaab"))).toEqual(["n0", "n1", "n2"]);
  });

  it("replace a lost monitor before they follow the zones", () => {
    expect(zonesOf("aabc", finalMonitors(membersIn("aabc"), new Set(["n1"])))).toBe("abc");
  });
});

describe("the metadata servers", () => {
  const factsOf = (zones: string, offline?: string): DaemonFacts => {
    const members = membersIn(zones).map((one) => ({
      ...one,
      alive: one.handle !== offline,
      away: false,
      preferred: false,
    }));
    const placed = members.map(({ handle }) => ({ type: "mds", handle, open: false }) as const);
    return { members, placed, monitors: [], fileSystems: 3, limit: { ...limitsFor(3, 3), mgr: 0 } };
  };

  it("exceed their limit if three file systems need that to survive a zone", () => {
    expect(planDaemons({ ...factsOf("aaabbb"), placed: [] })).toHaveLength(6);
    expect(surplusDaemons(factsOf("aaabbb"))).toEqual([]);
  });

  it("are not removed while one of them is offline, because they would be added again", () => {
    expect(surplusDaemons(factsOf("aaabbb", "n5"))).toEqual([]);
  });
});

it("a wider default never narrows a pool that is wider still", () => {
  const pools = ["osd", "rack"].map((name) => ({ name, rule: `microceph_auto_${name}`, size: 3 }));
  const osds = ["a", "b", "c"].map((host) => ({ host, rack: host }));
  const facts = {
    defaultRule: "microceph_auto_osd",
    spec: { level: "auto", downgrade: false },
    pools,
    osds,
    stableMs: 1,
  } as const;
  expect(planFailureDomain(facts, { settleMs: 0 }).next).toMatchObject({ to: "host", pools: ["osd"] });
});

it("the leader keeps the empty bucket that `disk add` has prepared", () => {
  for (const [parent, zone] of [
    ["az.a", "a"],
    ["awaiting-zone", null],
    ["awaiting-zone", "a"],
  ] as const) {
    const buckets = [{ name: "n4", type: "host", parent, items: 0 }];
    const facts = { buckets, zones: new Map([["n4", zone]]), formerHosts: new Set<string>(), stableMs: 1 };
    expect(planTopology(facts, 0).next).toBeNull();
  }
});
