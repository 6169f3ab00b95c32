import { beforeEach, describe, expect, it } from "vitest";
import type { CephCommands } from "../../../../src/ceph/command/commands.ts";
import { MicrocephError } from "../../../../src/errors/microceph-error.ts";
import { giveWayToLost } from "../../../../src/features/disks/removal-check.ts";
import { planRemoval, removeMemberJob } from "../../../../src/features/members/member-removal.ts";
import type { Daemon } from "../../../../src/node/daemon.ts";
import type { ClusterRuntime } from "../../../../src/node/member/cluster-runtime.ts";

const peers = ["n1", "n2", "n3"];
const { signal } = new AbortController();
const gib = 2 ** 20;
let sizes: number[];
let usedKiB: number;
let answers: boolean;
let decides: boolean;
/** Of the OSDs, by their numbers. */
let hosts: string[];
let settings: Record<string, string>;
let daemon: Daemon;

const hostRule = { id: 1, name: "microceph_auto_host", failureDomain: "host" };
const rackRule = { id: 1, name: "microceph_auto_rack", failureDomain: "rack" };
let rules: (typeof hostRule)[];
const ceph = {
  osdTree: async () => {
    if (!answers) throw new MicrocephError("DEADLINE_EXCEEDED", "no monitor answers");
    const osd = { up: true, reweight: 1, rack: null };
    const rackOf = (host: string) => (rules.includes(rackRule) ? `az.${host}` : osd.rack);
    return {
      osds: hosts.map((host, id) => ({ ...osd, id, host, rack: rackOf(host) })),
      buckets: [],
      hosts: [],
    };
  },
  osdDf: async () => hosts.map((_, id) => ({ id, sizeKiB: 10 * gib, usedKiB })),
  osdDump: async () => ({ osds: hosts.map((_, id) => ({ id, uuid: `uuid-${id}` })), nearfullRatio: 0.85 }),
  pools: async () =>
    sizes.map((size, id) => ({ id, name: `p${id}`, size, crushRule: 1, erasure: false, applications: [] })),
  mgrStat: async () => ({ available: true }),
  crushRules: async () => rules,
  configGet: async (who: string, key: string) =>
    who === "global" && key === "osd_pool_default_crush_rule" ? "1" : undefined,
} as unknown as CephCommands;

beforeEach(() => {
  [sizes, usedKiB, answers, settings, hosts, decides] = [[2], gib, true, {}, peers, true];
  rules = [hostRule];
  const nodes = Object.fromEntries(
    peers.map((name, id) => [
      name,
      { name, updatedAt: "", services: ["osd"], osds: [{ osd: id, uuid: `uuid-${id}`, path: "" }] },
    ]),
  );
  const cluster = {
    self: "n1",
    journal: {
      members: () => new Map(peers.map((name) => [name, { handle: name, name }])),
      entries: () => [],
    },
    document: {
      view: () => ({ nodes, labels: {}, settings, removals: {}, services: {} }),
      setSetting: (key: string, value: string) => {
        settings[key] = value;
      },
    },
    presence: {
      view: () => new Map(peers.map((name) => [name, { state: "alive" }])),
      stateOf: () => "alive",
    },
    voters: () => ["n1"],
    quorum: { report: () => ({ ok: decides }) },
    deps: { cephNode: { commands: ceph } },
  } as unknown as ClusterRuntime;
  daemon = { cluster } as unknown as Daemon;
});

const plan = (change: object = {}) =>
  planRemoval(
    daemon,
    {
      ...{ node: "n3", dead: false, force: false, confirmDowngrade: false, prohibitScaledown: false },
      revoke: false,
      ...change,
    },
    signal,
  );

describe("the plan of a removal", () => {
  it("has nothing against it where the others can take over", async () => {
    expect(await plan()).toMatchObject({ name: "n3", osds: [2], refused: null });
  });

  it.each<[string, () => void, string]>([
    ["too few OSDs", () => (sizes = [3]), "OSD_NEEDED"],
    ["too little room", () => (usedKiB = 8 * gib), "OSD_NEEDED"],
  ])("tells what the removal would be refused for: %s", async (_what, arrange, code) => {
    arrange();
    expect((await plan()).refused?.code).toBe(code);
  });

  it("asks for the confirmation that the removal asks for, and changes nothing by itself", async () => {
    // Three OSDs are left, on two hosts.
    hosts = [...peers, "n1"];
    sizes = [3];
    expect((await plan()).refused?.code).toBe("DOWNGRADE_UNCONFIRMED");
    expect((await plan({ confirmDowngrade: true })).refused).toBeNull();
    expect(settings).toEqual({});
  });

  it("leads from racks to hosts first, whatever is confirmed", async () => {
    rules = [rackRule];
    hosts = [...peers, "n1"];
    sizes = [3];
    const { refused } = await plan({ confirmDowngrade: true });
    expect([refused?.code, refused?.message]).toEqual([
      "DOWNGRADE_UNCONFIRMED",
      expect.stringContaining("failure-domain set host --confirm-failure-domain-downgrade"),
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
  const osdDf = async () => (await ceph.osdDf()).filter(({ id }) => id !== 2);
  const giveWay = (change: object = {}) =>
    giveWayToLost(
      daemon.cluster as ClusterRuntime,
      { ...ceph, osdDf, ...change },
      { osds: [2], name: "n3", how: "" },
      { confirmDowngrade: true, prohibitScaledown: false },
      { deadlineMs: 0 },
    );
  const skipped = (why: string) => ({ mode: "fewer-copies", warning: expect.stringContaining(why) });
  beforeEach(() => {
    [hosts, sizes] = [[...peers, "n1"], [3]];
  });

  it("is made where the third copy fits", async () => {
    // Two copies take 15 GiB of 25.5.
    usedKiB = 5 * gib;
    expect(await giveWay()).toEqual({ mode: "drain" });
    expect(settings["crush.failure-domain"]).toContain("uuid-2");
  });

  it.each<[string, () => void]>([
    ["holds 9216 MiB, but the other OSDs can take only 7680 MiB", () => (usedKiB = 6 * gib)],
    ["need at least 3 OSDs", () => (hosts = peers)],
    ["no monitor answers", () => (answers = false)],
  ])("is skipped with a warning: %s", async (why, arrange) => {
    arrange();
    expect([await giveWay(), settings]).toEqual([skipped(why), {}]);
  });

  it("is not made while the room is unknown", async () => {
    expect(await giveWay({ osdDf: async () => [] })).toEqual(skipped("has reported the usage"));
    expect(await giveWay({ mgrStat: async () => ({ available: false }) })).toEqual(
      skipped("has reported the usage"),
    );
  });
});

it.each([
  [1, 0, "the last S3 gateway is removed with it"],
  [2, 0, "remove its S3 gateway without a replacement"],
  [1, 2, "move its S3 gateway to another member"],
])("with %i gateways by name and a count of %i, the plan says: %s", async (named, count, step) => {
  const ids = ["a", "b", "c"].map((letter) => `12D3KooW${letter.repeat(44)}`);
  const { journal, document } = daemon.cluster as ClusterRuntime;
  const view = { ...document.view(), services: { rgw: { port: 80, targets: ids.slice(-named), count } } };
  const members = new Map(ids.map((id, at) => [id, { handle: peers[at], name: peers[at] }]));
  Object.assign(document, { view: () => view });
  Object.assign(journal, { members: () => members });
  expect((await plan({ force: true })).steps.join()).toContain(step);
  expect((await plan({ force: true, node: "n1" })).steps.join()).not.toContain("gateway");
});

it("a removal whose member dies meanwhile says so, and what helps", async () => {
  const peer = `12D3KooW${"A".repeat(44)}`;
  const steps: string[] = [];
  const end = new Error("seen enough");
  let presence = "alive";
  const cluster = {
    ...{ self: "n1", voters: () => [], quorum: { report: () => ({ ok: true }) } },
    journal: { tombstones: () => new Map(), members: () => new Map(), entries: () => [] },
    document: {
      view: () => ({
        labels: { [peer]: { leaving: "moving" } },
        nodes: { [peer]: { services: [], osds: [{ osd: 2 }] } },
      }),
    },
    presence: { stateOf: () => presence },
    deps: { steadyNow: () => 0 },
  };
  const next = async (): Promise<void> => {
    if (presence === "failed") throw end;
    presence = "failed";
  };
  const running = {
    ...{ cluster, settled: async () => undefined, events: { next } },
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
  expect(steps).toEqual([
    "moving the data of osd.2 to other disks",
    "n3 is unreachable; if it is permanently lost, run: microceph cluster remove n3 --dead",
  ]);
});
