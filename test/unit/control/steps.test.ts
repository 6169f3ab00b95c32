import { Buffer } from "node:buffer";
import { once } from "node:events";
import { mkdir, readdir, readFile } from "node:fs/promises";
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { CephCommands, MonMap } from "#ceph/command/commands.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { storedKey } from "#ceph/daemons/keyed-daemon.ts";
import { prepareMon, startMon } from "#ceph/daemons/mon/mon.ts";
import { CephNode } from "#control/ceph-node.ts";
import { kinds } from "#control/decisions.ts";
import type { Step, Task } from "#control/engine/agent.ts";
import { cephSteps, cephUndo } from "#control/steps.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { entryId, fsid, handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { after, type FakeNode, fakeNode, nothing } from "../ceph/daemons/fake-node.ts";
import { registeredKinds } from "./registered.ts";

const key = makeCephKey((size) => new Uint8Array(size), 0);
const cluster = fsid("00000000-1111-2222-3333-444444444444");
const self = handle("n1");
const access = {
  fsid: cluster,
  adminKey: key,
  publicNetwork: "10.0.0.0/24",
  clusterNetwork: null,
  monitors: [{ name: "n0", addresses: [{ type: "v2" as const, address: "10.0.0.10:3300" }] }],
};
const monitorOrder = { handle: self, address: "10.0.0.1", monmapEpoch: 3 };

let fake: FakeNode;
let node: CephNode;
let memory: Map<string, Json>;
/** What the monitors' map says; an error when they do not answer. */
let map: MonMap | MicrocephError;
/** What was asked of Ceph, in order. */
let asked: string[];
let settings: Map<string, string>;
/** With which a monitor's store was made last. */
let keyring: string;
let socket: Server | undefined;

function mapOf(...names: string[]): MonMap {
  const monitors = names.map((name, rank) => ({ name, rank, addresses: [] }));
  return { epoch: 4, fsid: cluster, monitors };
}

/** The monitor of this node, answering on its admin socket. */
function monitorSays(quorum: readonly string[], ...names: string[]): Promise<void> {
  return monitorIs("probing", quorum, names);
}

async function monitorIs(
  state: string,
  quorum: readonly string[],
  names: readonly string[],
  endpoints: Readonly<Record<string, string>> = {},
): Promise<void> {
  const mons = names.map((name, rank) => ({
    ...{ name, rank },
    public_addrs: { addrvec: name in endpoints ? [{ type: "v2", addr: endpoints[name], nonce: 0 }] : [] },
  }));
  const status = JSON.stringify({
    ...{ name: self, rank: names.indexOf(self), state, election_epoch: 1 },
    quorum: quorum.map((name) => names.indexOf(name)),
    monmap: { epoch: 4, fsid: cluster, mons },
  });
  const head = Buffer.alloc(4);
  head.writeUInt32BE(Buffer.byteLength(status));
  socket = createServer((stream) => {
    stream.on("error", () => undefined);
    stream.once("data", () => stream.end(Buffer.concat([head, Buffer.from(status)])));
  });
  await mkdir(fake.deps.paths.run, { recursive: true });
  await new Promise<void>((ready) => socket?.listen(fake.deps.paths.adminSocket("mon", self), ready));
}

beforeEach(async () => {
  memory = new Map();
  asked = [];
  settings = new Map();
  map = mapOf("n0");
  fake = await fakeNode(async (_, args) => {
    if (args.includes("ceph-mon")) {
      keyring = await readFile(after(args, "--keyring"), "utf8");
      await mkdir(join(after(args, "--mon-data"), "store.db"));
    }
    return nothing;
  });
  const ceph = {
    stop: async () => undefined,
    monMap: async () => {
      asked.push("monMap");
      if (map instanceof MicrocephError) throw map;
      return map;
    },
    createReplicatedRule: async () => 1,
    configGet: async (who: string, name: string) => settings.get(`${who} ${name}`),
    configSet: async (who: string, name: string, value: string) => void settings.set(`${who} ${name}`, value),
  } as unknown as CephCommands;
  node = new CephNode(self, {
    kinds: registeredKinds,
    ...fake.deps,
    memory: {
      get: (name) => memory.get(name),
      put: (name, value) => void memory.set(name, value),
      delete: (name) => void memory.delete(name),
    },
    commands: () => ceph,
    addressIn: () => "10.0.0.1",
    interfaceIn: () => "eth0",
    hasAddress: () => true,
    extraConfig: undefined,
  });
});

afterEach(async () => {
  socket?.close();
  socket = undefined;
  await fake.remove();
});

const stores = (): Promise<string[]> => readdir(join(fake.deps.paths.data, "mon")).catch(() => []);

function order(kind: string, body: Json, payload: Json): Task {
  const number = { generation: 1, revision: 5 };
  return { entry: entryId("5-a"), kind, number, body, payload };
}

/** Run a step; `confirm` says whether the decision is still open. */
async function run(kind: string, body: Json, payload: Json, confirm: () => Promise<void>): Promise<Json> {
  const step = cephSteps(node)[kind] as Step;
  const signal = new AbortController().signal;
  return step(order(kind, body, payload), { confirm, signal, log: fake.deps.log });
}

/** What ceph.conf says when `act` starts its first daemon. */
async function confAtStart(act: () => Promise<unknown>): Promise<string> {
  const { runner, paths } = fake.deps;
  let read = "";
  const ensure = runner.ensure.bind(runner);
  vi.spyOn(runner, "ensure").mockImplementation(async (...args) => {
    read ||= await readFile(paths.cephConf, "utf8");
    return ensure(...args);
  });
  await act();
  return read;
}

const open = async (): Promise<void> => undefined;
const closed = async (): Promise<void> => {
  throw new MicrocephError("STALE_DECISION", "no longer open");
};
const monPayload = { access, monKey: key };
const monBody = { ...monitorOrder };

describe("the order for a monitor", () => {
  it("starts it after the confirmation and waits until it is in quorum", async () => {
    let before = -1;
    const confirm = async (): Promise<void> => {
      before = fake.units.size;
      await monitorSays(["n1"], "n0", "n1");
    };
    expect(await run(kinds.monitor, monBody, monPayload, confirm)).toEqual({ epoch: 4 });
    expect(before).toBe(0);
    expect([...fake.units.keys()]).toEqual(["mon.n1"]);
  });

  it("has it ask often whether it was let in, by what ceph.conf says while it starts", async () => {
    const read = await confAtStart(() =>
      run(kinds.monitor, monBody, monPayload, () => monitorSays(["n1"], "n0", "n1")),
    );
    expect(read).toContain("\nmon probe timeout = 0.1\n");
    expect(read).toContain("\n[client.admin]\nms initial backoff = 0.02\nms max backoff = 0.1\n");
    expect(await readFile(fake.deps.paths.cephConf, "utf8")).not.toMatch(/probe timeout|backoff/);
  });

  it("sets aside the store of a monitor that was removed from the map, once for each decision", async () => {
    await node.configure(access);
    await prepareMon(fake.deps, { handle: self, fsid: cluster, monitors: access.monitors, monKey: key });
    let confirmations = 0;
    const interrupted = (): Promise<void> => (confirmations++ === 0 ? open() : closed());
    for (const _ of [1, 2])
      await expect(run(kinds.monitor, monBody, monPayload, interrupted)).rejects.toThrow();
    expect((await stores()).sort()).toEqual(["ceph-n1", "ceph-n1.aside-1"]);
  });

  it("needs neither confirmation nor start when it was carried out before", async () => {
    await monitorSays(["n1"], "n0", "n1");
    expect(await run(kinds.monitor, monBody, monPayload, closed)).toEqual({ epoch: 4 });
    expect(fake.units.size).toBe(0);
  });

  it("starts nothing when the decision is no longer open", async () => {
    await expect(run(kinds.monitor, monBody, monPayload, closed)).rejects.toMatchObject({
      code: "STALE_DECISION",
    });
    expect(fake.units.size).toBe(0);
    // Prepared it may be: that touches this node's disk only.
    expect(await stores()).toEqual(["ceph-n1"]);
  });

  it.each<[string, Json]>([
    ["no access", { monKey: key }],
    ["an address that is none", monPayload],
  ])("with %s is refused before anything is done", async (what, payload) => {
    const body = what.startsWith("an address") ? { ...monBody, address: "n1.example" } : monBody;
    await expect(run(kinds.monitor, body, payload, open)).rejects.toThrow();
    expect(fake.calls).toEqual([]);
    expect(node.access).toBeNull();
  });
});

describe("the order for the first monitor", () => {
  const body = {
    ...{ fsid: cluster, handle: self, address: "10.0.0.1" },
    ...{ publicNetwork: "10.0.0.0/24", clusterNetwork: null },
  };

  // The step waits for the manager's process ID. This one is above the kernel's limit, so no process has it.
  beforeEach(() => {
    const { runner } = fake.deps;
    const status = runner.status.bind(runner);
    vi.spyOn(runner, "status").mockImplementation(async (unit) => {
      const found = await status(unit);
      return found && unit === "mgr.n1" && fake.units.has(unit) ? { ...found, pid: 2 ** 22 + 1 } : found;
    });
  });

  it("makes it, and chooses our rule for new pools only where nobody has chosen one", async () => {
    await monitorSays(["n1"], "n1");
    const done = await run(kinds.bootstrap, body, { adminKey: key, monKey: key }, open);
    expect(done).toEqual({ monitor: "n1" });
    // The manager waits for nobody: the monitor was made with its key.
    expect([...fake.units.keys()]).toEqual(["mon.n1", "mgr.n1"]);
    const managerKey = await storedKey(fake.deps, "mgr", self);
    expect(keyring).toContain(`[mgr.n1]\n\tkey = ${managerKey}\n\tcaps mon = "profile mgr"`);
    expect(settings.get("global osd_pool_default_crush_rule")).toBe("1");
    settings.set("global osd_pool_default_crush_rule", "7");
    await run(kinds.bootstrap, body, { adminKey: key, monKey: key }, open);
    expect(settings.get("global osd_pool_default_crush_rule")).toBe("7");
    expect(await storedKey(fake.deps, "mgr", self)).toBe(managerKey);
  });

  it("has this node's `ceph` try the monitor often while it starts, and no longer", async () => {
    await monitorSays(["n1"], "n1");
    const read = await confAtStart(() => run(kinds.bootstrap, body, { adminKey: key, monKey: key }, open));
    expect(read).toContain("\n[client.admin]\nms initial backoff = 0.02\n");
    expect(await readFile(fake.deps.paths.cephConf, "utf8")).not.toMatch(/backoff/);
  });

  it("starts nothing when the decision is no longer open", async () => {
    await expect(run(kinds.bootstrap, body, { adminKey: key, monKey: key }, closed)).rejects.toMatchObject({
      code: "STALE_DECISION",
    });
    expect(fake.units.size).toBe(0);
  });
});

describe("the order for a manager or metadata server", () => {
  it.each(["mgr", "mds"] as const)("%s: key and start only after the confirmation", async (type) => {
    const body = { type, handle: self };
    await expect(run(kinds.daemon, body, { access, key }, closed)).rejects.toMatchObject({
      code: "STALE_DECISION",
    });
    expect(fake.units.size).toBe(0);
    await run(kinds.daemon, body, { access, key }, open);
    expect([...fake.units.keys()]).toEqual([`${type}.n1`]);
    const keyring = await readFile(join(fake.deps.paths.dataDir(type, self), "keyring"), "utf8");
    expect(keyring).toContain(key);
  });

  it("keeps the networks, monitors and admin key that have changed since the task was sent", async () => {
    const newer = {
      ...access,
      adminKey: makeCephKey((size) => new Uint8Array(size).fill(1), 0),
      publicNetwork: "10.1.0.0/24",
      monitors: [{ name: "n0", addresses: [{ type: "v2" as const, address: "10.1.0.10:3300" }] }],
    };
    await node.configure(newer);
    const body = { type: "mgr", handle: self };
    const conf = await confAtStart(() => run(kinds.daemon, body, { access, key }, open));
    expect(conf).toContain("public_network = 10.1.0.0/24\n");
    expect(conf).toContain("10.1.0.10:3300");
    expect(node.access).toEqual(newer);
  });
});

describe("taking a monitor back", () => {
  const undo = async (): Promise<boolean | "reverted"> =>
    cephUndo(node)[kinds.monitor]?.(monBody, entryId("1-a")) ?? false;

  /** As an interrupted order leaves it: prepared, started, not answering. */
  async function begun(): Promise<void> {
    await node.configure(access);
    await prepareMon(fake.deps, { handle: self, fsid: cluster, monitors: [], monKey: key });
    await startMon(fake.deps, { handle: self, address: "10.0.0.1" });
  }

  it.each<[string, () => Promise<void>]>([
    ["was never begun", async () => undefined],
    ["was started and does not answer", begun],
    [
      "runs and is not in the map",
      async () => {
        await begun();
        await monitorSays([], "n0");
      },
    ],
  ])("removes one that %s", async (_what, prepare) => {
    await prepare();
    expect(await undo()).toBe(true);
    expect(fake.units.size).toBe(0);
    expect(await stores()).toEqual([]);
  });

  it("leaves one alone that says it is in the map", async () => {
    await begun();
    await monitorSays(["n1"], "n0", "n1");
    expect(await undo()).toBe(false);
    expect(asked).toEqual([]);
    expect([...fake.units.keys()]).toEqual(["mon.n1"]);
  });

  it.each<[string, () => Promise<void>]>([
    ["does not answer", async () => undefined],
    ["said a moment ago that it is not", () => monitorSays([], "n0")],
  ])(
    "keeps one that is in the map but %s: without its store the others could lose their majority",
    async (_w, now) => {
      await begun();
      await now();
      map = mapOf("n0", "n1");
      expect(await undo()).toBe(false);
      expect([...fake.units.keys()]).toEqual(["mon.n1"]);
      expect(await stores()).toEqual(["ceph-n1"]);
    },
  );

  it("sets its store aside if the monitors cannot answer until they have moved", async () => {
    await begun();
    map = new MicrocephError("CEPH_UNREACHABLE", "the monitors do not answer");
    expect(await cephUndo(node, () => true)[kinds.monitor]?.(monBody, entryId("1-a"))).toBe(true);
    expect([...fake.units.keys()]).toEqual([]);
    expect(await stores()).toEqual(["ceph-n1.aside-1"]);
  });

  it("promises nothing, and keeps it running, while nobody can tell what the map says", async () => {
    await begun();
    map = new MicrocephError("CEPH_UNREACHABLE", "the monitors do not answer");
    await expect(undo()).rejects.toMatchObject({ code: "CEPH_UNREACHABLE" });
    expect([...fake.units.keys()]).toEqual(["mon.n1"]);
    expect(await stores()).toEqual(["ceph-n1"]);
  });
});

describe("addresses of a monitor", () => {
  it.each([
    ["10.0.0.1", "10.0.0.1:3300", "10.0.0.1:6789"],
    ["fd00::1", "[fd00::1]:3300", "[fd00::1]:6789"],
  ])("%s on both protocols", (address, second, first) => {
    expect(monitorAddresses(address)).toEqual([
      { type: "v2", address: second },
      { type: "v1", address: first },
    ]);
  });
});

describe("the stop of a monitor before its removal", () => {
  const body = { peer: `12D3KooW${"a".repeat(44)}`, handle: self, monmapEpoch: 4 };
  const stop = (confirm = async (): Promise<void> => undefined): Promise<Json> =>
    run(kinds.monitorOut, body, null, confirm);
  const isRunning = (): boolean => fake.units.has("mon.n1");
  const trio = ["n0", "n1", "n2"];

  /** The address of another monitor, which sends its banner or has died. */
  async function otherMonitor(isAlive: boolean): Promise<string> {
    const server = createServer((stream) => stream.on("error", () => undefined).end("ceph v2\n"));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    if (isAlive) onTestFinished(() => void server.close());
    else await once(server.close(), "close");
    return `127.0.0.1:${port}`;
  }

  beforeEach(async () => {
    await node.configure(access);
    await prepareMon(fake.deps, { handle: self, fsid: cluster, monitors: access.monitors, monKey: key });
    node.rememberMonAddress("10.0.0.1", { generation: 1, revision: 1 });
    await startMon(fake.deps, { handle: self, address: "10.0.0.1" });
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    return () => void vi.useRealTimers();
  });

  it("ends by itself if the removal does not follow", async () => {
    await monitorIs("peon", trio, trio, { n0: await otherMonitor(true), n2: await otherMonitor(true) });
    await stop();
    expect(isRunning()).toBe(false);
    await vi.advanceTimersByTimeAsync(30_000);
    vi.useRealTimers();
    await expect.poll(isRunning).toBe(true);
  });

  it.each([
    { when: "another monitor has left the quorum", state: "peon", quorum: ["n0", "n1"], isAlive: true },
    { when: "another monitor has died unnoticed", state: "peon", quorum: trio, isAlive: false },
    { when: "an election is running", state: "electing", quorum: [], isAlive: true },
  ])("does not happen if $when", async ({ state, quorum, isAlive }) => {
    await monitorIs(state, quorum, trio, { n0: await otherMonitor(true), n2: await otherMonitor(isAlive) });
    await stop();
    expect(isRunning()).toBe(true);
  });

  it("happens if the monitor is cut off from the others", async () => {
    await monitorIs("probing", [], trio);
    await stop();
    expect(isRunning()).toBe(false);
  });

  it("does not happen once the decision is closed", async () => {
    await monitorSays(["n0", "n1", "n2"], "n0", "n1", "n2");
    const closed = new MicrocephError("STALE_DECISION", "closed");
    await expect(stop(() => Promise.reject(closed))).rejects.toBe(closed);
    expect(isRunning()).toBe(true);
  });
});
