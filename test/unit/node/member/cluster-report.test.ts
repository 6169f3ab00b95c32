import { describe, expect, it } from "vitest";
import { diskList, diskListText } from "#features/storage/disks/disk-lists.ts";
import type { PeerId } from "#ids/ids.ts";
import {
  configuredDisks,
  inventories,
  leaseStatus,
  memberStatuses,
  osdsOf,
  presenceOf,
} from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { inventoryDisk } from "../../api/stub-operations.ts";

const [former, anew, third] = ["former", "anew", "third"] as [PeerId, PeerId, PeerId];

const empty = inventoryDisk({ path: "/dev/vdb" });

/** Two nodes of one name that both call osd.4 their own, and a third one. */
function runtime(
  alive: readonly PeerId[],
  spoke: { former: string; anew: string },
  members: readonly PeerId[] = [former, anew, third],
): MemberContext {
  const osd = (id: number) => ({ osd: id, path: `/dev/sd${id}`, uuid: `uuid-${id}` });
  const nodes = {
    [former]: { name: "n3", updatedAt: spoke.former, osds: [osd(4), osd(5)], disks: [empty] },
    [anew]: { name: "n3", updatedAt: spoke.anew, osds: [osd(4)] },
    [third]: { name: "n1", updatedAt: "2026-11-25T10:00:00.000Z", osds: [osd(0)], disks: [empty] },
  };
  return partialMember({
    self: third,
    cephView: { osds: null },
    journal: { members: () => new Map(members.map((peer) => [peer, {}])) },
    document: { view: () => ({ removals: {}, nodes, labels: {} }) },
    presence: { stateOf: (peer: PeerId) => (alive.includes(peer) ? "alive" : "failed") },
  });
}

const early = "2026-11-25T09:00:00.000Z";
const late = "2026-11-25T11:00:00.000Z";
const numbers = (cluster: MemberContext, peer: PeerId): number[] =>
  osdsOf(cluster, peer).map(({ osd }) => osd);

describe("an OSD that two members call their own", () => {
  it("is that of the one which is alive, whoever spoke last", () => {
    const cluster = runtime([anew], { former: late, anew: early });
    expect(configuredDisks(cluster).map(({ osd, location }) => [osd, location])).toEqual([
      [0, "n1"],
      [4, "n3"],
      [5, "n3"],
    ]);
    expect([numbers(cluster, former), numbers(cluster, anew)]).toEqual([[5], [4]]);
    const still = runtime([former], { former: early, anew: late });
    expect([numbers(still, former), numbers(still, anew)]).toEqual([[4, 5], []]);
  });

  it("is that of the one which spoke last, where both or none are alive", () => {
    for (const alive of [[], [former, anew]]) {
      const cluster = runtime(alive, { former: late, anew: early });
      expect([numbers(cluster, former), numbers(cluster, anew)]).toEqual([[4, 5], []]);
    }
  });
});

describe("the facts of an identity that the journal does not list", () => {
  const spoke = { former: late, anew: early };

  it.each([[[anew]], [[]]])("add no disk, and take no OSD from a member (online: %j)", (alive) => {
    const cluster = runtime(alive, spoke, [anew, third]);
    expect(diskList([], inventories(cluster), false).UnavailableDisks).toEqual([]);
    expect(configuredDisks(cluster).map(({ osd }) => osd)).toEqual([0, 4]);
    expect(numbers(cluster, anew)).toEqual([4]);
  });

  it("count while that peer is online, because the journal may be behind", () => {
    expect(numbers(runtime([former], spoke, []), former)).toEqual([4, 5]);
  });
});

it("lists the disks without SMART data as being of unknown health", () => {
  const devices = [{ name: "sdb", hasSmart: false }, { name: "sdc", hasSmart: true }, { name: "loop0" }];
  const otherDisks = [{ name: "sda", hasSmart: false }];
  const nodes = {
    [third]: { name: "n1", osds: [{ devices }, { devices }], otherDisks },
    [anew]: { name: "n3", osds: [] },
  };
  const cluster = partialMember({
    self: third,
    document: { view: () => ({ nodes, labels: {} }) },
    presence: { stateOf: () => "alive" },
  });
  const list = diskList([], inventories(cluster), false);
  expect(list.DisksOfUnknownHealth).toEqual(["sda", "sdb"].map((Name) => ({ Location: "n1", Name })));
  expect(diskListText(list)).toMatch(/unknown health.*n1 +\| sda .*n1 +\| sdb /s);
});

it.each([
  ["alive", true],
  ["failed", false],
] as const)("lists a partition of a member that is %s apart from the disks", (state, Available) => {
  const partition = inventoryDisk({ path: "/dev/sda3", type: "partition" });
  const nodes = {
    [third]: { name: "n1", osds: [] },
    [anew]: { name: "n3", osds: [], partitions: [partition, "invalid"] },
  };
  const cluster = partialMember({
    self: third,
    document: { view: () => ({ nodes, labels: {} }) },
    journal: { members: () => new Map([[anew, {}]]) },
    presence: { stateOf: () => state },
  });
  const list = diskList([], inventories(cluster), false);
  expect(list).toMatchObject({ AvailableDisks: [], RemoteDisks: [], UnavailableDisks: [] });
  expect(list.Partitions).toMatchObject([{ Location: "n3", Path: "/dev/sda3", Available }]);
  expect(diskListText(list)).toMatch(Available ? /Available partitions.*sda3/s : /not available.*sda3/s);
});

it("disks of a member that is away are not offered", () => {
  const offered = inventories(runtime([], { former: early, anew: late })).flatMap(({ location, disks }) =>
    disks.map(({ available, reasons }) => [location, available, ...reasons]),
  );
  expect(offered).toEqual([
    ["n1", true],
    ["n3", false, "n3 does not answer"],
  ]);
});

it("a member of which nothing is known yet is suspect: it may answer who asks it", () => {
  const seen = new Map([[former, "failed"]]);
  const presence = { stateOf: (peer: PeerId) => seen.get(peer) };
  const cluster = partialMember({ self: third, presence });
  expect([third, former, anew].map((peer) => presenceOf(cluster, peer))).toEqual([
    "alive",
    "failed",
    "suspect",
  ]);
});

const head = { revision: 7, at: early };
it.each([
  ["a majority", true, [third], head, "ok"],
  ["no majority", false, [third], head, "lost"],
  ["voters that are not known yet", false, [], head, "none"],
  ["a founder that has no etcd yet", false, [third], null, "none"],
])("the quorum, with %s", (_what, ok, voters, last, quorum) => {
  const lease = leaseStatus(
    partialMember({
      quorum: { report: () => ({ holder: third, epoch: 2, ok }), lostSince: Date.parse(late) },
      journal: { last: () => last },
      voters: () => voters,
    }),
  );
  expect([lease.quorum, lease.lostSince]).toEqual([quorum, quorum === "lost" ? late : undefined]);
});

it("lists members by handle, with the time of day at which each was last seen", () => {
  const members = new Map([former, anew, third].map((peer, n) => [peer, { handle: `n${3 - n}` }]));
  const states = new Map([[former, { state: "failed", lastSeen: 4_000 }]]);
  const listed = memberStatuses(
    partialMember({
      self: third,
      journal: { members: () => members, entries: () => [] },
      document: { view: () => ({ nodes: {}, labels: {}, settings: {} }) },
      presence: { view: () => states, stateOf: (peer: PeerId) => states.get(peer)?.state },
      deps: { now: () => Date.parse(late), steadyNow: () => 5_000 },
      voters: () => [third],
      slowDisks: { of: () => null },
      fullDisks: new Set<string>(),
    }),
  );
  expect(listed.map(({ handle, presence, lastSeen }) => [handle, presence, lastSeen])).toEqual([
    ["n1", "alive", late],
    ["n2", "suspect", null],
    ["n3", "failed", "2026-11-25T10:59:59.000Z"],
  ]);
});

it("lists a build as running only while its member is alive", () => {
  const [self, older] = ["self", "older"] as [PeerId, PeerId];
  const nodes = {
    [former]: { build: "1~a" },
    [anew]: { build: "1~b" },
    [older]: {},
    [self]: { build: "1~stale" },
  };
  const listed = memberStatuses(
    partialMember({
      self,
      journal: {
        members: () => new Map([former, anew, older, self].map((peer, n) => [peer, { handle: `n${n}` }])),
        entries: () => [],
      },
      document: { view: () => ({ nodes, labels: {}, settings: {} }) },
      presence: { view: () => new Map(), stateOf: (peer: PeerId) => (peer === former ? "failed" : "alive") },
      deps: { now: () => 0, steadyNow: () => 0 },
      voters: () => [],
      slowDisks: { of: () => null },
      fullDisks: new Set<string>(),
    }),
  );
  expect(listed.map(({ build, lastBuild }) => [build, lastBuild])).toEqual([
    [null, "1~a"],
    ["1~b", undefined],
    [null, undefined],
    [null, undefined],
  ]);
});
