import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { waitingMs } from "#api/route.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { serviceDependents } from "#features/lifecycle/members/bound-services.ts";
import { feature } from "#features/lifecycle/members/feature.ts";
import { planRemoval, removeMemberJob } from "#features/lifecycle/members/member-removal.ts";
import { routes } from "#features/lifecycle/members/routes.ts";
import { giveWayToLost } from "#features/storage/disks/removing/removal-check.ts";
import type { Call } from "#node/call.ts";
import type { Daemon } from "#node/daemon.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { placementOf, settled, snapshotOf } from "#test/support/placement.ts";
import { cephOf } from "#test/support/placement-ceph.ts";
import { registeredKinds } from "../../../control/registered.ts";

const peers = ["n1", "n2", "n3"];
const { signal } = new AbortController();
let sizes: number[];
let storedGib: number;
let answers: boolean;
let decides: boolean;
/** Disk sizes in GiB. */
let hosts: Record<string, number[]>;
let down: number[];
let isReported: boolean;
let settings: Record<string, string>;
let daemon: Daemon;
let stateOfN3: "alive" | "suspect" | "failed" | "left";

let level: "host" | "rack";
let snapshot: PlacementSnapshot;
/** n3, which the tests remove, has osd.1. */
const oneDiskEach = { n3: [10], n2: [10], n1: [10] };
const fourDisks = { ...oneDiskEach, n1: [10, 10] };

const ceph = cephOf(
  () => snapshot,
  () => `microceph_auto_${level}`,
);
const placement = placementOf(async () => {
  if (!answers) throw new MicrocephError("DEADLINE_EXCEEDED", "no monitor answers");
  const created = await snapshotOf({
    hosts,
    racks: level === "rack" ? { n1: "az.a", n2: "az.b", n3: "az.c" } : {},
    pools: sizes.map((size) => ({ name: "data", size, storedGib, rule: `microceph_auto_${level}` })),
  });
  snapshot = await settled(created, [{ kind: "stop-osds", osds: down }]);
  return isReported
    ? snapshot
    : { ...snapshot, osds: snapshot.osds.map((osd) => ({ ...osd, sizeBytes: 0 })) };
});

beforeEach(() => {
  [sizes, storedGib, answers, settings, hosts, decides] = [[2], 1, true, {}, oneDiskEach, true];
  [level, down, isReported, stateOfN3] = ["host", [], true, "alive"];
  const nodes = Object.fromEntries(
    peers.map((name, index) => [
      name,
      {
        name,
        updatedAt: "",
        services: ["osd"],
        osds: [{ osd: 3 - index, uuid: `uuid-${3 - index}`, path: "" }],
      },
    ]),
  );
  const cluster = partialMember({
    self: "n1",
    journal: {
      members: () => new Map(peers.map((name) => [name, { handle: name, name }])),
      entries: () => [],
    },
    document: {
      view: () => ({
        nodes,
        labels: {},
        settings,
        removals: {},
        services: {},
        admission: { mode: "approve" },
      }),
      setSetting: (key, value) => {
        if (value === null) delete settings[key];
        else settings[key] = value;
      },
    },
    presence: {
      view: () => new Map(peers.map((name) => [name, { state: "alive" }])),
      stateOf: (peer) => (peer === "n3" ? stateOfN3 : "alive"),
    },
    voters: () => ["n1"],
    addressesOf: () => [],
    cephView: { osds: null },
    quorum: { report: () => ({ ok: decides }) },
    deps: { now: Date.now, cephNode: { kinds: registeredKinds, commands: ceph, placement } },
  });
  const dependentsOf = (member: NamedMember) => serviceDependents(cluster, member);
  daemon = { cluster, dependentsOf } as unknown as Daemon;
});

const plan = (change: object = {}) =>
  planRemoval(
    daemon,
    {
      node: "n3",
      dead: false,
      force: false,
      confirmDowngrade: false,
      prohibitScaledown: false,
      revoke: false,
      ...change,
    },
    signal,
  );

describe("the plan of a removal", () => {
  it("needs a confirmation if the monitors would no longer survive the loss of a host", async () => {
    const losses = [expect.stringContaining("Ceph's monitors lose their quorum")];
    expect(await plan()).toMatchObject({ outlook: { losses }, refused: { code: "DOWNGRADE_UNCONFIRMED" } });
    expect(await plan({ confirmDowngrade: true })).toMatchObject({ name: "n3", osds: [1], refused: null });
  });

  it("promises no tolerance that depends on an offline member", async () => {
    peers.push("n4");
    onTestFinished(() => void peers.pop());
    expect((await plan({ node: "n4" })).left).toMatch(/survive the loss of one node$/);
    stateOfN3 = "failed";
    expect((await plan({ node: "n4" })).left).toMatch(/only once n3 is online again or replaced$/);
  });

  it("names the next command in the message, which is all that MicroCloud shows", async () => {
    const request = { node: "n3", dead: false, force: true, revoke: false };
    await expect(
      feature.handlers.removeMember(request as never, { daemon, signal } as unknown as Call),
    ).rejects.toMatchObject({
      code: "DOWNGRADE_UNCONFIRMED",
      message: expect.stringMatching(/lose their quorum.*`microceph cluster remove n3 --dry-run`/),
    });
  });

  it("does not let a loss hold back a revocation", async () => {
    expect(await plan({ revoke: true, disconnect_clients: true })).toMatchObject({ refused: null });
  });

  it.each(["failed", "left"] as const)("takes a member whose presence is %s as dead", async (state) => {
    stateOfN3 = state;
    for (const flag of ["dead", "force"]) expect(await plan({ [flag]: true })).toMatchObject({ dead: true });
  });

  it.each(["alive", "suspect"] as const)("refuses --dead for a member that is %s", async (state) => {
    stateOfN3 = state;
    await expect(plan({ dead: true })).rejects.toMatchObject({ code: "MEMBER_ALIVE" });
  });

  it("does not suggest another member for a name that is unknown", async () => {
    await expect(plan({ node: "n4" })).rejects.toThrow(/^cluster member not found: no node matches "n4"$/);
  });

  it.each<[string, () => void, string]>([
    ["too few OSDs", () => (sizes = [3]), "OSD_NEEDED"],
    ["too little room", () => (storedGib = 9), "OSD_NEEDED"],
  ])("tells what the removal would be refused for: %s", async (_what, arrange, code) => {
    arrange();
    expect((await plan()).refused?.code).toBe(code);
  });

  it("asks for the confirmation that the removal asks for, and changes nothing by itself", async () => {
    // Three OSDs are left, on two hosts.
    hosts = fourDisks;
    sizes = [3];
    expect((await plan()).refused?.code).toBe("DOWNGRADE_UNCONFIRMED");
    expect((await plan({ confirmDowngrade: true })).refused).toBeNull();
    expect(settings).toEqual({});
  });

  it("leads from racks to hosts first, whatever is confirmed", async () => {
    level = "rack";
    hosts = fourDisks;
    sizes = [3];
    const { refused } = await plan({ confirmDowngrade: true });
    expect([refused?.code, refused?.message]).toEqual([
      "DOWNGRADE_UNCONFIRMED",
      expect.stringContaining("failure-domain set host --force"),
    ]);
    expect((await plan({ prohibitScaledown: true })).refused).toBeNull();
  });

  it("says first that nothing can be decided, where that is so", async () => {
    expect((await plan()).steps[0]).not.toContain("voters");
    decides = false;
    expect((await plan()).steps[0]).toContain("wait until a majority of the voters is back");
  });

  it("says so where Ceph cannot be asked", async () => {
    answers = false;
    const { steps, refused } = await plan();
    expect([steps[0], refused]).toEqual([expect.stringContaining("as soon as Ceph responds"), undefined]);
  });
});

describe("a confirmed downgrade for a dead member, whose OSD Ceph shows as empty", () => {
  const giveWay = () =>
    giveWayToLost(
      daemon.cluster as MemberContext,
      { osds: [1], name: "n3", how: "" },
      { confirmDowngrade: true, prohibitScaledown: false },
      { deadlineMs: 0 },
    );
  const skipped = (why: string) => ({ mode: "fewer-copies", warning: expect.stringContaining(why) });
  beforeEach(() => {
    [hosts, sizes, down] = [fourDisks, [3], [1]];
  });

  it("is made where the third copy fits", async () => {
    storedGib = 8;
    expect(await giveWay()).toEqual({ mode: "drain" });
    expect(settings["crush.failure-domain"]).toContain("uuid-1");
  });

  it.each<[string, () => void]>([
    ["would be 90 % full", () => (storedGib = 9)],
    ["need at least 3 OSDs", () => (hosts = oneDiskEach)],
    ["no monitor answers", () => (answers = false)],
  ])("is skipped with a warning: %s", async (why, arrange) => {
    arrange();
    expect([await giveWay(), settings]).toEqual([skipped(why), {}]);
  });

  it("is not made while the room is unknown", async () => {
    isReported = false;
    expect(await giveWay()).toEqual(skipped("to report how full each OSD is"));
  });
});

it.each([
  [1, 0, "the last S3 gateway is removed with the member"],
  [2, 0, "remove the member's S3 gateway without a replacement"],
  [1, 2, "move the member's S3 gateway to another member"],
])("with %i gateways by name and a count of %i, the plan says: %s", async (named, count, step) => {
  const ids = ["a", "b", "c"].map((letter) => `12D3KooW${letter.repeat(44)}`);
  const { journal, document } = daemon.cluster as MemberContext;
  const view = { ...document.view(), services: { rgw: { port: 80, targets: ids.slice(-named), count } } };
  const members = new Map(ids.map((id, at) => [id, { handle: peers[at], name: peers[at] }]));
  Object.assign(document, { view: () => view });
  Object.assign(journal, { members: () => members });
  expect((await plan({ force: true })).steps.join()).toContain(step);
  expect((await plan({ force: true, node: "n1" })).steps.join()).not.toContain("gateway");
  const advice = step.startsWith("the last") ? "enable rgw --target NODE" : "need another member's address";
  expect((await plan({ force: true })).dependents).toEqual([expect.stringContaining(advice)]);
  expect((await plan({ force: true, node: "n1" })).dependents).toBeUndefined();
});

/** The steps that the removal of n3 reports before and after one member has failed. */
async function stepsOfRemoval(services: readonly string[], fails: "n2" | "n3"): Promise<string[]> {
  const peer = `12D3KooW${"A".repeat(44)}`;
  const steps: string[] = [];
  const end = new Error("seen enough");
  let presence = "alive";
  const cluster = {
    self: "n1",
    voters: () => ["n2"],
    quorum: { report: () => ({ ok: true }) },
    journal: {
      tombstones: () => new Map(),
      members: () => new Map([["n2", { name: "n2" }]]),
      entries: () => [],
    },
    document: {
      view: () => ({
        labels: { [peer]: { leaving: "moving" } },
        removals: {},
        settings: {},
        nodes: { [peer]: { services, osds: [{ osd: 2, path: "/dev/sdb" }] } },
      }),
    },
    presence: { stateOf: (id: string) => ((id === peer ? "n3" : id) === fails ? presence : "alive") },
    deps: { steadyNow: () => 0 },
  };
  const next = async (): Promise<void> => {
    if (presence === "failed") throw end;
    presence = "failed";
  };
  const running = {
    cluster,
    settled: async () => undefined,
    events: { next },
    membership: { lifecycle: { state: "member" } },
  } as unknown as Daemon;
  const memory = { peer, name: "n3", leaving: "moving", wished: true };
  const report = (_progress: number, step: string): void => void steps.push(step);
  const asked = { node: "n3", dead: false, force: false };
  const removal = removeMemberJob.run(running, asked, {
    id: "job",
    signal,
    memory,
    remember: () => undefined,
    report,
  });
  await expect(removal).rejects.toBe(end);
  return steps;
}

it("a removal names the offline voter that delays it", async () => {
  expect(await stepsOfRemoval(["mon"], "n2")).toEqual([
    "moving its monitor",
    expect.stringMatching(/^moving its monitor; .* offline or does not vote: n2$/),
  ]);
});

it("a removal whose member dies meanwhile says so, and what helps", async () => {
  expect(await stepsOfRemoval([], "n3")).toEqual([
    "moving the data of osd.2 to other disks",
    expect.stringMatching(
      /^n3 is unreachable; .*`microceph cluster take-back n3`.*`microceph cluster remove n3 --dead`$/,
    ),
  ]);
});

it("gives a removal as much time as its plan, whose checks it repeats", () => {
  expect(waitingMs(routes.removeMember, undefined)).toBe(waitingMs(routes.planRemoval, undefined));
});
