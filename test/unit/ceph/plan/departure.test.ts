import { describe, expect, it } from "vitest";
import { type DepartureFacts, planDepartures } from "#ceph/plan/departure.ts";
import type { QuorumMember } from "#ceph/plan/quorum.ts";
import { handle, type PeerId } from "#ids/ids.ts";

const absence = { lost: false, steady: true };

function member(name: string, change: Partial<QuorumMember> = {}): QuorumMember {
  const peer = `peer-${name}` as PeerId;
  return {
    peer,
    handle: handle(name),
    zone: null,
    alive: true,
    admitted: 1,
    leaving: null,
    rolePreference: null,
    ...absence,
    ...change,
  };
}

function facts(leaver: Partial<QuorumMember>, change: Partial<DepartureFacts> = {}): DepartureFacts {
  const members = [member("n1"), member("n2"), member("n3", leaver)];
  return { members, etcd: [], monitors: [], osds: new Map(), ...change };
}

describe("members that leave", () => {
  it("are forgotten once they carry nothing", () => {
    const { ready, reasons } = planDepartures(facts({ leaving: "moving" }));
    expect([ready.map(({ handle }) => handle), reasons]).toEqual([["n3"], new Map()]);
  });

  it("are forgotten when they are dead, and nobody waits for them", () => {
    expect(planDepartures(facts({ leaving: "dead", alive: false })).ready).toHaveLength(1);
  });

  it.each<[RegExp, Partial<QuorumMember>, Partial<DepartureFacts>]>([
    [/is still a voter/, { leaving: "moving" }, { etcd: ["n3"] }],
    [/still has a monitor/, { leaving: "moving" }, { monitors: ["n1", "n3"] }],
    [/monitors do not answer/, { leaving: "moving" }, { monitors: null }],
    [/still has osd.2, osd.5/, { leaving: "moving" }, { osds: new Map([["n3", [2, 5]]]) }],
    [/still releasing its disks/, { leaving: "moving" }, { cleaning: ["peer-n3" as PeerId] }],
    [/is online, so it cannot be removed/, { leaving: "dead", alive: true }, {}],
  ])("wait: %s", (why, leaver, change) => {
    const { ready, reasons } = planDepartures(facts(leaver, change));
    expect(ready).toEqual([]);
    expect(reasons.get("peer-n3" as PeerId)).toMatch(why);
  });

  it("never leave nobody behind", () => {
    const members = [member("n1", { leaving: "moving" }), member("n2", { alive: false })];
    const { ready, reasons } = planDepartures(facts({}, { members }));
    expect([ready, reasons]).toEqual([
      [],
      new Map([["peer-n1", "n1 cannot be removed because none of the remaining members is online"]]),
    ]);
  });
});
