import { beforeEach, describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { type MonitorReport, type MonitorStore, obstacleToContinuing } from "#ceph/plan/quorum-survivor.ts";
import { kinds, laneOf, lanes } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import type { PlannedMember } from "#control/engine/planner-deps.ts";
import { monitorSurvivorPlanner } from "#features/lifecycle/recovery/monitor-survivor.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";

const names = ["n1", "n2", "n3"];
const peers = new Map(names.map((name, n) => [name, peerId(`12D3KooW${"abc".charAt(n).repeat(44)}`)]));
const peerOf = (name: string): PeerId => peers.get(name) as PeerId;
const pair: MonitorReport = { epoch: 2, monitors: ["n1", "n2"], inQuorum: false };

let now: number;
let entries: Entry[];
let states: Record<string, Partial<PlannedMember>>;
let reports: Record<string, MonitorReport | null>;
let explained: readonly string[];
let planner: Planner;

beforeEach(() => {
  [now, entries, explained] = [0, [], []];
  states = { n2: { alive: false } };
  reports = { n1: pair, n3: null };
  planner = monitorSurvivorPlanner({
    ceph: () => ({}) as CephCommands,
    entries: () => entries,
    members: () =>
      names.map(
        (name) =>
          ({
            peer: peerOf(name),
            handle: name,
            alive: true,
            leaving: null,
            ...states[name],
          }) as PlannedMember,
      ),
    voters: async () => [...peers.values()],
    later: () => undefined,
    explain: (_, reasons) => {
      explained = reasons;
    },
    now: () => now,
    isCephSilent: () => true,
    report: async (peer) => {
      const report = reports[names.find((name) => peerOf(name) === peer) ?? ""];
      if (report === undefined) throw new Error("no such method");
      return report;
    },
  });
});

const plan = (): Promise<readonly Proposal[]> => planner(new AbortController().signal, 1);
async function planLater(): Promise<readonly Proposal[]> {
  await plan();
  now += 30_000;
  return plan();
}
const removal = (state: string, lost: string, survivor: string, reason = ""): Entry =>
  ({
    kind: kinds.monitorOut,
    state,
    agent: peerOf(survivor),
    body: { peer: peerOf(lost), handle: lost, monmapEpoch: 2, withoutQuorum: { declaredDead: false } },
    result: null,
    reason,
  }) as unknown as Entry;

describe("one of two monitors", () => {
  it("is removed by the other after 30 s, in a lane that no waiting change of the monitors blocks", async () => {
    expect(await plan()).toEqual([]);
    now += 29_999;
    expect(await plan()).toEqual([]);
    now += 1;
    const [proposal] = await plan();
    expect(proposal).toMatchObject({ agent: peerOf("n1"), body: { handle: "n2", monmapEpoch: 2 } });
    expect([proposal?.lane, laneOf(proposal as Proposal)]).toEqual([lanes.rebuild, lanes.rebuild]);
  });

  it("is removed when its host reports that it does not run", async () => {
    [states, reports.n2] = [{}, null];
    expect(await planLater()).toHaveLength(1);
  });

  it("is removed at once when its host was declared dead, also after a refusal", async () => {
    await planLater();
    entries.push(removal("abandoned", "n2", "n1", "n2 might have committed a change"));
    expect([await plan(), explained.at(-1)]).toEqual([[], "n2 might have committed a change"]);
    states.n2 = { alive: false, leaving: "dead" };
    expect(await plan()).toMatchObject([{ body: { withoutQuorum: { declaredDead: true } } }]);
  });

  it.each<[string, () => void]>([
    ["its host is in maintenance", () => Object.assign(states, { n2: { alive: false, maintained: true } })],
    [
      "both monitors run and only miss each other",
      () => Object.assign(reports, { n2: pair }) && delete states.n2,
    ],
    ["its host does not answer the request", () => delete states.n2],
    ["only its microcephd is down", () => Object.assign(reports, { n1: { ...pair, inQuorum: true } })],
    ["the map has three monitors", () => Object.assign(reports, { n1: { ...pair, monitors: names } })],
    [
      "another monitor has a newer map",
      () => Object.assign(reports, { n3: { ...pair, epoch: 3, monitors: names } }),
    ],
    [
      "it is no member's monitor",
      () => Object.assign(reports, { n1: { ...pair, monitors: ["n1", "other"] } }),
    ],
    ["it has continued alone itself", () => entries.push(removal("done", "n1", "n2"))],
    ["it may be continuing alone itself", () => entries.push(removal("open", "n1", "n2"))],
  ])("stays in the map when %s", async (_, arrange) => {
    arrange();
    expect(await planLater()).toEqual([]);
  });
});

describe("the store of the surviving monitor", () => {
  const leader: MonitorStore = {
    epoch: 2,
    monitors: ["n1", "n2"],
    electsByRank: true,
    hasOpenProposal: true,
    isSynchronizing: false,
  };
  const peon = { ...leader, monitors: ["n2", "n1"] };

  it.each<[string, MonitorStore, boolean, RegExp | null]>([
    ["the leader", leader, false, null],
    ["a peon without an open proposal", { ...peon, hasOpenProposal: false }, false, null],
    ["a peon with an open proposal", peon, false, /might have committed.*cluster remove n2 --dead/],
    ["rank 0 if either may lead", { ...leader, electsByRank: false }, false, /might have committed/],
    ["a peon whose leader was declared dead", peon, true, null],
    ["a monitor that was synchronizing", { ...leader, isSynchronizing: true }, true, /has not copied/],
    [
      "a monitor that has only heard of the map",
      { ...leader, epoch: 1, monitors: ["n2"] },
      true,
      /has not copied/,
    ],
  ])("is judged for %s", (_, store, declaredDead, obstacle) => {
    const found = obstacleToContinuing(store, { survivor: "n1", lost: "n2", epoch: 2, declaredDead });
    expect(found).toEqual(obstacle && expect.stringMatching(obstacle));
  });
});
