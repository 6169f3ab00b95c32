import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { budgetFact } from "#features/cluster/memory/memory-facts.ts";
import { features } from "#features/features.ts";
import { pendingRebootFact } from "#features/lifecycle/host-updates/reboot-needed.ts";
import { foundDisksFact } from "#features/lifecycle/members/found-disks.ts";
import { otherDisksFact } from "#features/monitoring/incidents/devices/other-disks.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { declarationsOf } from "#node/feature.ts";
import { failedProbesFact } from "#node/member/facts/crash-loops.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { MemberReconcilers } from "#node/member/member-reconcilers.ts";
import { alignedDelayMs } from "#process/periodic-task.ts";
import { exportKey } from "#test/support/entry-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { newestFormat } from "#version/formats.ts";
import { registeredKinds } from "../../control/registered.ts";
import { daemonEntry } from "../../control/services/daemon-entry.ts";

const voter: PeerId = peerId(`12D3KooW${"b".repeat(44)}`);
const access = {
  fsid: "00000000-1111-2222-3333-444444444444",
  adminKey: "k",
  publicNetwork: "10.0.0.0/24",
  clusterNetwork: null,
  monitors: [],
};

let facts: Parameters<MemberContext["document"]["setFacts"]>[0][];
let units: { unit: string; state: string; reason: string; restarts: number; since: number }[];
let address: string;
let entries: { kind: string; state: string }[];
let connected: PeerId[];
let asked: PeerId[];
let configured: unknown[];
let answer: Json;
let maps: number;
let hasCommands: boolean;
let reconcilers: MemberReconcilers;
let clock: number;
let cephAnswers: boolean;
let moves: (string | null)[];
let clients: Record<string, string>[];
let reconnected: string[];

const bootstrapped = {
  kind: "ceph.bootstrap",
  state: "done",
  body: {
    fsid: "00000000-1111-2222-3333-444444444444",
    handle: "n1",
    address: "10.0.0.1",
    publicNetwork: "10.0.0.0/24",
    clusterNetwork: null,
  },
};

function runtime(): MemberContext {
  const added: Record<string, object> = {
    ingress: {
      get isHere() {
        return hasIngress;
      },
      updateBackends: async (front: {
        backends: readonly { handle: string }[];
        certificate: string | null;
      }) => {
        followed.push(
          [...front.backends.map(({ handle }) => handle), front.certificate?.slice(0, 3) ?? []].flat().join(),
        );
        if (unreachable) throw new Error("no ingress");
      },
    },
    smb: { handover: {} },
    nfs: {
      isHere: true,
      updateExports: async (exports: readonly { pseudo: string }[]) => {
        exported.push(exports.map(({ pseudo }) => pseudo).join());
        return true;
      },
    },
  };
  const daemonOf = ({ type }: { type: string }) =>
    Object.assign(added[type] ?? {}, {
      remove: async (by: { revision: number }) => dropped(type, by.revision),
    });
  const tls = () =>
    certificate === null ? {} : { tls: { port: 443, certificate: certificate.padEnd(64, "0") } };
  const gateways = () =>
    backends.map(({ handle }, index) =>
      daemonEntry(100 + index, { type: "rgw", handle, port: 80, ...tls() }),
    );
  const home = {
    id: 7,
    pseudo: "/home",
    fs: "home",
    path: "/",
    readOnly: false,
    squash: "none",
    clients: [],
  };
  const cephNode = {
    repairFiles: async () => undefined,
    kinds: registeredKinds,
    daemons: {
      of: daemonOf,
      all: () => registeredKinds.daemons.map((kind) => ({ kind, daemon: daemonOf(kind) })),
    },
    applyClientOptions: async (options: Record<string, string>) => {
      clients.push(options);
      return true;
    },
    get access() {
      return configured.at(-1) ?? null;
    },
    get commands() {
      const monMap = async () => {
        maps += 1;
        return { monitors: [] };
      };
      return hasCommands ? { monMap, reconnect: () => void reconnected.push("reconnect") } : null;
    },
    configure: async (given: unknown) => void configured.push(given),
    applyMonMap: async () => undefined,
    applyNetworks: async ({ id, publicNetwork }: { id: string; publicNetwork: string }) => {
      networks.push(`${id} ${publicNetwork}`);
      return false;
    },
    applyMove: async (move: { id: string } | null) => {
      moves.push(move?.id ?? null);
      return false;
    },
    osds: async () => [],
    deps: { paths: cephPaths("/nonexistent"), runner: { list: async () => units }, memory: new Map() },
  };
  return partialMember({
    get reconcilers() {
      return reconcilers;
    },
    handle: "n1",
    options: { settings: { name: "n1", lobbyPort: 7443 } },
    mesh: {
      port: 7444,
      connected: () => connected,
      request: async (peer: PeerId) => {
        asked.push(peer);
        return answer;
      },
    },
    self: "self",
    presence: { unreached: () => [...unreached], stateOf: () => undefined },
    journal: {
      entries: () => [...entries, ...gateways()],
      members: () => new Map(backends.map(({ handle }) => [handle, { handle }])),
    },
    document: {
      flushFacts: () => undefined,
      setFacts: (said) => void facts.push(said),
      view: () => ({
        nodes: facts.length === 0 ? {} : { self: facts.at(-1) },
        services: { rgw: { targets: [], count: 0, port: 80, ...tls() }, [exportKey(home.pseudo)]: home },
        settings: { "client-config._all.rbd_cache": "true", "client-config.n2.rbd_cache": "false" },
      }),
    },
    voter: {},
    voters: () => [voter],
    publicNetwork: () => "10.0.0.0/24",
    publicAddress: () => "10.0.0.2",
    cephView: { refresh: () => undefined, answers: cephAnswers },
    deps: {
      cephNode,
      log: pino({ level: "silent" }),
      store: { requiredFormat: () => newestFormat },
      versions: { ceph: "19", etcd: "3" },
      interfaces: () => [{ name: "eth0", address, cidr: `${address}/24`, defaultRoute: true }],
      disks: () => [],
      partitions: () => [],
      now: () => 0,
      steadyNow: () => clock,
      declarations: declarationsOf(features),
      reconcilers: features.flatMap((one) => one.reconcilers ?? []),
    },
  });
}

let backends: { handle: string }[];
let certificate: string | null;
let exported: string[];
let networks: string[];
let followed: string[];
let unreachable: boolean;
let hasIngress: boolean;
let unreached: PeerId[];
let drops: string[];

function dropped(service: string, revision: number): boolean {
  drops.push(`${service} ${revision}`);
  return true;
}

beforeEach(() => {
  unreached = [];
  units = [];
  backends = [];
  certificate = null;
  followed = [];
  exported = [];
  networks = [];
  unreachable = false;
  hasIngress = true;
  drops = [];
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  facts = [];
  clock = 0;
  cephAnswers = false;
  moves = [];
  clients = [];
  reconnected = [];
  address = "10.0.0.1";
  entries = [];
  connected = [voter];
  asked = [];
  configured = [];
  answer = access;
  maps = 0;
  hasCommands = false;
  reconcilers = new MemberReconcilers(runtime());
});
afterEach(() => {
  reconcilers.stop();
  vi.useRealTimers();
});

/** Everything that was begun has ended: the fakes wait for nothing. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("what a member says of its daemons", () => {
  const gateway = { unit: "rgw.n1", state: "running", reason: "", restarts: 0, since: 0 };
  const saidAfter = async (ms: number): Promise<(typeof facts)[number] | undefined> => {
    vi.advanceTimersByTime(alignedDelayMs(ms));
    await settle();
    return facts.at(-1);
  };

  it("is read once a minute while they are well, and at once after a change", async () => {
    reconcilers.start();
    await settle();
    units = [gateway];
    expect((await saidAfter(50_000))?.services).toEqual([]);
    expect((await saidAfter(10_000))?.services).toEqual(["rgw"]);
    units = [];
    reconcilers.publishFacts();
    await settle();
    expect(facts.at(-1)?.services).toEqual([]);
  });

  it("is read once more, after a pause, for many changes in a row", async () => {
    for (const unit of ["rgw.n1", "mds.n1", "mgr.n1"]) {
      units = [{ ...gateway, unit }];
      reconcilers.publishFacts();
      await settle();
    }
    await expect
      .poll(() => facts.map(({ services }) => services), { timeout: 10_000 })
      .toEqual([["rgw"], ["mgr"]]);
  });

  it("stays the same through the turns of a crash loop, until the daemon has run for a while", async () => {
    reconcilers.start();
    for (const state of ["waiting", "running"]) {
      units = [{ ...gateway, state, restarts: 2 }];
      await reconcilers.settleFacts();
      expect(facts.at(-1)?.failing, state).toEqual(["rgw"]);
    }
    units = [{ ...gateway, restarts: 2, since: -10_000 }];
    expect((await saidAfter(10_000))?.failing).toEqual([]);
  });

  it("stays the same while the attempts of a crash loop take longer than the usual probation", async () => {
    reconcilers.start();
    const turns = [
      { unit: "mds.n1", state: "running", restarts: 1, since: -90_000 },
      { unit: "mds.n1", state: "waiting", restarts: 1, since: -60_000 },
      { unit: "mds.n1", state: "running", restarts: 2, since: -55_000 },
      { unit: "mds.n1", state: "waiting", restarts: 2, since: -25_000 },
      { unit: "mds.n1", state: "running", restarts: 3, since: -20_000 },
    ];
    for (const turn of turns) {
      units = [{ ...gateway, ...turn }];
      await reconcilers.settleFacts();
    }
    expect(facts.at(-1)?.failing).toEqual(["mds"]);
  });
});

describe("a feature's fact", () => {
  const pendingReboot = { reason: "a new kernel", since: "2027-01-01T00:00:00.000Z" };
  const memory = {
    totalBytes: 8,
    limitedByCgroup: false,
    budgetBytes: 6,
    plannedBytes: 4,
    minimumBytes: 2,
    recommendedBytes: 4,
    daemons: [],
  };
  const published = async (): Promise<unknown> => {
    await reconcilers.settleFacts();
    return facts.at(-1);
  };

  it("survives a restart only if its feature keeps it, and until it is withdrawn", async () => {
    const foundDisks = [{ member: "n2", osds: [1], wasSeenOnline: false }];
    const otherDisks = [{ name: "sda", model: "", serial: "", bytes: 1, signs: [], hasSmart: true }];
    const notAnswering = [{ service: "rgw", problem: "hangs", lastError: null }];
    const kept = { pendingReboot, foundDisks, otherDisks, memory };
    reconcilers.report(pendingRebootFact, pendingReboot);
    reconcilers.report(foundDisksFact, foundDisks);
    reconcilers.report(otherDisksFact, otherDisks);
    reconcilers.report(budgetFact, memory);
    reconcilers.report(failedProbesFact, notAnswering);
    expect(await published()).toMatchObject({ ...kept, notAnswering });

    reconcilers = new MemberReconcilers(runtime());
    expect(await published()).toMatchObject(kept);
    expect(await published()).not.toHaveProperty("notAnswering");

    reconcilers.report(pendingRebootFact, null);
    reconcilers.report(foundDisksFact, []);
    expect(await published()).not.toHaveProperty("pendingReboot");
    expect(await published()).not.toHaveProperty("foundDisks");
  });

  it("is not published if a released member would reject it", async () => {
    reconcilers.report(pendingRebootFact, pendingReboot);
    await published();
    reconcilers.report(pendingRebootFact, { ...pendingReboot, reason: "x".repeat(301) });
    expect(await published()).toMatchObject({ pendingReboot });
  });

  it("can depend on other facts: a pending budget is held back only while the monitor crashes", async () => {
    const pending = { ...memory, daemons: [{ type: "mon", count: 1, bytes: 1, source: "pending" }] };
    units = [{ unit: "mon.n1", state: "waiting", reason: "", restarts: 2, since: 0 }];
    reconcilers.report(budgetFact, memory);
    await published();
    reconcilers.report(budgetFact, pending);
    expect(await published()).toMatchObject({ memory });
    units = [];
    expect(await published()).toMatchObject({ memory: pending });
  });
});

describe("what a member sees to", () => {
  it("names a member that it does not reach, and takes that back when it answers", async () => {
    unreached = [voter];
    await reconcilers.settleFacts();
    expect(facts.at(-1)).toMatchObject({ unreached: [voter] });
    unreached = [];
    reconcilers.unreachedChanged();
    await settle();
    expect(facts.at(-1)).not.toHaveProperty("unreached");
  });

  it("says what it is at the start, and again when that has changed without a word", async () => {
    reconcilers.start();
    await settle();
    expect(facts.at(-1)?.addresses).toEqual(["10.0.0.1"]);
    address = "10.0.0.2";
    vi.advanceTimersByTime(alignedDelayMs(10_000));
    await settle();
    expect(facts.at(-1)?.addresses).toEqual(["10.0.0.2"]);
    reconcilers.stop();
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each<[string, () => void, number]>([
    ["not before Ceph is there", () => undefined, 0],
    ["not while it is being made", () => entries.push({ kind: "ceph.bootstrap", state: "open" }), 0],
    ["once it is", () => entries.push(bootstrapped), 1],
  ])("asks a voter how to reach Ceph: %s", async (_what, arrange, times) => {
    arrange();
    reconcilers.start();
    await settle();
    expect(asked).toHaveLength(times);
    reconcilers.reconcile();
    await settle();
    // It knows now, and asks no more.
    expect(asked).toHaveLength(times);
    expect(configured).toHaveLength(times);
  });

  it("asks nobody while no voter is connected, and again after an answer that is none", async () => {
    entries.push(bootstrapped);
    connected = [];
    reconcilers.start();
    await settle();
    expect(asked).toEqual([]);
    connected = [voter];
    answer = null;
    reconcilers.reconcile();
    await settle();
    answer = access;
    reconcilers.reconcile();
    await settle();
    expect(asked).toEqual([voter, voter]);
    expect(configured).toEqual([access]);
  });

  it("asks another member where the monitors are when they do not answer for long", async () => {
    entries.push(bootstrapped);
    configured.push(access);
    hasCommands = true;
    reconcilers.start();
    clock = 30_000;
    reconcilers.reconcile();
    await settle();
    expect(asked).toEqual([]);
    clock = 30_001;
    answer = { ...access, publicNetwork: "10.9.0.0/24" };
    reconcilers.reconcile();
    await settle();
    expect(configured.at(-1)).toEqual(answer);
    expect(reconnected).toHaveLength(1);
    clock = 60_000;
    reconcilers.reconcile();
    await settle();
    expect(asked).toHaveLength(1);
  });

  it("takes no network from a member that knows less of the decisions than this one", async () => {
    const body = { publicNetwork: "10.9.0.0/24", clusterNetwork: "10.8.0.0/24", monitors: [] };
    const monitors = [{ name: "n1", peer: voter, addresses: [] }];
    entries.push(bootstrapped);
    entries.push({
      id: "8-a",
      body: { ...body, monitors },
      kind: "ceph.renumber",
      state: "done",
    } as never);
    configured.push(access);
    reconcilers.start();
    clock = 30_001;
    answer = { ...access, adminKey: "another" };
    reconcilers.reconcile();
    await settle();
    const { publicNetwork, clusterNetwork } = body;
    expect(configured.at(-1)).toEqual({ ...access, adminKey: "another", publicNetwork, clusterNetwork });
  });

  it("has Ceph's daemons follow the last renumbering that is done", async () => {
    configured.push(access);
    const body = {
      publicNetwork: "10.9.0.0/24",
      clusterNetwork: null,
      monitors: [{ name: "n1", peer: voter, addresses: [] }],
    };
    reconcilers.start();
    entries.push({ id: "7-a", body, kind: "ceph.renumber", state: "open" } as never);
    await settle();
    reconcilers.journalChanged();
    await settle();
    entries.push({ id: "8-a", body, kind: "ceph.renumber", state: "done" } as never);
    reconcilers.journalChanged();
    await settle();
    expect(moves).toEqual([null, "8-a"]);
    // Whatever another member said of the networks meanwhile.
    expect(networks).toEqual(["8-a 10.9.0.0/24"]);
  });

  it("reads the monitor map anew when a monitor was decided, and one reading at a time", async () => {
    hasCommands = true;
    reconcilers.applyMonMap();
    reconcilers.applyMonMap();
    await settle();
    expect(maps).toBe(1);
    entries.push({ kind: "ceph.mon", state: "done" });
    reconcilers.journalChanged();
    await settle();
    reconcilers.journalChanged();
    await settle();
    expect(maps).toBe(2);
  });

  it("tells its ingress of gateways that come and go, once of each change, and again after a failure", async () => {
    reconcilers.start();
    await settle();
    backends = [{ handle: "n2" }];
    reconcilers.documentChanged();
    reconcilers.journalChanged();
    await settle();
    unreachable = true;
    backends = [{ handle: "n2" }, { handle: "n3" }];
    reconcilers.documentChanged();
    await settle();
    unreachable = false;
    reconcilers.reconcile();
    await settle();
    certificate = "abc";
    reconcilers.documentChanged();
    await settle();
    expect(followed).toEqual(["", "n2", "n2,n3", "n2,n3", "n2,n3,abc"]);
  });

  it("does not look for gateways where there is no ingress, and does once there is", async () => {
    hasIngress = false;
    backends = [{ handle: "n2" }];
    reconcilers.start();
    await settle();
    expect(followed).toEqual([]);
    hasIngress = true;
    reconcilers.documentChanged();
    await settle();
    expect(followed).toEqual(["n2"]);
  });

  it("stops what was taken off this node, and nothing of another", async () => {
    const off = (type: string, handle: string, revision: number) => {
      const number = { generation: 1, revision };
      const body = { type, handle };
      entries.push({
        number,
        openedNumber: number,
        body,
        kind: "ceph.daemon-out",
        state: "done",
      } as never);
    };
    off("rgw", "n1", 5);
    off("ingress", "n2", 6);
    off("mds", "n1", 7);
    reconcilers.journalChanged();
    await settle();
    expect(drops).toEqual(["mds 7", "rgw 5"]);
  });

  it("tells clients on its host what the document says, from its start on", async () => {
    reconcilers.start();
    await settle();
    expect(clients).toEqual([{ rbd_cache: "true" }]);
  });

  it("its NFS gateway shows what is exported", () => {
    new MemberReconcilers(runtime()).documentChanged();
    expect(exported).toEqual(["/home"]);
  });
});
