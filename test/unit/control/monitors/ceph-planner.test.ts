import { beforeEach, describe, expect, it } from "vitest";
import type { CephCommands, CrushRule, OsdTree, Pool } from "#ceph/command/commands.ts";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { narrowingForRemoval } from "#ceph/plan/crush-spec.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import type { QuorumSpec } from "#ceph/plan/quorum.ts";
import type { CrushChange } from "#control/crush/crush-estimate.ts";
import { liveOsds } from "#control/crush/crush-facts.ts";
import { kinds } from "#control/decisions.ts";
import type { Proposal } from "#control/engine/controller.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { cephPlanners } from "#control/monitors/ceph-planner.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { crushOptions } from "#features/storage/failure-domain/planner.ts";
import { entryId, handle, osdId, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import { formatFor, oldestFormat } from "#version/formats.ts";
import { registeredKinds, registeredPlanners } from "../registered.ts";

const peer = (n: number): PeerId => peerId(`12D3KooW${"abcdefgh".charAt(n).repeat(44)}`);
const gib = 2 ** 20;
const options = { daemonLimit: 3, ...crushOptions };
let cephChanges = 0;

let nodes: number;
let voters: number[];
let entries: Entry[];
let monitors: string[];
let asked: string[];
let now: number;
let hosts: string[];
let pools: Pool[];
let rules: CrushRule[];
let settings: Map<string, string>;
let managerThere: boolean;
let hasCeph: boolean;
let reasons: Map<string, readonly string[]>;
let noAddress: boolean;
/** OSDs below this number have reported their size. */
let sized: number;
let specs: Map<string, string>;
let zones: Map<string, string | null>;
let buckets: OsdTree["buckets"];
let wouldMove: number;
let estimated: CrushChange[];
let again: number[];
let leaving: Map<number, "moving" | "dead">;
/** Present addresses of those that have moved. */
let addresses: Map<number, string>;
/** The monitors do not answer; or these are out of quorum. */
let silent: boolean;
let weights: readonly number[];
let osdStates: Partial<OsdTree["osds"][number]>[];
let chooseTries: number;
let out: string[];
let clusterNetwork: string | null;
/** The members that also have an address in 10.5.0.0/24. */
let cabled: readonly number[];

const ceph = {
  quorumStatus: async () => {
    asked.push("quorumStatus");
    if (silent) throw new MicrocephError("CEPH_UNREACHABLE", "no monitor answers");
    const quorum = monitors.filter((name) => !out.includes(name));
    return { quorum, monMap: { epoch: 9, monitors: monitors.map(placed) } };
  },
  monMap: async () => {
    asked.push("monMap");
    return { epoch: 9, monitors: monitors.map((name) => ({ name })) };
  },
  osdTree: async (): Promise<OsdTree> => {
    asked.push("osdTree");
    return { osds: hosts.map(osd), hosts: [], buckets };
  },
  mgrStat: async () => ({ available: managerThere }),
  chooseTries: async () => chooseTries,
  osdDf: async () => hosts.map((_, id) => ({ id: osdId(id), sizeKiB: id < sized ? 10 * gib : 0 })),
  crushRules: async () => rules,
  pools: async () => pools,
  run: async () => ({ "microceph/copies/default": settings.get("record") ?? "" }),
  configGet: async (who: string, key: string) => settings.get(`${who} ${key}`),
} as unknown as CephCommands;

function osd(host: string, id: number): OsdTree["osds"][number] {
  const weight = { reweight: 1, crushWeight: weights[id] ?? 1, deviceClass: "ssd" };
  return { id: osdId(id), name: `osd.${id}`, up: true, ...weight, host, rack: null, ...osdStates[id] };
}

function pool(name: string, change: Partial<Pool> = {}): Pool {
  const shape = { size: 3, minSize: 2, crushRule: 1, pgNum: 1, pgNumSoon: 1, erasure: false };
  return { id: 1, name, ...shape, applications: [], ...change };
}

function entry(kind: string, body: Json, state: Entry["state"] = "done", revision = 100): Entry {
  const number = { generation: 1, revision };
  return {
    ...{ id: entryId("1-a"), kind, body, agent: null, state, number, handed: false, result: null },
    ...{ reason: "", openedAt: "", closedAt: null, openedNumber: number },
  };
}

let v2Only = false;

function bootstrapped(name: string): Json {
  const networks = { publicNetwork: "10.0.0.0/24", clusterNetwork: null };
  return { handle: name, address: `10.0.0.${name.slice(1)}`, fsid: "", ...networks };
}

function monitorOf(name: string): Json {
  return { handle: name, address: `10.0.0.${name.slice(1)}`, monmapEpoch: 1 };
}

const seated = (name: string): Entry => entry(kinds.monitor, monitorOf(name));

function placed(name: string) {
  return { name, addresses: monitorAddresses(`10.0.0.${name.slice(1)}`, v2Only) };
}

beforeEach(() => {
  services = {};
  removals = {};
  v2Only = false;
  addresses = new Map();
  silent = false;
  weights = [];
  osdStates = [];
  chooseTries = 50;
  out = [];
  clusterNetwork = null;
  cabled = [];
  nodes = 1;
  voters = [0];
  entries = [entry(kinds.bootstrap, bootstrapped("n0"))];
  monitors = ["n0"];
  asked = [];
  now = 1_000_000;
  hosts = [];
  pools = [pool("rbd")];
  rules = [
    { id: 1, name: "microceph_auto_osd", failureDomain: "osd" },
    { id: 2, name: "replicated_rule", failureDomain: "host" },
  ];
  settings = new Map([["global osd_pool_default_crush_rule", "1"]]);
  managerThere = true;
  hasCeph = true;
  reasons = new Map();
  noAddress = false;
  sized = Number.POSITIVE_INFINITY;
  specs = new Map();
  zones = new Map();
  buckets = [];
  wouldMove = 0;
  estimated = [];
  again = [];
  leaving = new Map();
  mapped = undefined;
  seatSpecs = new Map();
  dead = [];
  lostForGood = new Set();
  answering = [];
  probed = [];
});

/** Members that are away; addresses at which something listens, and those that were tried. */
let dead: string[];
let lostForGood: ReadonlySet<PeerId>;
let answering: string[];
let probed: string[];

/** The monitor map that the leader saw last. */
let mapped: readonly string[] | undefined;

let seatSpecs: ReadonlyMap<number, QuorumSpec> = new Map();

let services: Readonly<Record<string, Json>> = {};

/** OSDs that are to go. */
let removals: Readonly<Record<string, OsdRemoval>> = {};

/** In the previous release's format, no copy is added, and every large move needs consent. */
let format: number;
beforeEach(() => {
  format = oldestFormat;
});

function planners() {
  const deps: PlannerDeps = {
    kinds: registeredKinds,
    isUnreachable: () => false,
    self: peer(0),
    members: () =>
      Array.from({ length: nodes }, (_, n) => ({
        ...{ peer: peer(n), handle: handle(`n${n}`), zone: null, admitted: n },
        alive: !dead.includes(`n${n}`),
        leaving: leaving.get(n) ?? null,
        rolePreference: seatSpecs.get(n) ?? null,
        address: noAddress ? null : (addresses.get(n) ?? `10.0.0.${n}`),
        addresses: [addresses.get(n) ?? `10.0.0.${n}`, ...(cabled.includes(n) ? [`10.5.0.${n}`] : [])],
        hasOsds: hosts.includes(`n${n}`),
        ...{ lost: false, servicesLost: false, steady: true },
      })),
    voters: async () => voters.map(peer),
    monitorsLost: () => [],
    hasMonitorQuorum: () => !silent,
    mappedMonitors: () => mapped,
    lostForGood: () => lostForGood,
    networks: () => ({
      publicNetwork: "10.0.0.0/24",
      clusterNetwork,
      own: ["10.0.0.0/24", "10.9.0.0/24"],
    }),
    addressIn: (all, network) => all.find((one) => one.startsWith(network.replace(/0\/24$/, ""))) ?? null,
    entries: () => entries,
    ceph: () => (hasCeph ? ceph : null),
    cephChanges: () => cephChanges,
    fileSystems: () => 0,
    services: () => services,
    setting: (name) => specs.get(name),
    removals: () => removals,
    later: (ms) => void again.push(ms),
    zones: () => ({ members: zones, former: new Set(["r2"]) }),
    estimate: async (change) => {
      estimated.push(change);
      return { moved: { copies: 1, bytes: wouldMove, pools: [] }, obstacles: [], losses: [] };
    },
    listens: async ({ host, port }) => {
      probed.push(`${host}:${port}`);
      return answering.includes(host);
    },
    handOver: () => undefined,
    explain: (subject, why) => void reasons.set(subject, why),
    now: () => now,
  };
  return { ...cephPlanners(options, deps), ...registeredPlanners(deps, format) };
}

async function plan(
  name: "seats" | "monitorsBeside" | "daemons" | "rgw" | "ingress" | "nfs" | "crush",
  made = planners(),
): Promise<readonly Proposal[]> {
  return (await made[name]?.(new AbortController().signal, 1)) ?? [];
}

/** As often as an idle controller does, until the facts have settled. */
async function settled(): Promise<readonly Proposal[]> {
  const made = planners();
  for (const _ of [0, 1, 2]) {
    const proposals = await plan("crush", made);
    if (proposals.length > 0) return proposals;
    now += 5_000;
  }
  return [];
}

describe("seats", () => {
  it("asks Ceph nothing while there is nothing to ask it about", async () => {
    expect(await plan("seats")).toEqual([]);
    nodes = 3;
    expect(await plan("seats")).toMatchObject([
      { kind: kinds.voter, body: { peer: peer(1), handle: "n1" }, agent: peer(1), lane: "seats/votes" },
    ]);
    expect(asked).toEqual([]);
  });

  it("seats voters before Ceph is there", async () => {
    nodes = 3;
    hasCeph = false;
    expect(await plan("seats")).toMatchObject([{ kind: kinds.voter }]);
  });

  it("plans a monitor from the map that it has read, and says from which", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    expect(await plan("seats")).toMatchObject([
      {
        ...{ kind: kinds.monitor, agent: peer(1), lane: "seats/monitors" },
        body: { handle: "n1", address: "10.0.0.1", monmapEpoch: 9 },
      },
    ]);
    expect(asked).toEqual(["quorumStatus"]);
  });

  it.each([[[0]], [[0, 1]]])("gives monitors while votes are given: voters %j", async (theirs) => {
    nodes = 3;
    voters = theirs;
    expect(await plan("monitorsBeside")).toMatchObject([
      { kind: kinds.monitor, body: { handle: "n1", monmapEpoch: 9 }, agent: peer(1), lane: "seats/monitors" },
    ]);
    expect(asked).toEqual(["quorumStatus"]);
  });

  it.each<[string, () => void]>([
    ["all have their votes", () => void voters.push(2)],
    [
      "no votes are given",
      () => {
        nodes = 2;
      },
    ],
    ["as many monitors are decided as are wanted", () => entries.push(...["n1", "n2"].map(seated))],
    ["a monitor is being given", () => void entries.push(entry(kinds.monitor, monitorOf("n1"), "open"))],
    ["the networks are being changed", () => void entries.push(entry(kinds.networks, {}, "open"))],
    ["the monitors are being made anew", () => void entries.push(entry(kinds.rebuild, {}, "open"))],
  ])("does so by the planner of seats alone when %s", async (_when, change) => {
    nodes = 3;
    voters = [0, 1];
    change();
    expect(await plan("monitorsBeside")).toEqual([]);
    expect(asked).toEqual([]);
  });

  it("asks no more once as many monitors are decided as are wanted", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    entries.push(entry(kinds.monitor, monitorOf("n1")), entry(kinds.monitor, monitorOf("n2")));
    expect(await plan("seats")).toEqual([]);
    expect(asked).toEqual([]);
    expect(reasons.get("seats")).toEqual(["the cluster has the 3 voters and 3 monitors that it needs"]);
  });

  it("does not report that the monitors are complete while they have no quorum", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    entries.push(seated("n1"), seated("n2"));
    silent = true;
    expect(await plan("seats")).toEqual([]);
    expect(reasons.get("seats")).toEqual([
      "the cluster has the 3 voters that it needs, but the leader cannot reach a majority of Ceph's monitors",
    ]);
  });

  it("asks again when one of those that have seats is to give them to another", async () => {
    nodes = 4;
    voters = [0, 1, 2, 3];
    monitors = ["n0", "n1", "n2", "n3"];
    entries.push(...[1, 2, 3].map((n) => entry(kinds.monitor, monitorOf(`n${n}`))));
    seatSpecs = new Map([[1, "away"]]);
    expect(await plan("seats")).toMatchObject([
      {
        kind: kinds.monitorOut,
        body: { handle: "n1" },
        reason: "n1 is handing its voter and monitor roles over to other members",
      },
    ]);
  });

  it("removes the stopped monitor of a removed member that has taken a member's address", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    entries.push(entry(kinds.monitor, monitorOf("n1")));
    mapped = monitors = ["n0", "n1", "r2"];
    expect(await plan("seats")).toEqual([]);
    out = ["r2"];
    expect(await plan("seats")).toMatchObject([{ kind: kinds.monitorOut, body: { handle: "r2" } }]);
  });

  it("notices at once a monitor that was removed with Ceph's own command", async () => {
    nodes = 4;
    voters = [0, 1, 2];
    entries.push(...[1, 2].map((n) => entry(kinds.monitor, monitorOf(`n${n}`))));
    mapped = monitors = ["n0", "n1"];
    expect(await plan("seats")).toMatchObject([{ kind: kinds.monitor, body: { handle: "n2" } }]);
    // Another host has taken its place, so its own host only has to clean up.
    voters = [0, 1, 3];
    entries.push(entry(kinds.monitor, monitorOf("n3")));
    mapped = monitors = ["n0", "n1", "n3"];
    expect(await plan("seats")).toMatchObject([{ kind: kinds.monitorOut, body: { handle: "n2" } }]);
  });

  it("changes no monitor by a map that is older than the one it has recorded", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    entries.push(
      ...[1, 2].map((n) => ({ ...entry(kinds.monitor, monitorOf(`n${n}`)), result: { epoch: 1000 } })),
    );
    mapped = monitors = ["n0"];
    expect(await plan("seats")).toEqual([]);
    expect(reasons.get("seats")?.join()).toContain("outdated map");
  });

  it("moves the monitor of a host where none is wanted, and says where one stays all the same", async () => {
    nodes = 4;
    voters = [0, 1, 2];
    monitors = ["n0", "n1", "n2"];
    entries.push(...[1, 2].map((n) => entry(kinds.monitor, monitorOf(`n${n}`))));
    expect(await plan("seats")).toEqual([]);
    services = { mon: { targets: [], off: [peer(1)] } };
    expect(await plan("seats")).toMatchObject([{ kind: kinds.voter, body: { handle: "n3" } }]);
    services = { mon: { targets: [peer(3)], off: [] } };
    expect(await plan("seats")).toMatchObject([{ kind: kinds.voter, body: { handle: "n3" } }]);
    expect(asked).toEqual([]);
    nodes = 3;
    services = { mon: { targets: [], off: [peer(1)] } };
    expect(await plan("seats")).toEqual([]);
    expect(reasons.get("seats")?.join()).toContain(
      "n1 must run a monitor although an operator disabled it there, because too few other members",
    );
    services = { mon: { targets: "all", off: 7 } };
    expect(await plan("seats")).toEqual([]);
  });

  it("waits for an address in the public network, and says so", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    noAddress = true;
    expect(await plan("seats")).toEqual([]);
    expect(reasons.get("seats")).toEqual(["n1 has no address in the public network"]);
  });
});

describe("monitors whose hosts have moved", () => {
  beforeEach(() => {
    nodes = 3;
    voters = [0, 1, 2];
    monitors = ["n0", "n1", "n2"];
    entries.push(entry(kinds.monitor, monitorOf("n1")), entry(kinds.monitor, monitorOf("n2")));
  });

  /** What is planned a while after the first look. */
  async function later(ms: number): Promise<readonly Proposal[]> {
    const made = planners();
    expect(await plan("seats", made)).toEqual([]);
    now += ms;
    return plan("seats", made);
  }

  it("are made anew where their hosts are now while the others have a quorum, once the address stays", async () => {
    addresses.set(2, "10.0.0.77");
    out = ["n2"];
    expect(await later(9_000)).toEqual([]);
    expect(await later(10_000)).toMatchObject([
      { kind: kinds.monitorOut, body: { handle: "n2", monmapEpoch: 9 } },
    ]);
  });

  it.each([3, 2])(
    "are removed although they are in quorum, as one of %i, before any addition",
    async (count) => {
      monitors.length = entries.length = count;
      addresses.set(1, "10.0.0.77");
      expect(await later(10_000)).toMatchObject([{ kind: kinds.monitorOut, body: { handle: "n1" } }]);
    },
  );

  it("are removed while a voter is still to be added", async () => {
    voters = [0, 1];
    addresses.set(1, "10.0.0.77");
    const made = planners();
    expect(await plan("seats", made)).toMatchObject([{ kind: kinds.voter }]);
    now += 10_000;
    expect(await plan("seats", made)).toMatchObject([{ kind: kinds.voter }, { kind: kinds.monitorOut }]);
  });

  it("do not wait for a monitor that was removed by hand and could not be added again", async () => {
    entries.push(entry(kinds.monitor, monitorOf("n2"), "abandoned"));
    addresses.set(1, "10.0.0.77");
    silent = true;
    expect(await later(10_000)).toMatchObject([
      { kind: kinds.renumber, body: { monitors: [{ name: "n0" }, { name: "n1" }] } },
    ]);
  });

  it("are renumbered instead if the quorum depends on them", async () => {
    addresses.set(1, "10.0.0.77");
    dead = out = ["n2"];
    expect(await later(59_000)).toEqual([]);
    expect(await later(60_000)).toMatchObject([{ kind: kinds.renumber }]);
  });

  it("all get their new addresses in one decision when no majority can meet at the old ones", async () => {
    for (const n of [0, 1, 2]) addresses.set(n, `10.9.0.${n}`);
    silent = true;
    expect(await later(9_000)).toEqual([]);
    const [decision] = await later(10_000);
    expect(decision).toMatchObject({ kind: kinds.renumber, agent: null, lane: "seats/monitors" });
    expect(decision?.body).toEqual({
      publicNetwork: "10.9.0.0/24",
      clusterNetwork: null,
      monitors: [0, 1, 2].map((n) => ({
        name: `n${n}`,
        peer: peer(n),
        addresses: [
          { type: "v2", address: `10.9.0.${n}:3300` },
          { type: "v1", address: `10.9.0.${n}:6789` },
        ],
      })),
    });
  });

  it.each([
    { when: "a diskless witness has no address in it", storage: ["n0", "n1"], within: [0, 1], isKept: true },
    { when: "the card of one storage host is off", storage: ["n0", "n1"], within: [0], isKept: true },
    { when: "most storage hosts have left it", storage: ["n0", "n1", "n2"], within: [0], isKept: false },
    {
      when: "a storage host without a monitor has lost it",
      storage: ["n3"],
      within: [0, 1, 2],
      isKept: false,
    },
    { when: "the only storage host is still offline", storage: ["n4"], within: [4], isKept: true },
    { when: "no host has OSDs or an address in it", storage: [], within: [], isKept: false },
    { when: "it was the former LAN", storage: ["n4"], within: [], isKept: false, network: "10.0.0.0/24" },
  ])("keep the cluster network ($isKept) if $when", async ({ storage, within, isKept, network }) => {
    nodes = 5;
    dead = ["n4"];
    hosts = storage;
    cabled = within;
    clusterNetwork = network ?? "10.5.0.0/24";
    for (const n of [0, 1, 2, 3]) addresses.set(n, `10.9.0.${n}`);
    silent = true;
    expect(await later(10_000)).toMatchObject([{ body: { clusterNetwork: isKept ? clusterNetwork : null } }]);
  });

  it("go on without a majority that is lost for good, also while another change waits for them to answer", async () => {
    dead = ["n1", "n2"];
    lostForGood = new Set([peer(1), peer(2)]);
    silent = true;
    expect(await plan("seats", planners())).toMatchObject([
      { kind: kinds.renumber, lane: "rebuild", body: { bereft: true, monitors: [{ name: "n0" }] } },
    ]);
  });

  it("keep to the second protocol where they speak that alone", async () => {
    entries[0] = entry(kinds.bootstrap, { ...(bootstrapped("n0") as object), v2Only: true });
    for (const n of [0, 1, 2]) addresses.set(n, `10.9.0.${n}`);
    silent = true;
    const [decision] = await later(10_000);
    expect(decision?.body).toMatchObject({
      monitors: [0, 1, 2].map((n) => ({ addresses: [{ type: "v2", address: `10.9.0.${n}:3300` }] })),
    });
  });

  it("wait, and say so, where the others could still meet", async () => {
    addresses.set(2, "10.0.0.77");
    silent = true;
    expect(await later(100_000)).toEqual([]);
    expect(reasons.get("seats")?.join()).toContain(
      "the address of n2 changed; waiting for an answer from the monitors that kept their addresses",
    );
  });

  it("are all those that the journal has, whichever of them this node has heard of", async () => {
    // With n0 alone in the map, it would decide without n1 and n2, which meet where they were.
    monitors = ["n0"];
    addresses.set(0, "10.9.0.0");
    silent = true;
    expect(await later(100_000)).toEqual([]);
    expect(reasons.get("seats")?.join()).toContain(
      "the address of n0 changed; waiting for an answer from the monitors that kept their addresses",
    );
  });

  it("are nothing to act on when the monitors are merely silent", async () => {
    silent = true;
    entries.pop();
    await expect(plan("seats")).rejects.toMatchObject({ code: "CEPH_UNREACHABLE" });
  });
});

describe("gateways", () => {
  it("are placed once there are OSDs enough for their pools, and say until then what they wait for", async () => {
    nodes = 3;
    services = { rgw: { port: 8080, targets: [peer(2)], count: 2 } };
    expect(await plan("rgw")).toEqual([]);
    expect(reasons.get("rgw")?.at(-1)).toBe("gateways are not placed until there are 2 OSDs");
    expect(again).toHaveLength(1);
    hosts = ["n0"];
    expect(await plan("rgw")).toEqual([]);
    hosts = ["n0", "n1"];
    expect((await plan("rgw")).map(({ body, agent, lane }) => ({ body, agent, lane }))).toEqual([
      { body: { type: "rgw", handle: "n2", port: 8080 }, agent: peer(2), lane: "rgw.n2" },
      { body: { type: "rgw", handle: "n0", port: 8080 }, agent: peer(0), lane: "rgw.n0" },
    ]);
  });

  it("are taken off when nobody wants them, and Ceph is not asked anything while all is as it should be", async () => {
    nodes = 2;
    entries.push(entry(kinds.daemon, { type: "rgw", handle: "n0", port: 80 }));
    services = { rgw: { port: 80, targets: [peer(0)], count: 0 } };
    expect([await plan("rgw"), asked]).toEqual([[], []]);
    services = {};
    expect((await plan("rgw")).map(({ kind, body }) => [kind, body])).toEqual([
      [kinds.daemonOut, { type: "rgw", handle: "n0" }],
    ]);
  });

  it("restart one after the other where an ingress has their port", async () => {
    nodes = 3;
    const address = { vip: "10.0.0.0", prefix: 24, port: 80 };
    services = { ingress: { ...address, targets: [peer(0), peer(1), peer(2)], count: 0 } };
    const placed = async (): Promise<Json[]> => (await plan("ingress")).map(({ lane }) => lane ?? null);
    for (const name of ["n0", "n1"])
      entries.push(entry(kinds.daemon, { type: "rgw", handle: name, port: 80 }));
    const ingress = (name: string, state: Entry["state"]): number =>
      entries.push(entry(kinds.daemon, { type: "ingress", handle: name, ...address }, state));
    expect(await placed()).toEqual(["ingress.n0", "ingress.n2"]);
    ingress("n0", "abandoned");
    expect(await placed()).toEqual(["ingress.n1", "ingress.n2"]);
    ingress("n1", "open");
    expect(await placed()).toEqual(["ingress.n2"]);
    entries.pop();
    ingress("n1", "done");
    expect(await placed()).toEqual(["ingress.n0", "ingress.n2"]);
  });

  it("a wish that cannot be read is none", async () => {
    hosts = ["n0", "n1"];
    services = { rgw: { port: "80", targets: [], count: 1 } };
    expect(await plan("rgw")).toEqual([]);
  });

  it("what a former member of that name had is not there: manager and gateway are placed again", async () => {
    nodes = 3;
    voters = [0, 1, 2];
    hosts = ["n0", "n1"];
    monitors = ["n0", "n1", "n2"];
    for (const name of ["n1", "n2"]) entries.push(entry(kinds.monitor, monitorOf(name)));
    services = { rgw: { port: 80, targets: [peer(2)], count: 0 } };
    const had = (revision: number) => [
      entry(kinds.daemon, { type: "rgw", handle: "n2", port: 80 }, "done", revision),
      entry(kinds.daemon, { type: "mgr", handle: "n2" }, "done", revision),
    ];
    const before = entries;
    entries = [...before, ...had(2)];
    expect(await plan("rgw")).toHaveLength(1);
    expect((await plan("daemons")).map(({ lane }) => lane)).toContain("mgr.n2");
    entries = [...before, ...had(3)];
    expect(await plan("rgw")).toEqual([]);
    expect((await plan("daemons")).map(({ lane }) => lane)).not.toContain("mgr.n2");
  });
});

describe("NFS gateways", () => {
  const told = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
  const nfs = (name: string, rank: number, state?: Entry["state"]): Entry =>
    entry(kinds.daemon, { type: "nfs", handle: name, ...told, rank }, state);
  const off = (name: string, rank: number): Json => ({
    ...{ type: "nfs", handle: name, nfs: { cluster: "share", rank } },
  });
  const shown = async (): Promise<[string, Json][]> =>
    (await plan("nfs")).map(({ kind, body }) => [kind, body]);
  beforeEach(() => {
    nodes = 3;
    hosts = ["n0", "n1"];
    services = { nfs: { ...told, targets: [], count: 2 } };
  });

  it("have a rank each, the lowest that nobody has", async () => {
    expect((await plan("nfs")).map(({ body }) => body)).toEqual([
      { type: "nfs", handle: "n0", ...told, rank: 0 },
      { type: "nfs", handle: "n1", ...told, rank: 1 },
    ]);
    entries.push(nfs("n2", 1));
    expect((await plan("nfs")).map(({ body }) => body)).toEqual([
      { type: "nfs", handle: "n0", ...told, rank: 0 },
    ]);
    // With other settings each keeps its own.
    services = { nfs: { ...told, port: 2050, targets: [], count: 1 } };
    expect((await plan("nfs")).map(({ body }) => body)).toEqual([
      { type: "nfs", handle: "n2", ...told, port: 2050, rank: 1 },
    ]);
  });

  it("listen each at the address that was asked for it", async () => {
    services = { nfs: { ...told, binds: { [peer(1)]: "10.0.0.1" }, targets: [], count: 2 } };
    const own = { type: "nfs", handle: "n1", ...told, bind: "10.0.0.1", rank: 1 };
    expect((await plan("nfs")).map(({ body }) => body)).toEqual([
      { type: "nfs", handle: "n0", ...told, rank: 0 },
      own,
    ]);
    entries.push(nfs("n0", 0), entry(kinds.daemon, own));
    expect(await plan("nfs")).toEqual([]);
  });

  it("behind the virtual IP are taken over at once when host and gateway are silent, by one at a time", async () => {
    entries.push(nfs("n0", 0), nfs("n1", 1));
    dead = ["n1"];
    answering = ["10.0.0.1"];
    expect(await shown()).toEqual([]);
    expect(probed).toEqual([]);
    services = {
      ...services,
      ingress: { vip: "10.0.0.9", prefix: 24, port: 80, targets: [], count: 2, nfsPort: 2049 },
    };
    // Its daemon alone is dead.
    expect(await shown()).toEqual([]);
    expect([probed, again.length]).toEqual([["10.0.0.1:2049"], 1]);
    answering = [];
    expect(await shown()).toEqual([[kinds.daemonOut, off("n1", 1)]]);
    // Until it cannot serve any more, nobody has its rank.
    entries.push(entry(kinds.daemonOut, off("n1", 1), "open"));
    expect(await shown()).toEqual([]);
    entries.pop();
    entries.push(entry(kinds.daemonOut, off("n1", 1)));
    expect(await shown()).toEqual([[kinds.daemon, { type: "nfs", handle: "n2", ...told, rank: 1 }]]);
  });

  it("stay where they are when nobody else could have them", async () => {
    entries.push(nfs("n0", 0), nfs("n1", 1));
    services = {
      ...services,
      ingress: { vip: "10.0.0.9", prefix: 24, port: 80, targets: [], count: 2, nfsPort: 2049 },
    };
    await shown();
    expect(reasons.get("nfs")).toEqual([
      "the service is set to run on 2 members, and the cluster chose n0, n1",
    ]);
    dead = ["n1", "n2"];
    expect(await shown()).toEqual([]);
    expect(reasons.get("nfs")?.at(-1)).toMatch(/^no spare member is available/);
    dead = [];
    services = { ...services, nfs: { ...told, targets: [peer(1)], count: 2 } };
    await shown();
    expect(reasons.get("nfs")?.at(-1)).toBe(
      "the gateway on n1 does not fail over, because it was enabled with --target: if its host fails, its clients wait until the host returns",
    );
  });
});

describe("daemons", () => {
  const daemon = (type: string, name: string, state?: Entry["state"]): Entry =>
    entry(kinds.daemon, { type, handle: name }, state);

  it.each<[string, Entry[], string[]]>([
    ["both kinds on the only node", [], ["mgr.n0", "mds.n0"]],
    ["what is missing", [daemon("mgr", "n0")], ["mds.n0"]],
    ["nothing twice while it is being made", [daemon("mgr", "n0", "open"), daemon("mds", "n0")], []],
    ["again what was given up", [daemon("mgr", "n0", "abandoned"), daemon("mds", "n0")], ["mgr.n0"]],
  ])("places %s", async (_what, placed, lanes) => {
    entries.push(...placed);
    expect((await plan("daemons")).map(({ lane }) => lane)).toEqual(lanes);
    // Asked only when there is something to place.
    expect(asked).toEqual(lanes.length === 0 ? [] : ["monMap"]);
  });

  it("places one manager only while monitors are added, and all the others once they are there, or late", async () => {
    nodes = 3;
    const lanes = async (made = planners()): Promise<string[]> =>
      (await plan("daemons", made)).map(({ lane }) => lane);
    const made = planners();
    expect(await lanes(made)).toEqual(["mgr.n0"]);
    now += 30_000;
    expect(await lanes(made)).toHaveLength(6);
    entries.push(daemon("mgr", "n0"));
    expect(await lanes()).toEqual([]);
    entries.push(entry(kinds.monitor, monitorOf("n1")), entry(kinds.monitor, monitorOf("n2")));
    expect(await lanes()).toEqual(["mgr.n1", "mgr.n2", "mds.n0", "mds.n1", "mds.n2"]);
  });

  it("does not delay the first metadata server of a cluster that deferred its Ceph", async () => {
    nodes = 3;
    monitors = ["n1"];
    entries.unshift(entry(foundKind, { deferCeph: true }));
    expect((await plan("daemons")).map(({ lane }) => lane)).toEqual(["mgr.n1", "mds.n1"]);
  });

  it("lets what stands by wait a little longer for the first OSDs, when it has waited for monitors", async () => {
    nodes = 3;
    const made = planners();
    expect(await plan("daemons", made)).toHaveLength(1);
    entries.push(daemon("mgr", "n0"));
    entries.push(entry(kinds.monitor, monitorOf("n1")), entry(kinds.monitor, monitorOf("n2")));
    expect(await plan("daemons", made)).toEqual([]);
    now += 4_999;
    expect(await plan("daemons", made)).toEqual([]);
    now += 1;
    expect(await plan("daemons", made)).toHaveLength(5);
  });

  it("takes nothing off a host that gives it up while others are put off", async () => {
    nodes = 3;
    entries.push(daemon("mds", "n0"), daemon("mgr", "n1"));
    seatSpecs = new Map([[0, "away"]]);
    expect((await plan("daemons")).filter(({ kind }) => kind === kinds.daemonOut)).toEqual([]);
  });

  it("places nothing before Ceph is there", async () => {
    hasCeph = false;
    expect(await plan("daemons")).toEqual([]);
  });
});

describe("failure domain and pool profile", () => {
  beforeEach(() => {
    nodes = 3;
    hosts = ["n0", "n1", "n2"];
  });

  it("widens to hosts once three of them have had OSDs for a while", async () => {
    const made = planners();
    expect(await plan("crush", made)).toEqual([]);
    now += 4_999;
    expect(await plan("crush", made)).toEqual([]);
    now += 2_500;
    expect(await plan("crush", made)).toMatchObject([
      { kind: kinds.failureDomain, body: { from: "osd", to: "host" }, agent: null, lane: "crush" },
    ]);
  });

  it("does not wait for anything while there are no pools but Ceph's own", async () => {
    pools = [pool("device_health_metrics")];
    sized = 0;
    expect(await plan("crush")).toMatchObject([{ kind: kinds.failureDomain, body: { to: "host" } }]);
  });

  it("looks again at once when something changes while a cluster is being built, and seldom once it is used", async () => {
    const wider = [{ kind: kinds.failureDomain }];
    for (const name of ["device_health_metrics", "rbd"]) {
      pools = [pool(name)];
      hosts = ["n0", "n1"];
      const made = planners();
      expect(await plan("crush", made)).toEqual([]);
      hosts = ["n0", "n1", "n2"];
      now += options.unusedPauseMs;
      expect(await plan("crush", made), "nothing was told").toEqual([]);
      cephChanges += 1;
      expect(await plan("crush", made)).toMatchObject(name === "rbd" ? [] : wider);
    }
  });

  it("looks for a manager soon again while a cluster is being built", async () => {
    pools = [pool("device_health_metrics")];
    managerThere = false;
    const made = planners();
    expect(await plan("crush", made)).toEqual([]);
    expect(again.at(-1)).toBe(options.unusedPauseMs);
    managerThere = true;
    now += options.unusedPauseMs;
    expect(await plan("crush", made)).toMatchObject([{ kind: kinds.failureDomain }]);
  });

  it("waits until every OSD has reported its size, and says so", async () => {
    sized = 2;
    expect(await settled()).toEqual([]);
    expect(reasons.get("failure-domain")?.join()).toContain("reported its size");
    sized = 3;
    expect(await settled()).toHaveLength(1);
  });

  it("starts to wait anew when the hosts change", async () => {
    const made = planners();
    await plan("crush", made);
    now += 4_000;
    hosts = ["n0", "n1", "n2", "n3"];
    await plan("crush", made);
    now += 4_000;
    expect(await plan("crush", made)).toEqual([]);
  });

  it.each<[string, () => void]>([
    ["by id", () => settings.set("global osd_pool_default_crush_rule", "2")],
    ["for the monitors only", () => settings.set("mon osd_pool_default_crush_rule", "2")],
    ["by leaving it to Ceph", () => settings.delete("global osd_pool_default_crush_rule")],
  ])("leaves a default rule alone that a user has chosen: %s", async (_what, choose) => {
    choose();
    expect(await settled()).toEqual([]);
    expect(reasons.get("failure-domain")?.[0]).toMatch(/is not managed by MicroCeph Mesh$/);
  });

  it("looks once in a burst of events", async () => {
    const made = planners();
    await plan("crush", made);
    await plan("crush", made);
    expect(asked).toEqual(["osdTree"]);
  });

  it("asks Ceph nothing while all is settled, until something changed or a minute is over", async () => {
    settings.set("global osd_pool_default_crush_rule", "2");
    rules = [{ id: 2, name: "microceph_auto_host", failureDomain: "host" }];
    const made = planners();
    const looks = async (afterMs: number): Promise<number> => {
      now += afterMs;
      asked = [];
      await plan("crush", made);
      return asked.length;
    };
    await looks(0);
    expect(await looks(5_000), "not settled yet").toBe(1);
    expect(await looks(5_000), "settled").toBe(0);
    cephChanges += 1;
    expect(await looks(5_000), "a change in Ceph's maps").toBe(1);
    nodes += 1;
    expect(await looks(5_000), "another member").toBe(1);
    expect(await looks(59_999)).toBe(0);
    expect(await looks(1), "a minute").toBe(1);
  });

  it.each<[string, () => void]>([
    ["before there are OSDs", () => hosts.splice(0)],
    [
      "without a manager, who alone knows how full they are",
      () => {
        managerThere = false;
      },
    ],
  ])("plans nothing %s", async (_what, arrange) => {
    arrange();
    expect(await settled()).toEqual([]);
  });

  describe("of one or two nodes", () => {
    beforeEach(() => {
      nodes = 1;
      hosts = ["n0"];
    });

    it("gives as many copies as there are OSDs, once their number has settled", async () => {
      expect(await settled()).toMatchObject([{ kind: kinds.poolProfile, body: { size: 1, minSize: 1 } }]);
      expect(now).toBe(1_005_000);
    });

    it.each([2, 3])("keeps a default of %i copies until an OSD that is down is also out", async (size) => {
      settings.set("global osd_pool_default_size", String(size));
      entries.push(entry(kinds.poolProfile, { size, minSize: size - 1 }));
      hosts = Array(size).fill("n0");
      osdStates = [{ up: false }];
      expect(await settled()).toEqual([]);
      osdStates = [{ up: false, reweight: 0 }];
      expect(await settled()).toMatchObject([{ body: { size: size - 1 } }]);
    });

    it("does not raise the default for an OSD that is down", async () => {
      settings.set("global osd_pool_default_size", "1");
      entries.push(entry(kinds.poolProfile, { size: 1, minSize: 1 }));
      hosts = ["n0", "n0"];
      osdStates = [{ up: false }];
      expect(await settled()).toEqual([]);
    });

    it("goes on from its own last decision", async () => {
      settings.set("global osd_pool_default_size", "1");
      entries.push(entry(kinds.poolProfile, { size: 1, minSize: 1 }));
      hosts = ["n0", "n0"];
      expect(await settled()).toMatchObject([{ body: { size: 2, minSize: 1 } }]);
    });

    it.each<[string, string, Entry[]]>([
      ["before the first decision", "2", []],
      ["even Ceph's own number", "3", []],
      ["after one", "3", [entry(kinds.poolProfile, { size: 1, minSize: 1 })]],
      ["after one that was given up", "1", [entry(kinds.poolProfile, { size: 1, minSize: 1 }, "abandoned")]],
    ])("leaves a number of copies alone that a user has set: %s", async (_what, size, decided) => {
      settings.set("global osd_pool_default_size", size);
      entries.push(...decided);
      hosts = ["n0", "n0"];
      expect(await settled()).toEqual([]);
      expect(reasons.get("pool-profile")).toEqual([
        `the default of ${size} copies was set by an operator and is left unchanged`,
      ]);
    });

    it("raises Ceph's own single copies to a user's default, which stays the user's", async () => {
      settings.set("global osd_pool_default_size", "2");
      entries.push(entry(kinds.poolProfile, { size: 1, minSize: 1 }));
      pools = [pool("rbd", { size: 1 }), pool(".mgr", { size: 1, applications: ["mgr"] })];
      expect(await settled()).toEqual([]);
      hosts = ["n0", "n0", "n0"];
      const body = { size: 2, minSize: 1, only: [".mgr"] };
      expect(await settled()).toMatchObject([{ body }]);
      entries.push(entry(kinds.poolProfile, body));
      pools = [pool(".mgr", { size: 2, applications: ["mgr"] })];
      expect(await settled()).toEqual([]);
    });

    it("looks at Ceph's own pools only: a user's stay as they are", async () => {
      settings.set("global osd_pool_default_size", "1");
      entries.push(entry(kinds.poolProfile, { size: 1, minSize: 1 }));
      pools = [pool("rbd", { size: 0 })];
      expect(await settled()).toEqual([]);
      pools = [pool(".mgr", { size: 0, applications: ["mgr"] })];
      expect(await settled()).toHaveLength(1);
    });
  });
});

describe("what counts", () => {
  it.each<[Partial<OsdTree["osds"][number]>, number]>([
    [{}, 1],
    [{ up: false }, 0],
    [{ reweight: 0 }, 0],
    [{ host: null }, 0],
  ])("as a live OSD: %j", (change, count) => {
    expect(liveOsds({ osds: [{ ...osd("n0", 0), ...change }], hosts: [], buckets: [] })).toHaveLength(count);
  });

  it.each<[string, string[], boolean]>([
    [".mgr", [], true],
    ["device_health_metrics", [], true],
    ["any", ["mgr"], true],
    ["rbd", ["rbd"], false],
    ["mgr", [], false],
  ])("as a pool of Ceph's own: %s with %j is %s", (name, applications, own) => {
    expect(isCephsOwn(name, applications)).toBe(own);
  });
});

describe("hosts that differ much in size", () => {
  beforeEach(() => {
    nodes = 3;
    hosts = ["n0", "n1", "n2"];
    rules = [{ id: 2, name: "microceph_auto_host", failureDomain: "host" }];
    pools = [pool("rbd", { crushRule: 2 })];
    settings.set("global osd_pool_default_crush_rule", "2");
    settings.set("global osd_pool_default_size", "3");
    entries.push(entry(kinds.poolProfile, { size: 3, minSize: 2 }));
    weights = [10, 3, 1];
  });

  it("have CRUSH look more often for places, once", async () => {
    expect(await settled()).toMatchObject([{ kind: kinds.chooseTries, body: { tries: 200 } }]);
    chooseTries = 200;
    expect(await settled()).toEqual([]);
  });

  it("leave more tries than are needed as they are", async () => {
    chooseTries = 1000;
    expect(await settled()).toEqual([]);
  });
});

describe("consent to moving data", () => {
  const grown = (): void => {
    nodes = 3;
    hosts = ["n0", "n1", "n2"];
    settings.set("global osd_pool_default_size", "3");
    entries.push(entry(kinds.poolProfile, { size: 3, minSize: 2 }));
  };

  it("lets little move, and asks for more", async () => {
    grown();
    expect((await settled())[0]?.kind).toBe(kinds.failureDomain);
    expect(estimated.at(-1)).toMatchObject({ moves: [], domain: { to: "host" } });
    wouldMove = 11 * 2 ** 30;
    expect(await settled()).toEqual([]);
    expect(reasons.get(kinds.failureDomain)?.join()).toContain("consent is needed");
  });

  it("spreads the copies over hosts however much moves, but asks before it spreads them over racks", async () => {
    grown();
    format = formatFor.risingProtection;
    expect(await settled(), "the default of 0.4.0 is recorded").toMatchObject([{ body: { size: 3 } }]);
    settings.set("record", "3");
    wouldMove = 20 * 2 ** 40;
    expect(await settled()).toMatchObject([{ body: { from: "osd", to: "host" } }]);
    rules = [{ id: 2, name: "microceph_auto_host", failureDomain: "host" }];
    settings.set("global osd_pool_default_crush_rule", "2");
    pools = [pool("rbd", { crushRule: 2 })];
    osdStates = ["a", "b", "c"].map((zone) => ({ rack: `az.${zone}` }));
    expect(await settled()).toEqual([]);
    expect(reasons.get(kinds.failureDomain)?.join()).toMatch(/3 racks.*consent is needed/);
  });

  it("gives way to a removal that was confirmed, and follows the hosts again once it is over", async () => {
    grown();
    const rule = (id: number, failureDomain: string): CrushRule => ({
      ...{ id, name: `microceph_auto_${failureDomain}`, failureDomain },
    });
    rules = [rule(1, "osd"), rule(2, "host")];
    const at = (id: number): void => {
      settings.set("global osd_pool_default_crush_rule", String(id));
      pools = [pool("rbd", { crushRule: id })];
    };
    at(2);
    const spec = { osd: 2, mode: "drain", at: "", by: peer(0) } as const;
    removals = { "uuid-2": spec };
    expect(await settled(), "nobody confirmed it").toEqual([]);
    specs.set("crush.failure-domain", JSON.stringify(narrowingForRemoval(["uuid-2"])));
    wouldMove = 11 * 2 ** 30;
    expect(await settled(), "however much it moves").toMatchObject([
      { body: { from: "host", to: "osd", pools: ["rbd"] } },
    ]);
    wouldMove = 0;
    at(1);
    expect(await settled(), "its disk is being emptied").toEqual([]);
    hosts = hosts.slice(0, 2);
    removals = {};
    expect(await settled(), "two hosts are left").toEqual([]);
    hosts = ["n0", "n1", "n2"];
    expect(await settled()).toMatchObject([{ body: { from: "osd", to: "host", pools: ["rbd"] } }]);
    at(2);
    removals = { "uuid-3": { ...spec, osd: 1 } };
    expect(await settled(), "another removal needs another confirmation").toEqual([]);
  });

  it("moves what was consented to, until that lapses", async () => {
    grown();
    wouldMove = 11 * 2 ** 30;
    const consent = (until: number): void => {
      specs.set(
        "crush.consent",
        JSON.stringify({ bytes: 12 * 2 ** 30, until: new Date(until).toISOString() }),
      );
    };
    consent(now + 3_600_000);
    expect((await settled())[0]?.kind).toBe(kinds.failureDomain);
    consent(now - 1);
    expect(await settled()).toEqual([]);
  });

  it("puts hosts into their zones before rules follow", async () => {
    grown();
    zones.set("n0", "a");
    buckets = [
      { name: "default", type: "root", parent: null, items: 1 },
      { name: "n0", type: "host", parent: "default", items: 1 },
    ];
    expect((await settled())[0]).toMatchObject({
      kind: kinds.topology,
      body: { op: "place", places: [{ bucket: "n0", rack: "az.a" }] },
    });
  });

  it("plans again when the time is over for which everything must have been the same", async () => {
    grown();
    const made = planners();
    await plan("crush", made);
    expect(again.at(-1)).toBe(options.settleMs);
    now += 1_000;
    await plan("crush", made);
    expect(again.at(-1)).toBe(options.crushPauseMs - 1_000);
  });
});

describe("an adopted Ceph", () => {
  const adopted = { fsid: "00000000-1111-2222-3333-444444444444", monitors: [] };
  async function proposed(): Promise<string[]> {
    const plans = Object.values(planners()).map((one) => one(new AbortController().signal, 1));
    return [...new Set((await Promise.all(plans)).flat().map(({ kind }) => kind))].sort();
  }
  beforeEach(() => {
    entries = [entry("cluster.found", { adopted })];
    nodes = 2;
    monitors = ["n0", "n1", "n7"];
  });

  it("keeps monitors with members' names, and its rules, until the take-over", async () => {
    hosts = ["n0", "n1", "n7"];
    pools = [];
    expect(await proposed()).toEqual([]);
    entries.push(entry(kinds.takeOver, { monitors: monitors.map(placed) }));
    expect(await proposed()).toEqual([kinds.daemon, kinds.failureDomain, kinds.monitorOut]);
  });

  it("loses a disabled monitor only if we made it, and the others have a quorum", async () => {
    services = { mon: { targets: [peer(0)], off: [peer(1)] } };
    expect(await proposed()).toEqual([]);
    entries.push(seated("n1"));
    expect(await proposed()).toEqual([kinds.monitorOut]);
    out = ["n7"];
    expect(await proposed()).toEqual([]);
  });

  it("gets no new monitor map when a member moves and the monitors are silent", async () => {
    entries.push(seated("n0"));
    addresses.set(0, "10.0.0.99");
    silent = true;
    expect([await proposed(), asked]).toEqual([[], []]);
  });

  it("does not keep the vote of a member that leaves", async () => {
    [nodes, voters] = [3, [0, 1, 2]];
    leaving.set(2, "moving");
    expect(await proposed()).toEqual([kinds.voterOut]);
  });
});
