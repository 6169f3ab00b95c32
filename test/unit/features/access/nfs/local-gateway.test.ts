import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { readStoredNfs } from "#features/access/nfs/ganesha.ts";
import type { NfsExport } from "#features/access/nfs/ganesha-config.ts";
import { LocalNfsGateway } from "#features/access/nfs/local-gateway.ts";
import { handle } from "#ids/ids.ts";
import { exportKey } from "#test/support/entry-keys.ts";
import { type FakeNode, fakeNode, nothing } from "../../../ceph/daemons/fake-node.ts";
import { emptyCluster, localNode } from "../../../control/services/local-node.ts";
import { testListener } from "../../../control/test-listener.ts";
import { deleted, exited, failed, reloaded, serving, started, writeLog } from "./log-lines.ts";

const key = makeCephKey((size) => new Uint8Array(size), 0);
const self = handle("n1");
const number = (revision: number) => ({ generation: 1, revision });
const home: NfsExport = {
  ...{ id: 7, pseudo: "/home", fs: "home", path: "/", readOnly: false, squash: "none", clients: [] },
};
let fake: FakeNode;
let nfs: LocalNfsGateway;
let hasProgram: boolean;
let version: string;
/** Whose sessions there are at the metadata server, and from where, by their numbers. */
let sessions: Map<number, readonly [string, string]>;
let isSilent: boolean;
/** What exists in the file system `home`. */
let paths: Map<string, "directory" | "link">;
/** What the metadata server of the file system `home` does; it serves once the sessions that it waits for are ended. */
let state: "nothing" | "replays" | "waits" | "serves";
const ceph = {
  mdsStat: async () => ({
    ...{ active: state === "nothing" ? [] : ["n3"], standby: [], fileSystems: ["home"] },
    waiting: state === "waits" ? ["n3"] : [],
    takingOver: state === "waits" || state === "replays" ? ["n3"] : [],
    unserved: state === "serves" ? [] : ["home"],
  }),
  run: async ([group, server, command, verb = "", what = ""]: readonly string[]) => {
    const info = { gid_1: { gid: 1, name: "n3", rank: 0, state: "up:active" } };
    const mdsmap = { fs_name: "home", metadata_pool: 1, data_pools: [2], in: [0], info };
    if (group === "fs") return { standbys: [], filesystems: [{ id: 1, mdsmap }] };
    if (isSilent || state === "replays") throw new Error("silent");
    if (command === "flush_path") {
      if (paths.has(verb)) return { return_code: 0 };
      return { return_code: paths.get(dirname(verb)) === "link" ? -20 : -2 };
    }
    if (server !== "mds.n3") return [];
    if (verb === "evict") {
      for (const [id, [user]] of sessions)
        if ([`id=${id}`, `client_metadata.entity_id=${user}`].includes(what)) sessions.delete(id);
      state = "serves";
    }
    return [...sessions].map(([id, [entity_id, address]]) => ({
      ...{
        id,
        inst: `client.${id} v1:${address}:0/1745`,
        client_metadata: { entity_id, pid: `${100 + id}` },
      },
    }));
  },
} as unknown as CephCommands;
let pid: number | null;
/** Whether the supervisor waits to start the gateway again. */
let isWaiting: boolean;
let port = 0;
let formerClients: string;
/** What was written to the list of those that wait for their clients. */
let joined: string[];
/** When it wrote down last who its clients are. */
let written = 0;
const { listen, stopListening } = testListener();

beforeEach(async () => {
  hasProgram = true;
  version = "4.3";
  formerClients = "5432109876543210\n";
  pid = null;
  isWaiting = false;
  joined = [];
  isSilent = false;
  paths = new Map();
  state = "serves";
  sessions = new Map([
    [4, ["nfs.share.3", "127.0.0.1"]],
    [5, ["nfs.share.2", "127.0.0.1"]],
    [6, ["admin", "127.0.0.1"]],
    [7, ["nfs.share.3", "[::1]"]],
    // The one that has its rank now.
    [8, ["nfs.share.3", "192.0.2.1"]],
  ]);
  fake = await fakeNode(async (program, args) => {
    if (!hasProgram) throw new Error("missing");
    if (program !== "rados") return { ...nothing, stdout: `NFS-Ganesha Release = V${version}\n` };
    const at = args.indexOf("-p");
    expect(args.slice(at, at + 4)).toEqual(["-p", ".nfs", "-N", "share"]);
    const [word, object] = args.slice(at + 4);
    if (object === "grace_node3") {
      if (word === "put" || word === "setomapval") joined.push(word);
      const flags = formerClients === "" ? "02" : "03";
      if (word === "listomapvals")
        return { ...nothing, stdout: `node3\nvalue (1 bytes) :\n00000000  ${flags}      |.|\n00000001\n\n` };
      return { ...nothing, stdout: joined.includes("setomapval") ? "node3\n" : "" };
    }
    if (word === "listomapkeys") return { ...nothing, stdout: formerClients };
    // Two hours before Greenwich.
    const time = new Date(written - 2 * 3_600_000).toISOString().replace("Z", "789-0200");
    return { ...nothing, stdout: `.nfs/node3_recov mtime ${time}, size 0\n` };
  });
  const { runner } = fake.deps;
  const withPid: DaemonDeps["runner"] = {
    ...runner,
    ensure: async (unit, spec) => {
      const { action, status } = await runner.ensure(unit, spec);
      return { action, status: { ...status, pid } };
    },
    status: async (unit) => {
      const status = await runner.status(unit);
      return status === undefined ? undefined : { ...status, pid, ...(isWaiting && { state: "waiting" }) };
    },
  };
  nfs = new LocalNfsGateway(localNode(fake.deps, { runner: withPid, commands: () => ceph }), {
    sessionsMs: 3_000,
  });
  port = await listen(0);
  await stopListening();
});

afterEach(async () => {
  await stopListening();
  await fake.remove();
});

/** What it starts is the test's own listener. */
function place(revision: number, confirm?: () => Promise<void>, minVersion = 1): Promise<void> {
  let isListening = false;
  const listenOnce = async (): Promise<void> => {
    if (!isListening) await listen(port);
    isListening = true;
  };
  const settings = { cluster: "share", port, bind: null, minVersion };
  return nfs.deploy({
    key,
    config: { ...settings, rank: 3 },
    secrets: {},
    cluster: { ...emptyCluster, services: { [exportKey(home.pseudo)]: home } },
    by: number(revision),
    confirm: confirm ?? listenOnce,
    signal,
  });
}

const { signal } = new AbortController();
const folder = (): string => fake.deps.paths.dataDir("nfs", "n1");
const config = (): Promise<string> => readFile(join(folder(), "ganesha.conf"), "utf8");

/** Deploys the gateway, and then restores the sessions that the deployment has evicted. */
async function placeWithSessions(revision: number): Promise<void> {
  const before = new Map(sessions);
  await place(revision);
  sessions = before;
}

describe("an NFS gateway that cannot mount an export", () => {
  const other = { ...home, id: 8, pseudo: "/other" };
  const pseudoPaths = async (): Promise<string[]> => (await config()).match(/(?<=Pseudo = ")[^"]+/g) ?? [];
  const extraArgs = () => fake.units.get("nfs.n1")?.extraArgs;

  it.each([
    ["4.3", []],
    ["6.5", ["-x"]],
  ])("is made to exit if ganesha %s can do that", async (installed, args) => {
    version = installed;
    await place(5);
    expect(extraArgs()).toEqual(args);
  });

  const afterDeletion = [started, deleted("/home"), exited];
  const failedStarts = (count: number, ...paths: string[]): string[] =>
    Array.from({ length: count }, () => [started, ...paths.map((path) => failed(path)), exited].join("\n"));
  it.each([
    ["keeps an export whose mount may succeed later", failedStarts(6, "/home"), ["/home", "/other"]],
    ["omits an export that keeps the others offline", [...failedStarts(7, "/home"), started], ["/other"]],
    [
      "does not count the starts in which no export was mounted",
      [...failedStarts(10, "/home", "/other"), ...failedStarts(1, "/home")],
      ["/home", "/other"],
    ],
    ["never omits its last export", [...afterDeletion, ...failedStarts(10, "/other")], ["/other"]],
    ["omits only a deleted export", [started, deleted("/home"), failed("/other"), exited], ["/other"]],
    ["omits it until a start succeeds", [...afterDeletion, started, failed("/other"), exited], ["/other"]],
    ["gets it back when it serves", [...afterDeletion, started, serving], ["/home", "/other"]],
    [
      "keeps an export that did not exist during an earlier run",
      [started, serving, reloaded, deleted("/home"), reloaded, started],
      ["/home", "/other"],
    ],
  ])("%s", async (_, lines, expected) => {
    await place(5);
    await nfs.updateExports([home, other, { ...home, pseudo: "/same-id" }]);
    for (let length = 1; length <= lines.length; length += 1) {
      await writeLog(fake, lines.slice(0, length));
      await nfs.reconcileStart();
    }
    expect(await pseudoPaths()).toEqual(expected);
  });

  it.each([
    ["whose directory has become a symbolic link", { ...other, path: "/a" }],
    ["whose mount point in another export is no directory", { ...other, pseudo: "/home/a" }],
  ])("omits an export %s after a crash, until the directory is back", async (_, bad) => {
    await place(5);
    await nfs.updateExports([home, bad]);
    paths.set("/a", "link");
    await writeLog(fake, [started, serving, started]);
    isWaiting = true;
    await nfs.reconcileStart();
    expect(await pseudoPaths()).toEqual(["/home"]);

    await writeLog(fake, [started, started, serving]);
    isWaiting = false;
    await nfs.reconcileStart();
    for (isSilent of [true, false]) await nfs.retryExports([bad.pseudo]);
    expect(await pseudoPaths()).toEqual(["/home"]);
    expect(await nfs.faults()).toEqual({ missingExports: [bad.pseudo] });
    paths.set("/a", "directory");
    await nfs.retryExports([bad.pseudo]);
    expect(await pseudoPaths()).toEqual(["/home", bad.pseudo]);
  });

  it("closes the CephFS sessions of its crashed runs once it serves, because nobody reclaims them", async () => {
    await placeWithSessions(5);
    await nfs.updateExports([home, { ...other, path: "/a" }]);
    pid = 107;
    // Signals must not reach whichever process has this ID.
    using _kill = vi.spyOn(process, "kill").mockReturnValue(true);
    await writeLog(fake, [started, started]);
    await nfs.retryExports(["/other"]);
    expect(sessions.size).toBe(5);
    await writeLog(fake, [started, started, serving]);
    await nfs.retryExports(["/other"]);
    expect([...sessions.keys()]).toEqual([5, 6, 7, 8]);
  });

  it("is deployed without a deleted export", async () => {
    const placed = place(5, async () => undefined);
    await expect.poll(() => fake.units.size, { timeout: 10_000 }).toBe(1);
    await writeLog(fake, afterDeletion);
    await expect.poll(pseudoPaths, { timeout: 10_000 }).toEqual([]);
    await listen(port);
    await placed;
  });

  it.each([
    ["a parameter", [], []],
    ["a failed mount", [failed("/home")], ["-x"]],
    ["a missing pool", ["main :NFS STARTUP :CRIT :Recovery backend initialization failed!"], ["-x"]],
  ])("loses -x only if that option is why it exits: %s", async (_, lines, args) => {
    version = "6.5";
    await place(5);
    await writeLog(fake, [started, ...lines, exited]);
    isWaiting = true;
    await nfs.reconcileStart();
    expect(extraArgs()).toEqual(args);
  });
});

describe("the NFS gateway of a node", () => {
  it("is started with what it is told, and is found there again at boot", async () => {
    await place(5);
    const spec = fake.units.get("nfs.n1");
    expect(spec?.argv.slice(0, 6)).toEqual(
      ["ganesha.nfsd", "-F", "-I", "3", "-f", join(folder(), "ganesha.conf")], //
    );
    expect(spec?.env).toMatchObject({
      CEPH_CONF: fake.deps.paths.cephConf,
      CEPH_KEYRING: join(folder(), "keyring"),
    });
    expect(await readFile(join(folder(), "keyring"), "utf8")).toContain("[client.nfs.share.3]");
    expect(await config()).toContain('Pseudo = "/home"');
    fake.units.clear();
    await nfs.start(signal);
    expect(fake.units.get("nfs.n1")).toEqual(spec);
  });

  it("is another command with other settings, so that it is restarted; not with other exports", async () => {
    await place(5);
    const spec = fake.units.get("nfs.n1");
    expect(await nfs.updateExports([{ ...home, pseudo: "/other" }])).toBe(true);
    expect(fake.units.get("nfs.n1")).toEqual(spec);
    await stopListening();
    await place(6, undefined, 0);
    expect(fake.units.get("nfs.n1")?.env).not.toEqual(spec?.env);
  });

  it("serves after a restart once its former clients have claimed their locks; exports are followed meanwhile", async () => {
    await expect(nfs.restart({ report: () => undefined, signal })).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
    await place(5);
    written = Date.now() - 1000;
    let isDone = false;
    const waits = new Promise<string>((resolve) => {
      void nfs.restart({ report: resolve, signal }).then(() => {
        isDone = true;
      });
    });
    expect(await waits).toBe("waiting for clients to reclaim their locks");
    expect(await nfs.updateExports([])).toBe(true);
    expect(isDone).toBe(false);
    written = Date.now() + 1000;
    await vi.waitFor(() => expect(isDone).toBe(true), { timeout: 10_000 });
  });

  it("keeps its clients in another way once a ganesha is installed that would forget them", async () => {
    await place(5);
    expect(await config()).toContain("RecoveryBackend = rados_ng;");
    version = "9.14";
    let isDone = false;
    const restarted = new Promise<void>((resolve) => {
      void nfs.restart({ report: () => resolve(), signal }).then(() => {
        isDone = true;
      });
    });
    await restarted;
    expect(await config()).toContain("RecoveryBackend = rados_cluster;");
    expect(isDone).toBe(false);
    formerClients = "";
    await vi.waitFor(() => expect(isDone).toBe(true), { timeout: 10_000 });
    await nfs.restart({ report: () => undefined, signal });
    expect(joined).toEqual(["put", "setomapval"]);
  });

  it("closes the CephFS sessions that the restarted gateway did not reclaim, and keeps the new one", async () => {
    await placeWithSessions(5);
    formerClients = "";
    pid = 107;
    await nfs.restart({ report: () => undefined, signal });
    expect([...sessions.keys()]).toEqual([5, 6, 7, 8]);
  });

  it("serves at once after a restart when nobody was its client", async () => {
    await place(5);
    formerClients = "";
    written = 0;
    await nfs.restart({ report: () => undefined, signal });
  });

  it("is told of other exports while it runs, and only of news", async () => {
    await place(5);
    const told = spawn("sh", ["-c", "trap 'echo told; exit' HUP; echo ready; while :; do sleep 0.05; done"]);
    await once(told.stdout, "data");
    pid = told.pid ?? null;
    expect(await nfs.updateExports([home])).toBe(false);
    const output = once(told.stdout, "data");
    expect(await nfs.updateExports([])).toBe(true);
    const [said] = await output;
    expect(String(said)).toBe("told\n");
    expect(await config()).not.toContain("Pseudo");
    expect((await readStoredNfs(fake.deps, self))?.exports).toEqual([]);
  });

  it("reloads a narrowed export although the first attempt ended after the configuration was written", async () => {
    await place(5);
    const gateway = spawn("sleep", ["60"]);
    using _stop = { [Symbol.dispose]: () => void gateway.kill() };
    pid = gateway.pid ?? null;
    const narrowed = [{ ...home, clients: ["192.0.2.7"] }];
    vi.spyOn(fake.deps.runner, "ensure").mockRejectedValueOnce(new Error("interrupted"));
    await expect(nfs.updateExports(narrowed)).rejects.toThrow("interrupted");
    const exit = once(gateway, "exit");
    expect(await nfs.updateExports(narrowed)).toBe(true);
    expect(await exit).toEqual([null, "SIGHUP"]);
    expect(await nfs.updateExports(narrowed)).toBe(false);
  });

  it("is not begun without its program, where another listens, nor once the decision is overtaken", async () => {
    hasProgram = false;
    await expect(place(5)).rejects.toThrow("missing");
    hasProgram = true;
    await listen(port);
    await expect(place(5)).rejects.toMatchObject({ code: "PORT_IN_USE" });
    await stopListening();
    await expect(place(5, () => Promise.reject(new Error("overtaken")))).rejects.toThrow("overtaken");
    expect([fake.units.size, await readStoredNfs(fake.deps, self)]).toEqual([0, null]);
  });

  it("fences a predecessor that an active metadata server still serves", async () => {
    await place(5);
    expect([...sessions.keys()]).toEqual([5, 6]);
  });

  it("does not start at boot if its deployment was interrupted before the predecessor was fenced", async () => {
    isSilent = true;
    let confirmations = 0;
    const confirm = async (): Promise<void> => {
      if (++confirmations > 1) throw new Error("interrupted");
    };
    const config = { cluster: "share", port, bind: null, minVersion: 1, rank: 3 };
    const cluster = { ...emptyCluster, services: { [exportKey(home.pseudo)]: home } };
    const deployment = nfs.deploy({ key, config, cluster, secrets: {}, by: number(5), confirm, signal });
    await expect(deployment).rejects.toThrow("interrupted");
    isSilent = false;
    await nfs.start(signal);
    expect(fake.units.size).toBe(0);
  });

  it("goes for a later decision only, and then does not start at boot", async () => {
    await placeWithSessions(5);
    expect(await nfs.remove(number(4))).toBe(false);
    expect(await nfs.remove(number(6))).toBe(true);
    expect([nfs.isHere, await nfs.updateExports([home])]).toEqual([false, false]);
    await nfs.start(signal);
    expect(fake.units.size).toBe(0);
    // A metadata server that takes over would wait for them.
    expect([...sessions.keys()]).toEqual([5, 6, 8]);
  });

  it("starts once its file systems are served, and no metadata server waits for who had its rank", async () => {
    state = "replays";
    const placed = place(5);
    const started = vi.fn();
    void placed.then(started);
    await delay(1200);
    expect([fake.units.size, started.mock.calls.length, sessions.size]).toEqual([0, 0, 5]);
    state = "waits";
    await placed;
    expect([...sessions.keys()]).toEqual([5, 6]);
    // One that runs is left alone, whatever metadata servers do.
    state = "nothing";
    pid = process.pid;
    await place(6, async () => undefined);
    // A decision that is overtaken meanwhile starts nothing.
    pid = null;
    fake.units.clear();
    await stopListening();
    state = "waits";
    sessions.set(9, ["nfs.share.3", "192.0.2.1"]);
    const confirm = vi.fn(async () => undefined);
    confirm.mockResolvedValueOnce(undefined).mockRejectedValueOnce(new Error("overtaken"));
    await expect(place(7, confirm)).rejects.toThrow("overtaken");
    expect([fake.units.size, confirm.mock.calls.length]).toEqual([0, 2]);
  });

  it("does not start while the metadata server that the map shows as active is silent", async () => {
    isSilent = true;
    const placed = place(5);
    await delay(700);
    expect(fake.units.size).toBe(0);
    isSilent = false;
    await placed;
    expect(fake.units.size).toBe(1);
  });

  it("does not start at boot when it is taken off before its file systems are served", async () => {
    await place(5);
    fake.units.clear();
    state = "nothing";
    const starts = nfs.start(signal);
    await delay(100);
    state = "serves";
    await nfs.remove(number(6));
    await starts;
    expect(fake.units.size).toBe(0);
    await stopListening();
    await place(7);
    fake.units.clear();
    state = "nothing";
    const ended = new AbortController();
    const waits = nfs.start(ended.signal);
    ended.abort();
    await waits;
    expect(fake.units.size).toBe(0);
  });

  it("ends at boot what it left itself; who may have its rank now is not harmed", async () => {
    await placeWithSessions(5);
    fake.units.clear();
    state = "waits";
    await nfs.start(signal);
    expect([fake.units.size, ...sessions.keys()]).toEqual([1, 5, 6, 8]);
  });

  it("leaves its sessions to its successor in a planned move, and evicts those that remain later", async () => {
    await placeWithSessions(5);
    await nfs.disconnect();
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    try {
      await nfs.remove(number(6));
      expect(sessions.size).toBe(5);
      await vi.runOnlyPendingTimersAsync();
    } finally {
      vi.useRealTimers();
    }
    await expect.poll(() => [...sessions.keys()]).toEqual([5, 6, 8]);
  });

  it("ends its sessions as soon as a metadata server that takes over hears of it", async () => {
    await placeWithSessions(5);
    state = "replays";
    const dropped = nfs.remove(number(6));
    await delay(700);
    expect(sessions.size).toBe(5);
    state = "waits";
    expect(await dropped).toBe(true);
    expect([...sessions.keys()]).toEqual([5, 6, 8]);
  });

  it("goes also where no metadata server tells of its sessions", async () => {
    nfs = new LocalNfsGateway(localNode(fake.deps, { commands: () => ceph }), { sessionsMs: 300 });
    await placeWithSessions(5);
    isSilent = true;
    expect(await nfs.remove(number(6))).toBe(true);
    expect([fake.units.size, sessions.size]).toEqual([0, 5]);
  });

  it("is taken back where it does not run, and only what was asked", async () => {
    await place(5);
    const asked = { cluster: "share", port, bind: null, minVersion: 1, rank: 3 };
    expect(await nfs.undo({ ...asked, rank: 2 })).toBe(true);
    expect(fake.units.size).toBe(1);
    expect(await nfs.undo({ ...asked, port: 1 })).toBe(true);
    expect(fake.units.size).toBe(1);
    expect(await nfs.undo(asked)).toBe(true);
    expect([fake.units.size, nfs.isHere]).toEqual([0, false]);
  });
});
