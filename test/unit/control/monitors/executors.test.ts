import { beforeEach, describe, expect, it } from "vitest";
import type { CephCommands, Pool } from "#ceph/command/commands.ts";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { kinds } from "#control/decisions.ts";
import type { Task } from "#control/engine/agent.ts";
import type { Outcome } from "#control/engine/controller.ts";
import type { ExecutorDeps } from "#control/engine/executor-deps.ts";
import { cephExecutors } from "#control/monitors/executors.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { entryId, fsid, handle, osdId, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { gatewayError } from "#state/etcd/gateway-errors.ts";
import type { Entry } from "#state/journal/types.ts";
import { registeredExecutors } from "../registered.ts";
import { memberAt } from "./member-at.ts";

const agent: PeerId = peerId(`12D3KooW${"a".repeat(44)}`);
const cluster = fsid("00000000-1111-2222-3333-444444444444");
const access = {
  ...{ fsid: cluster, adminKey: "admin", publicNetwork: "10.0.0.0/24", clusterNetwork: null },
  monitors: [],
};
const id = entryId("5-a");

/** All that was done, in order; orders, Ceph and etcd in one list. */
let calls: string[];
let entry: Entry;
/** The monitor map and the quorum, as Ceph says them at each asking; the last one stays. */
let maps: { epoch: number; names: string[]; quorum: string[] }[];
let rules: { id: number; name: string }[];
let settings: Map<string, string>;
let pools: Pool[];
let osds: number;
/** What the agent answers to each order. */
let answers: (MicrocephError | null)[];
/** What the agent answers to a cancellation. */
let acknowledges: boolean | MicrocephError;
let removalError: MicrocephError | null;
let voterErrors: Partial<Record<"remove" | "addLearner" | "promote", MicrocephError>>;
let payloads: Json[];
let secrets: Map<string, string>;
/** Services that are wanted. */
let services: Record<string, Json>;
/** What an agent that works on an order waits for. */
let working: Promise<void>;

/** Whether the agent's host has failed, and whether the mesh reaches it. */
let isPastGrace = false;
let holder: string | undefined;
let isAway: boolean;
let isConnected: boolean;

let standbys = ["n2"];
const ceph = {
  quorumStatus: async () => {
    const map = (maps.length > 1 ? maps.shift() : maps[0]) ?? { epoch: 1, names: [], quorum: [] };
    const monitors = map.names.map((name, rank) => ({ name, rank, addresses: [] }));
    return { quorum: map.quorum, monMap: { epoch: map.epoch, fsid: cluster, monitors } };
  },
  secret: async (name: string) => secrets.get(name),
  run: async (words: readonly string[]) => {
    calls.push(words.join(" "));
    return { active_name: "n1", standbys: standbys.map((name) => ({ name })) };
  },
  mdsStat: async () => ({ active: ["n2"], standby: ["n1"], fileSystems: [] }),
  authRemove: async (entity: string) => void calls.push(`forget ${entity}`),
  authGetOrCreate: async (entity: string) => `key of ${entity}`,
  createReplicatedRule: async (name: string) => {
    calls.push(`rule ${name}`);
    rules.push({ id: 9, name });
    return 9;
  },
  crushRules: async () => rules,
  configGet: async (who: string, key: string) => settings.get(`${who} ${key}`),
  configRemove: async (who: string, key: string) => void settings.delete(`${who} ${key}`),
  configSet: async (who: string, key: string, value: string) => {
    calls.push(`set ${key} ${value}`);
    settings.set(`${who} ${key}`, value);
  },
  pools: async () => pools,
  createPool: async (name: string, { pgNum }: { pgNum: number }) =>
    void calls.push(`create ${name} ${pgNum}`),
  enableApplication: async (name: string, application: string) =>
    void calls.push(`enable ${name} ${application}`),
  setPool: async (pool: string, key: string, value: string) =>
    void calls.push(`pool ${pool} ${key} ${value}`),
  osdTree: async () => ({
    osds: Array.from({ length: osds }, (_, n) => ({ id: osdId(n), up: true, reweight: 1, host: `n${n}` })),
  }),
  mgrStat: async () => ({ available: true }),
  osdDf: async () => [],
} as unknown as CephCommands;

beforeEach(() => {
  standbys = ["n2"];
  calls = [];
  answers = [];
  removalError = null;
  voterErrors = {};
  payloads = [];
  acknowledges = true;
  maps = [{ epoch: 3, names: ["n0"], quorum: ["n0"] }];
  rules = [
    { id: 1, name: "microceph_auto_osd" },
    { id: 7, name: "of_a_user" },
  ];
  settings = new Map([["global osd_pool_default_crush_rule", "1"]]);
  pools = [];
  osds = 3;
  services = {};
  working = Promise.resolve();
  isAway = false;
  isPastGrace = false;
  holder = undefined;
  isConnected = true;
});

const deps: ExecutorDeps = {
  ceph: () => ceph,
  secrets: async () => ({ adminKey: "admin", monKey: "mon" }),
  access: async () => access,
  sendTask: async (peer: PeerId, order: Task) => {
    calls.push(`order ${order.number.revision} to ${peer === agent}`);
    payloads.push(order.payload);
    await working;
    const answer = answers.shift() ?? null;
    if (answer) throw answer;
    return null;
  },
  handed: async () => {
    calls.push("handed");
    entry = { ...entry, handed: true };
  },
  restamp: async () => {
    entry = { ...entry, number: { generation: 1, revision: entry.number.revision + 1 } };
    return entry;
  },
  cancel: async () => {
    calls.push("cancel");
    if (acknowledges instanceof MicrocephError) throw acknowledges;
    return acknowledges;
  },
  voters: {
    remove: async (member, name) => {
      if (voterErrors.remove) throw voterErrors.remove;
      calls.push(`remove ${member} ${name}`);
    },
    removeByHandle: async (name) => {
      if (removalError) throw removalError;
      calls.push(`take out ${name}`);
    },
    addLearner: async (name) => {
      if (voterErrors.addLearner) throw voterErrors.addLearner;
      calls.push(`learner ${name}`);
      return [{ handle: name, peer: agent }];
    },
    promote: async (name) => {
      if (voterErrors.promote) throw voterErrors.promote;
      calls.push(`promote ${name}`);
    },
  },
  isGone: () => false,
  isUnreachable: () => isAway,
  members: () =>
    [agent, "other"].map((peer) => ({
      ...{ peer, alive: true, servicesLost: isPastGrace },
      virtualIps: peer === holder ? [{}] : [],
    })) as never,
  isConnected: () => isConnected,
  nextSecrets: async () => ({ adminKey: "admin", monKey: "mon" }),
  storeSecrets: async () => undefined,
  alive: () => new Map(),
  addressesOf: () => [],
  adopt: async () => undefined,
  removals: () => ({}),
  services: () => services,
  callMs: () => 1000,
  current: () => entry,
};

function run(kind: string, body: Json, change: Partial<Entry> = {}): Promise<Outcome> {
  const number = { generation: 1, revision: 5 };
  entry = {
    ...{ id, kind, body, agent, state: "open", number, handed: false, result: null, reason: "" },
    ...{ openedAt: "", closedAt: null, openedNumber: number },
    ...change,
  };
  const executor = cephExecutors(deps, registeredExecutors)[kind];
  if (!executor) throw new Error(`no executor of ${kind}`);
  return executor(entry, new AbortController().signal);
}

const stale = (): MicrocephError => new MicrocephError("STALE_DECISION", "overtaken");
const gone = (): MicrocephError => new MicrocephError("PEER_UNREACHABLE", "gone");

describe("a monitor", () => {
  const body = { handle: "n1", address: "10.0.0.1", monmapEpoch: 3 };
  const joined = { epoch: 4, names: ["n0", "n1"], quorum: ["n0", "n1"] };

  it("is ordered with what its journal must not hold, and done once it is in quorum", async () => {
    maps.push(joined);
    expect(await run(kinds.monitor, body)).toMatchObject({ state: "done", result: { epoch: 4 } });
    expect(calls).toEqual(["handed", "order 5 to true"]);
    expect(payloads).toEqual([{ access, monKey: "mon" }]);
  });

  it("is not done before that", async () => {
    maps.push({ ...joined, quorum: ["n0"] });
    await expect(run(kinds.monitor, body)).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  });

  it.each<[string, string[], string[], boolean]>([
    ["the second of one", ["n0"], ["n0"], true],
    ["the third of two", ["n0", "n2"], ["n0", "n2"], true],
    ["the fourth while one of three is down", ["n0", "n2", "n3"], ["n0", "n2"], false],
    ["the fourth of three", ["n0", "n2", "n3"], ["n0", "n2", "n3"], true],
    ["the fifth while one of four is down", ["n0", "n2", "n3", "n4"], ["n0", "n2", "n3"], true],
  ])("needs a majority that can do without it: %s", async (_what, names, quorum, given) => {
    maps = [
      { epoch: 3, names, quorum },
      { epoch: 4, names: [...names, "n1"], quorum: [...quorum, "n1"] },
    ];
    const { state, reason } = await run(kinds.monitor, body);
    // Who is down may be gone for good: the entry must not stand in the way of its removal.
    if (given) expect(state).toBe("done");
    else expect([state, reason]).toEqual(["abandoned", "2 of 3 monitors are in quorum"]);
    expect(calls.length > 0).toBe(given);
  });

  it("is waited for when it is in the map already, however many are down", async () => {
    maps = [{ epoch: 4, names: ["n0", "n1", "n2"], quorum: ["n0"] }];
    await expect(run(kinds.monitor, body)).rejects.toMatchObject({ code: "NO_QUORUM" });
  });

  it("is dropped, unless it was handed over, when the map is another than the plan's", async () => {
    maps = [{ epoch: 4, names: ["n0"], quorum: ["n0"] }];
    expect(await run(kinds.monitor, body)).toMatchObject({ state: "abandoned", cancelAcknowledged: false });
    expect(calls).toEqual([]);
  });

  it.each<[string, boolean | MicrocephError, object | null]>([
    ["with its agent's promise", true, { state: "abandoned", cancelAcknowledged: true }],
    ["or is done, when its agent has carried it out", false, { state: "done" }],
    ["and never without an answer", gone(), null],
  ])("once handed over, is withdrawn only %s", async (_what, answer, outcome) => {
    maps = [{ epoch: 4, names: ["n0"], quorum: ["n0"] }];
    acknowledges = answer;
    const made = run(kinds.monitor, body, { handed: true });
    if (outcome === null) await expect(made).rejects.toMatchObject({ code: "PEER_UNREACHABLE" });
    else expect(await made).toMatchObject(outcome);
    expect(calls).toEqual(["cancel"]);
  });

  it("whose host went away before it was sent there is for another one", async () => {
    isAway = true;
    const outcome = { state: "abandoned", reason: "n1 went offline before its monitor was created" };
    expect(await run(kinds.monitor, body)).toMatchObject(outcome);
    expect(calls).toEqual([]);
    // Its agent may have started it: when the host is back, it is asked.
    await expect(run(kinds.monitor, body, { handed: true })).rejects.toMatchObject({
      code: "PEER_UNREACHABLE",
    });
  });

  it("is gone on with when it is in the map already, whatever the epoch", async () => {
    maps = [joined];
    expect(await run(kinds.monitor, body, { handed: true })).toMatchObject({ state: "done" });
    expect(calls).toEqual(["handed", "order 5 to true"]);
  });
});

describe("an order", () => {
  const body = { type: "mgr", handle: "n1" };

  it("gets a new number once when its agent calls it overtaken", async () => {
    answers = [stale()];
    expect(await run(kinds.daemon, body)).toMatchObject({ state: "done" });
    expect(calls).toEqual(["handed", "order 5 to true", "order 6 to true"]);
  });

  it("that cannot be sent is not recorded as sent", async () => {
    isConnected = false;
    await expect(run(kinds.daemon, body)).rejects.toMatchObject({ code: "PEER_UNREACHABLE" });
    expect(calls).toEqual([]);
  });

  it("that is overtaken under its newest number too is withdrawn", async () => {
    answers = [stale(), stale()];
    expect(await run(kinds.daemon, body)).toMatchObject({ state: "abandoned", cancelAcknowledged: true });
    expect(calls.at(-1)).toBe("cancel");
  });

  it("to an agent that does not answer stays open", async () => {
    answers = [gone()];
    await expect(run(kinds.daemon, body)).rejects.toMatchObject({ code: "PEER_UNREACHABLE" });
    expect(calls).toEqual(["handed", "order 5 to true"]);
  });

  it.each(["mgr", "mds"])("for a %s carries the key of that daemon", async (type) => {
    await run(kinds.daemon, { type, handle: "n1" });
    expect(payloads).toEqual([{ access, key: `key of ${type}.n1` }]);
  });

  it("for the first monitor carries the secrets, and its result the UUID", async () => {
    const network = { publicNetwork: "10.0.0.0/24", clusterNetwork: null };
    const first = { fsid: cluster, handle: "n1", address: "10.0.0.1", ...network };
    expect(await run(kinds.bootstrap, first)).toMatchObject({ state: "done", result: { fsid: cluster } });
    expect(payloads).toEqual([{ adminKey: "admin", monKey: "mon" }]);
  });
});

describe("a voter", () => {
  it("whose learner went with a recovery is decided on anew: its agent would say again that all is done", async () => {
    const openedNumber = { generation: 1, revision: 4 };
    const number = { generation: 2, revision: 9 };
    const ended = await run(
      kinds.voter,
      { peer: agent, handle: "n1" },
      { openedNumber, number, handed: true },
    );
    expect(ended).toMatchObject({ state: "abandoned", agentGone: true });
    expect(calls).toEqual(["take out n1"]);
  });

  it("is a learner before its agent starts it, and promoted after that", async () => {
    expect(await run(kinds.voter, { peer: agent, handle: "n1" })).toMatchObject({ state: "done" });
    expect(calls).toEqual(["learner n1", "handed", "order 5 to true", "promote n1"]);
    expect(payloads).toEqual([{ members: [{ handle: handle("n1"), peer: agent }] }]);
  });

  it("is not promoted when its agent did not start it", async () => {
    answers = [gone()];
    await expect(run(kinds.voter, { peer: agent, handle: "n1" })).rejects.toThrow("gone");
    expect(calls).not.toContain("promote n1");
  });

  it("whose host goes away before it sits is out of etcd again, so that another can have the seat", async () => {
    isAway = true;
    const outcome = { state: "abandoned", reason: "n1 went offline before it became a voter" };
    expect(await run(kinds.voter, { peer: agent, handle: "n1" })).toMatchObject(outcome);
    expect(calls).toEqual(["learner n1", "take out n1"]);
    // Also while its agent works on it.
    isAway = false;
    working = new Promise(() => undefined);
    const made = run(kinds.voter, { peer: agent, handle: "n1" });
    await expect.poll(() => calls.at(-1)).toBe("order 5 to true");
    isAway = true;
    expect(await made).toMatchObject(outcome);
    expect(calls.at(-1)).toBe("take out n1");
  });

  it("that lost its data is taken out before it comes in anew", async () => {
    await run(kinds.voter, { peer: agent, handle: "n1", replaces: "77" });
    expect(calls.slice(0, 2)).toEqual(["remove 77 n1", "learner n1"]);
  });
});

describe("the addition of a voter", () => {
  const body = { peer: agent, handle: "n1" };
  const unhealthy = gatewayError("etcdserver: unhealthy cluster", "cluster/member/add");
  const behind = gatewayError(
    "etcdserver: can only promote a learner member which is in sync with leader",
    "cluster/member/promote",
  );
  const timeout = gatewayError("etcdserver: request timed out", "cluster/member/add");
  const refused = (cause: RegExp) => ({
    state: "abandoned",
    isRefused: true,
    agentGone: true,
    reason: expect.stringMatching(cause),
  });

  it("is withdrawn if etcd keeps refusing the learner", async () => {
    voterErrors = { addLearner: unhealthy };
    expect(await run(kinds.voter, body)).toMatchObject(
      refused(/^n1 did not become a voter.*unhealthy cluster/),
    );
    expect(calls).toEqual(["take out n1"]);
  });

  /** Has etcd refuse the promotion in nine attempts of one leader, and returns a function for its further attempts. */
  async function lagBehind() {
    voterErrors = { promote: behind };
    // This call also creates the entry.
    await expect(run(kinds.voter, body)).rejects.toBe(behind);
    const executors = cephExecutors(deps, []);
    const attempt = async () => executors[kinds.voter]?.(entry, new AbortController().signal);
    for (let count = 0; count < 9; count += 1) await expect(attempt()).rejects.toBe(behind);
    return attempt;
  }

  it("keeps a learner that needs several minutes to catch up", async () => {
    const attempt = await lagBehind();
    voterErrors = {};
    expect(await attempt()).toMatchObject({ state: "done" });
    expect(calls).not.toContain("take out n1");
  });

  it("is withdrawn with its learner if etcd keeps refusing the promotion, although the agent has finished", async () => {
    acknowledges = false;
    const attempt = await lagBehind();
    expect(await attempt()).toMatchObject(refused(/did not catch up/));
    expect(calls.at(-1)).toBe("take out n1");
  });

  it("stays open until the learner is removed", async () => {
    const attempt = await lagBehind();
    removalError = timeout;
    await expect(attempt()).rejects.toBe(timeout);
    removalError = null;
    expect(await attempt()).toMatchObject(refused(/did not catch up/));
  });

  it.each(["addLearner", "promote"])("stays open if the outcome of %s is unknown", async (step) => {
    voterErrors = { [step]: timeout };
    await expect(run(kinds.voter, body)).rejects.toBe(timeout);
    expect(calls).not.toContain("take out n1");
  });

  it("stays open while the member that it replaces is still a voter", async () => {
    voterErrors = { remove: unhealthy };
    await expect(run(kinds.voter, { ...body, replaces: "77" })).rejects.toBe(unhealthy);
    expect(calls).toEqual([]);
  });
});

describe("the removal of a voter", () => {
  const body = { peer: agent, handle: "n1" };
  const refusal = gatewayError("etcdserver: unhealthy cluster", "cluster/member/remove");
  const timeout = gatewayError("etcdserver: request timed out", "cluster/member/remove");

  it("is withdrawn if etcd keeps refusing it", async () => {
    removalError = refusal;
    expect(await run(kinds.voterOut, body, { agent: null })).toMatchObject({
      state: "abandoned",
      isRefused: true,
      reason: expect.stringMatching(/^n1 remains a voter, .*unhealthy cluster/),
    });
  });

  it("stays open if its outcome is unknown, and is done once etcd no longer lists the voter", async () => {
    removalError = timeout;
    await expect(run(kinds.voterOut, body, { agent: null })).rejects.toBe(timeout);
    removalError = null;
    expect(await run(kinds.voterOut, body, { agent: null })).toMatchObject({ state: "done" });
  });
});

function pool(name: string, change: Partial<Pool> = {}): Pool {
  const shape = { size: 1, minSize: 1, crushRule: 1, pgNum: 1, pgNumSoon: 1, erasure: false };
  return { id: 1, name, ...shape, applications: [], ...change };
}

describe("a wider failure domain", () => {
  const body = { from: "osd", to: "host" };
  const widen = () => run(kinds.failureDomain, body, { agent: null });

  it("moves the default, then the pools under our rule, and no others", async () => {
    pools = [pool(".mgr"), pool("rbd"), pool("theirs", { crushRule: 7 }), pool("ec", { erasure: true })];
    expect(await widen()).toMatchObject({ state: "done", result: { pools: [".mgr", "rbd"] } });
    expect(calls).toEqual([
      "rule microceph_auto_host",
      "set osd_pool_default_crush_rule 9",
      "pool .mgr crush_rule microceph_auto_host",
      "pool rbd crush_rule microceph_auto_host",
    ]);
  });

  it.each<[string, [string, string][]]>([
    ["another rule", [["global osd_pool_default_crush_rule", "7"]]],
    ["Ceph's own choice", []],
    [
      "one for the monitors only",
      [
        ["global osd_pool_default_crush_rule", "1"],
        ["mon osd_pool_default_crush_rule", "7"],
      ],
    ],
  ])("is given up when a user has chosen %s meanwhile", async (_what, chosen) => {
    settings = new Map(chosen);
    pools = [pool("rbd")];
    expect(await widen()).toMatchObject({ state: "abandoned" });
    expect(calls).toEqual([]);
  });

  it("goes on after a crash between the default and the pools", async () => {
    rules.push({ id: 9, name: "microceph_auto_host" });
    settings.set("global osd_pool_default_crush_rule", "9");
    pools = [pool("rbd"), pool(".mgr", { crushRule: 9 })];
    expect(await widen()).toMatchObject({ state: "done", result: { pools: ["rbd"] } });
  });
});

describe("a gateway", () => {
  const body = { type: "rgw", handle: "n1", port: 80 };
  const spec = { port: 80, targets: [agent], count: 0 };
  beforeEach(() => {
    pools = [pool(".rgw.root")];
    services = { rgw: spec };
  });

  it("finds its pools made, small enough for three disks, unless there are some", async () => {
    pools = [];
    await run(kinds.daemon, body);
    const made = calls.flatMap((call) => /^create (\S+) (\d+)$/.exec(call)?.slice(1) ?? []);
    expect(made.slice(-2), "what tells that all are there comes last").toEqual([".rgw.root", "8"]);
    expect(made.reduce((sum, word) => sum + (Number(word) || 0), 0)).toBe(64);
    expect(calls.indexOf("enable .rgw.root rgw")).toBeLessThan(calls.indexOf("handed"));
  });

  it("is a client of its own", async () => {
    expect(await run(kinds.daemon, body)).toMatchObject({ state: "done" });
    expect(payloads).toEqual([{ access, key: "key of client.rgw.n1" }]);
  });

  it("is given up where another program has its port, with the agent's promise", async () => {
    answers = [new MicrocephError("PORT_IN_USE", "another program on n1 listens on port 80")];
    expect(await run(kinds.daemon, body)).toEqual({
      ...{ state: "abandoned", reason: "another program on n1 listens on port 80", cancelAcknowledged: true },
    });
    expect(calls).toEqual(["handed", "order 5 to true", "cancel"]);
  });

  it("is tried again after any other failure", async () => {
    answers = [new MicrocephError("DEADLINE_EXCEEDED", "not in time")];
    await expect(run(kinds.daemon, body)).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  });

  it.each<[string, Json]>([
    ["with other settings", { ...spec, port: 8080 }],
    ["on another host", { ...spec, targets: [peerId(`12D3KooW${"b".repeat(44)}`)] }],
    ["no more", null],
  ])("that is wanted %s does not keep the next decision waiting", async (_how, later) => {
    // Its host never comes to an end with it, or always fails.
    working = new Promise(() => undefined);
    const outcome = run(kinds.daemon, body);
    services = { rgw: later };
    const withdrawn = {
      state: "abandoned",
      reason:
        "this change was skipped, because the service's configuration changed after the change was planned",
    };
    expect(await outcome).toEqual({ ...withdrawn, cancelAcknowledged: true });
    expect(calls).toEqual(["handed", "order 5 to true", "cancel"]);
    expect(await run(kinds.daemon, body), "not begun").toEqual({ ...withdrawn, cancelAcknowledged: false });
    acknowledges = false;
    expect(await run(kinds.daemon, body, { handed: true }), "its host has it").toMatchObject({
      state: "done",
    });
  });

  it("that speaks TLS is given its certificate; without that it is given up", async () => {
    const tls = { port: 443, certificate: "a".repeat(64) };
    secrets = new Map([
      [
        `microceph/rgw-certificate/${tls.certificate}`,
        Buffer.from('{"certificate":"C","key":"K"}').toString("base64"),
      ],
    ]);
    services = { rgw: { ...spec, port: null, tls } };
    expect(await run(kinds.daemon, { ...body, port: null, tls })).toMatchObject({ state: "done" });
    expect(payloads.at(-1)).toMatchObject({ tls: { certificate: "C", key: "K" } });
    secrets.clear();
    expect(await run(kinds.daemon, { ...body, port: null, tls })).toMatchObject({
      ...{ state: "abandoned", reason: "the gateway's certificate is no longer stored" },
    });
  });

  it("of which one is active hands over before it is taken off, if another stands by", async () => {
    const off = (type: string, name: string): Promise<unknown> =>
      run(kinds.daemonOut, { type, handle: name }, { agent: null });
    await off("mgr", "n1");
    standbys = [];
    await off("mgr", "n1");
    await off("mds", "n2");
    await off("mds", "n1");
    expect(calls).toEqual([
      ...["mgr dump", "mgr fail n1", "forget mgr.n1", "mgr dump", "forget mgr.n1"],
      ...["mds fail n2", "forget mds.n2", "forget mds.n1"],
    ]);
  });

  it("that is taken off loses its key", async () => {
    const off = await run(kinds.daemonOut, { type: "rgw", handle: "n1" }, { agent: null });
    expect(off).toMatchObject({ state: "done" });
    expect(calls).toEqual(["forget client.rgw.n1"]);
  });
});

describe("an NFS gateway", () => {
  const told = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
  const body = { type: "nfs", handle: "n1", ...told };
  beforeEach(() => {
    services = { nfs: { ...told, targets: [], count: 1 } };
  });

  it("is one of its service to Ceph, whatever its host, and finds a pool for what it must not forget", async () => {
    expect(await run(kinds.daemon, { ...body, rank: 2 })).toMatchObject({ state: "done" });
    expect(payloads).toEqual([{ access, key: "key of client.nfs.share.2" }]);
    expect(calls.slice(0, 2)).toEqual(["create .nfs 1", "enable .nfs nfs"]);
    pools = [pool(".nfs", { applications: ["nfs"] })];
    calls = [];
    await run(kinds.daemon, { ...body, rank: 2 });
    expect(calls[0]).toBe("handed");
  });

  it("is not made without a rank", async () => {
    expect(await run(kinds.daemon, body)).toMatchObject({ state: "abandoned" });
    expect(payloads).toEqual([]);
  });

  it("that is taken off loses its key: if it lives, it opens nothing, and another may have its rank", async () => {
    const off = { type: "nfs", handle: "n1", nfs: { cluster: "share", rank: 2 } };
    expect(await run(kinds.daemonOut, off, { agent: null })).toMatchObject({ state: "done" });
    expect(calls).toEqual(["forget client.nfs.share.2"]);
  });
});

describe("a pool profile", () => {
  const profile = (size: number, minSize: number) =>
    run(kinds.poolProfile, { size, minSize }, { agent: null });

  it("sets what new pools get", async () => {
    await profile(1, 1);
    expect(Object.fromEntries(settings)).toMatchObject({
      "global osd_pool_default_size": "1",
      "global mon_allow_pool_size_one": "true",
    });
    settings.set("global osd_pool_default_min_size", "1");
    await profile(3, 2);
    expect(settings.has("global osd_pool_default_min_size")).toBe(false);
    settings.set("global osd_pool_default_min_size", "3");
    await profile(3, 2);
    expect(settings.get("global osd_pool_default_min_size"), "the owner's").toBe("3");
    expect(calls.join(), "no record without the format").not.toContain("config-key");
    expect(settings.has("global mon_allow_pool_size_one")).toBe(false);
  });

  it("leaves what a user allows beside more copies", async () => {
    await profile(3, 2);
    settings.set("global mon_allow_pool_size_one", "true");
    await profile(2, 1);
    expect(settings.get("global mon_allow_pool_size_one")).toBe("true");
  });

  it("has Ceph's own pools keep no more copies than the OSDs that stay can hold", async () => {
    pools = [pool(".mgr", { size: 3 }), pool("rbd", { size: 3, applications: ["rbd"] })];
    osds = 3;
    await run(kinds.poolProfile, { size: 2, minSize: 1, most: 2 }, { agent: null });
    expect(calls.filter((call) => call.startsWith("pool"))).toEqual([
      "pool .mgr size 2",
      "pool .mgr min_size 1",
    ]);
    await run(kinds.poolProfile, { size: 3, minSize: 2, most: 1 }, { agent: null });
    expect(settings.get("global mon_allow_pool_size_one")).toBe("true");
  });

  it("raises none of them beyond that", async () => {
    pools = [pool(".mgr", { size: 1 })];
    osds = 3;
    await run(kinds.poolProfile, { size: 3, minSize: 2, most: 2 }, { agent: null });
    expect(calls.filter((call) => call.startsWith("pool"))).toEqual([
      "pool .mgr size 2",
      "pool .mgr min_size 1",
    ]);
  });

  it.each<[string, Pool, number, number, number, string[]]>([
    ["raises Ceph's own", pool(".mgr"), 3, 2, 3, ["pool .mgr size 3", "pool .mgr min_size 2"]],
    ["never lowers one", pool(".mgr", { size: 3 }), 1, 1, 3, []],
    ["leaves one that is so already", pool(".mgr", { size: 2 }), 2, 1, 3, []],
    ["leaves a user's", pool("rbd", { applications: ["rbd"] }), 3, 2, 3, []],
    ["raises none beyond the OSDs there are: it would stop to take writes", pool(".mgr"), 3, 2, 1, []],
  ])("%s", async (_what, one, size, minSize, live, changes) => {
    pools = [one];
    osds = live;
    expect(await profile(size, minSize)).toMatchObject({ state: "done" });
    expect(calls.filter((call) => call.startsWith("pool"))).toEqual(changes);
  });
});

it("every kind of decision about Ceph has an executor, but the take-over, which is only recorded", () => {
  const executors = cephExecutors(deps, registeredExecutors);
  expect(Object.values(kinds).filter((kind) => !(kind in executors))).toEqual([kinds.takeOver]);
});

it("closes the deployment of a gateway that follows the virtual IP if its host fails meanwhile", async () => {
  const settings = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
  services = {
    nfs: { ...settings, targets: [], count: 1, followsVip: true },
    ingress: { vip: "192.0.2.10", prefix: 24, port: 80, targets: [], count: 2 },
  };
  working = new Promise(() => undefined);
  const outcome = run(kinds.daemon, { type: "nfs", handle: "n1", ...settings, rank: 0 });
  await expect.poll(() => calls).toContain("handed");
  isAway = true;
  expect(await outcome).toMatchObject({ state: "done", result: { unconfirmed: true } });
});

describe("the deployment of a gateway whose host has failed", () => {
  const settings = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
  const deploy = (placement: object) => {
    services = { nfs: { ...settings, ...placement } };
    isAway = true;
    isConnected = false;
    return run(kinds.daemon, { type: "nfs", handle: "n1", ...settings, rank: 0 });
  };

  it("ends after the grace period, so that the gateway can be removed from that host", async () => {
    await expect(deploy({ targets: [], count: 2 })).rejects.toMatchObject({ code: "PEER_UNREACHABLE" });
    isPastGrace = true;
    expect(await deploy({ targets: [], count: 2 })).toMatchObject({ result: { unconfirmed: true } });
  });

  it("waits for a host that the operator has named", async () => {
    isPastGrace = true;
    await expect(deploy({ targets: [agent], count: 0 })).rejects.toMatchObject({ code: "PEER_UNREACHABLE" });
  });
});

it("ends a failing deployment once the virtual IP has left its host", async () => {
  const settings = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
  services = {
    nfs: { ...settings, targets: [], count: 1, followsVip: true },
    ingress: { vip: "192.0.2.10", prefix: 24, port: 80, targets: [], count: 2 },
  };
  const deploy = () => {
    answers.push(new MicrocephError("DISK_FULL", "no free space"));
    return run(kinds.daemon, { type: "nfs", handle: "n1", ...settings, rank: 0 });
  };
  holder = agent;
  await expect(deploy()).rejects.toMatchObject({ code: "DISK_FULL" });
  holder = "other";
  expect(await deploy()).toMatchObject({ state: "done", result: { unconfirmed: true } });
});

describe.each([kinds.monitor, kinds.monitorOut])("%s while the monitors do not answer", (kind) => {
  function runWithHostAt(address: string): Promise<Outcome> | undefined {
    const number = { generation: 1, revision: 5 };
    const body = { peer: agent, handle: "n2", address: "10.0.0.2", monmapEpoch: 3 };
    entry = {
      ...{ id, kind, body, agent: null, state: "open", number, openedNumber: number },
      ...{ handed: false, result: null, reason: "", openedAt: "", closedAt: null },
    };
    const monitors = [0, 1].map((n) => ({ name: `n${n}`, addresses: monitorAddresses(`10.0.0.${n}`) }));
    const silent: ExecutorDeps = {
      ...deps,
      ceph: () => ({
        ...ceph,
        quorumStatus: () => Promise.reject(new MicrocephError("CEPH_UNREACHABLE", "silent")),
      }),
      access: async () => ({ ...access, monitors }),
      members: () => [memberAt("n0", "10.0.0.0"), memberAt("n1", address)],
    };
    return cephExecutors(silent, [])[kind]?.(entry, new AbortController().signal);
  }

  it("stays open if every host has kept its address", async () => {
    await expect(runWithHostAt("10.0.0.1")).rejects.toMatchObject({ code: "CEPH_UNREACHABLE" });
  });

  it("is withdrawn if it would block the monitors' move", async () => {
    expect(await runWithHostAt("10.0.0.91")).toMatchObject({ state: "abandoned" });
  });
});

describe("the removal of a monitor", () => {
  const names = ["n0", "n1", "n2", "n3"];

  /** Removes n1. The quorum is `after` once a host has executed a task. */
  async function remove(before: string[], after: string[], change: Partial<ExecutorDeps> = {}, map = names) {
    maps = [{ epoch: 3, names: map, quorum: before }];
    const monRemove = async (name: string): Promise<void> => {
      calls.push(`remove ${name}`);
      maps = [{ epoch: 4, names: map.filter((one) => one !== name), quorum: after }];
    };
    const executors = cephExecutors(
      {
        ...deps,
        ceph: () => ({ ...ceph, monRemove }),
        alive: () => new Map(map.map((name) => [name, name as PeerId])),
        sendTask: async (peer) => {
          calls.push(`task ${peer}`);
          maps = [{ epoch: 3, names: map, quorum: after }];
          return null;
        },
        ...change,
      },
      [],
    );
    const number = { generation: 1, revision: 5 };
    entry = {
      ...{ id, kind: kinds.monitorOut, body: { peer: agent, handle: "n1", monmapEpoch: 3 }, agent: null },
      ...{ state: "open", number, openedNumber: number, handed: false },
      ...{ result: null, reason: "", openedAt: "", closedAt: null },
    };
    const outcome = await executors[kinds.monitorOut]?.(entry, new AbortController().signal);
    return [...calls, outcome?.state];
  }

  it("stops the monitor first, and has the next leader call an election", async () => {
    expect(await remove(names, ["n0", "n2", "n3"])).toEqual(["task n1", "task n0", "remove n1", "done"]);
  });

  it("stops no monitor that the present quorum needs", async () => {
    expect(await remove(["n0", "n1", "n2"], ["n0", "n2"])).toEqual(["remove n1", "done"]);
    calls = [];
    expect(await remove(["n0", "n1"], ["n0"], {}, ["n0", "n1"])).toEqual(["remove n1", "done"]);
  });

  it("checks the quorum again after the stop", async () => {
    const [three, five] = [
      ["n0", "n2", "n3"],
      [...names, "n4"],
    ];
    expect(await remove(five, three.slice(0, 2), {}, five)).toEqual(["task n1", "task n0", "abandoned"]);
  });

  it("continues if the host does not answer", async () => {
    const sendTask = (): Promise<Json> => Promise.reject(gone());
    expect(await remove(names, names, { sendTask })).toEqual(["remove n1", "done"]);
  });
});
