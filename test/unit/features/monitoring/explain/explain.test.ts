import { beforeEach, describe, expect, it } from "vitest";
import type { CephHealth } from "#api/contract/health.ts";
import type { CrushRule, Pool } from "#ceph/command/commands.ts";
import { kinds } from "#control/decisions.ts";
import { shownReason } from "#features/monitoring/explain/decisions-about.ts";
import { decisionsOf, explain, reasonsOfPool } from "#features/monitoring/explain/explain.ts";
import { planOf } from "#features/monitoring/explain/plan.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Entry, EntryState } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const [n1, n2] = ["a", "b"].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`)) as [PeerId, PeerId];
const uuid = "11111111-2222-3333-4444-555555555555";
const { signal } = new AbortController();

let entries: Entry[];
let planned: Map<string, readonly string[]>;
let asked: string[];
let health: Partial<CephHealth> | null;

function decided(kind: string, body: object, reason: string, state: EntryState = "done"): void {
  const revision = entries.length + 1;
  const openedAt = `2026-12-23T08:${10 + revision}:00.000Z`;
  const number = { generation: 1, revision };
  entries.push({
    id: `${revision}-${kind}`,
    kind,
    body,
    reason,
    state,
    number,
    openedNumber: number,
    openedAt,
    agent: null,
    handed: false,
    result: null,
    closedAt: state === "open" ? null : openedAt,
  } as unknown as Entry);
}

const runtime = partialMember({
  self: n1,
  handle: "n1",
  journal: {
    members: () => new Map([n1, n2].map((peer, at) => [peer, { handle: `n${at + 1}`, name: `n${at + 1}` }])),
    entries: () => entries,
    openEntries: () => entries.filter(({ state }) => state === "open"),
  },
  document: {
    view: () => ({
      services: {},
      labels: { [n2]: { name: "attic" } },
      nodes: {
        [n2]: { name: "n2", osds: [{ osd: 3, uuid, path: "/dev/vdb", state: "running" }], updatedAt: "" },
      },
      removals: {},
    }),
  },
  presence: { stateOf: () => "alive" },
  cephView: {
    osds: new Map([[3, { up: true, in: true }]]),
    get health() {
      return health;
    },
  },
  voter: { reasons: () => planned, troubles: () => new Map([["1-ceph.daemon", "port 80 is in use"]]) },
  forward: async (peer: PeerId, { path }: { path: string }) => {
    asked.push(`${peer === n2 ? "n2" : "?"} ${path}`);
    return { status: 200, body: { type: "sync", metadata: { subject: "rgw", reasons: ["as n2 says"] } } };
  },
  deps: { cephNode: { kinds: registeredKinds, commands: null } },
});

const why = async (subject: string, holder: PeerId | null = n1) =>
  (await explain(runtime, holder, subject, signal)).reasons;

beforeEach(() => {
  entries = [];
  planned = new Map([["rgw", ["2 are configured in all: n1, n2"]]]);
  asked = [];
  health = null;
});

describe("why something is as it is", () => {
  it("a member: whether it answers, the last decision about each of its parts, and its OSDs", async () => {
    decided(
      kinds.voter,
      { peer: n2, handle: "n2" },
      "n2 is a voter: a cluster of 3 members needs 3 voters and has 1",
    );
    decided(kinds.monitor, { handle: "n1" }, "of another");
    decided(kinds.daemon, { type: "mds", handle: "n2" }, "mds.n2 runs");
    decided(kinds.daemon, { type: "rgw", handle: "n2" }, "withdrawn", "abandoned");
    decided(kinds.daemonOut, { type: "mds", handle: "n2" }, "mds.n2 is taken off");
    const reasons = [
      "attic answers",
      "its name in Ceph is n2, which was assigned at admission and does not change",
      "2026-12-23 08:11 UTC: n2 is a voter: a cluster of 3 members needs 3 voters and has 1",
      "2026-12-23 08:15 UTC: mds.n2 is taken off",
      "osd.3 on /dev/vdb: running",
    ];
    for (const name of ["attic", "n2", "ATTIC", n2]) expect(await why(name)).toEqual(reasons);
  });

  it.each([
    [{ monitors: { total: 3, inQuorum: 3 } }, []],
    [{ monitors: { total: 3, inQuorum: 2 } }, ["2 of 3 monitors are in quorum now"]],
    [
      { monitors: { total: 3, inQuorum: 0 }, answers: false },
      ["the monitors do not respond to n1: an election is in progress, or too few are running"],
    ],
  ] as const)("the monitors: beside their plan, those that are missed (%j)", async (said, more) => {
    planned.set("seats", ["the cluster has the 3 voters and 3 monitors that it needs"]);
    health = said;
    expect(await why("mon")).toEqual(["the cluster has the 3 voters and 3 monitors that it needs", ...more]);
  });

  it("an OSD: where it is, and what was decided of it; one that is gone, too", async () => {
    decided(kinds.osdDrain, { osd: 3, uuid }, "osd.3 is to go", "open");
    decided(kinds.osdPurge, { osd: 7, uuid }, "osd.7 was removed");
    expect(await why("osd.3")).toEqual([
      "osd.3 is on attic, on /dev/vdb: running",
      "since 2026-12-23 08:11 UTC, not done yet: osd.3 is to go",
    ]);
    expect(await why("osd.7")).toEqual(["no member has osd.7", "2026-12-23 08:12 UTC: osd.7 was removed"]);
    await expect(why("osd.9")).rejects.toMatchObject({ code: "NOT_FOUND" });
  });

  it("a daemon: all that was decided about it", async () => {
    decided(kinds.monitor, { handle: "n2" }, "monitor n2 is in quorum");
    decided(kinds.monitorOut, { peer: n2, handle: "n2" }, "removed the monitor n2 from the map");
    expect(await why("mon.attic")).toEqual([
      "2026-12-23 08:11 UTC: monitor n2 is in quorum",
      "2026-12-23 08:12 UTC: removed the monitor n2 from the map",
    ]);
    expect(await why("mds.n2")).toEqual(["no mds was ever placed on attic"]);
  });

  it("what is planned: as the holder of the lease says, whoever is asked", async () => {
    expect(await why("rgw")).toEqual(["2 are configured in all: n1, n2"]);
    expect(await why("rgw", n2)).toEqual(["as n2 says"]);
    expect(asked).toEqual(["n2 /1.0/mesh/explain/rgw"]);
    await expect(why("rgw", null)).rejects.toMatchObject({ code: "NO_QUORUM" });
    await expect(why("nothing")).rejects.toThrow(
      /there is nothing named nothing: .*an item of the cluster's plan \(rgw\)/,
    );
  });

  it("the monitors: under the subject that older holders know, too", async () => {
    planned.set("seats", ["waiting for n2"]);
    expect(await why("mon")).toEqual(["waiting for n2"]);
    await why("mon", n2);
    expect(asked).toEqual(["n2 /1.0/mesh/explain/seats"]);
  });

  it("managers: the last decision about each", async () => {
    decided(kinds.daemon, { type: "mgr", handle: "n1" }, "mgr.n1 runs");
    decided(kinds.daemon, { type: "mgr", handle: "n2" }, "mgr.n2 runs");
    decided(kinds.daemonOut, { type: "mgr", handle: "n2" }, "mgr.n2 is removed");
    expect(await why("mgr")).toEqual([
      "2026-12-23 08:11 UTC: mgr.n1 runs",
      "2026-12-23 08:13 UTC: mgr.n2 is removed",
    ]);
  });

  it.each([
    ["atic", "attic"],
    ["osd3", "osd.3"],
    ["3", "osd.3"],
  ])("%s: the name that was probably meant", async (typed, meant) => {
    await expect(why(typed)).rejects.toThrow(`did you mean ${meant}?`);
  });

  it("a pool and its rule", () => {
    const pool = { name: "data", size: 3, minSize: 2, crushRule: 4, erasure: false } as Pool;
    const rule: CrushRule = { id: 4, name: "by-host", failureDomain: "host" };
    expect(reasonsOfPool("data", [pool], [rule])).toEqual([
      "data keeps 3 copies and accepts writes while at least 2 are available",
      "the CRUSH rule by-host places each copy on a different host",
    ]);
    expect(reasonsOfPool("by-host", [pool], [rule])?.at(-1)).toBe("used by data");
    expect(reasonsOfPool("other", [pool], [rule])).toBeNull();
  });
});

it("the history is of one thing, or of all", () => {
  decided(kinds.monitor, { handle: "n2" }, "monitor n2 is in quorum");
  decided(kinds.daemon, { type: "mgr", handle: "n2" }, "mgr.n2 runs");
  decided(kinds.osdDrain, { osd: 3, uuid }, "osd.3 is to go");
  const of = (subject?: string) => decisionsOf(runtime, subject).map(({ reason }) => reason.split(" ")[0]);
  expect(of()).toHaveLength(3);
  expect(of("attic")).toEqual(["monitor", "mgr.n2"]);
  expect(of("mgr.n2")).toEqual(["mgr.n2"]);
  expect(of("osd.3")).toEqual(["osd.3"]);
  expect(of("mgr")).toEqual(["mgr.n2"]);
  expect(() => of("n9")).toThrow(/n9/);
  expect(() => of("mom.n1")).toThrow("did you mean mon.n1?");
});

it("the plan has what is being done, with its trouble, and what is planned", async () => {
  decided(kinds.daemon, { type: "rgw", handle: "n2" }, "rgw is to run on n2", "open");
  expect(await planOf(runtime, n1, signal)).toEqual({
    holder: "n1",
    open: [
      {
        id: "1-ceph.daemon",
        kind: "ceph.daemon",
        reason: "rgw is to run on n2",
        node: null,
        openedAt: "2026-12-23T08:11:00.000Z",
        trouble: "port 80 is in use",
      },
    ],
    planned: [{ subject: "rgw", reasons: ["2 are configured in all: n1, n2"] }],
  });
  expect((await planOf(runtime, null, signal)).holder).toBeNull();
});

it("the history names the daemon of a refused deployment", () => {
  decided(kinds.daemon, { type: "rgw", handle: "n2" }, "port 80 is in use", "abandoned");
  decided(kinds.daemon, { type: "rgw", handle: "n1" }, "rgw.n1 runs");
  expect(entries.map(shownReason)).toEqual(["rgw.n2: port 80 is in use", "rgw.n1 runs"]);
});
