import { beforeEach, describe, expect, it } from "vitest";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { kinds } from "#control/decisions.ts";
import { failedHostsPlanner } from "#control/services/failed-hosts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { handle, type PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import { registeredKinds } from "../registered.ts";

const peers = ["n1", "n2", "n3"];
let entries: Entry[];
let away: string[];
let up: Set<number>;
let living: string[];
let waiting: string[];
let replaying: string[];
let commands: string[];
let now: number;
/** The delays after which the planner has asked to run again. */
let later: number[];
let explained: Map<string, readonly string[]>;
/** The long-lived `ceph` waits for a dead manager. */
let isBlocked: boolean;
/** There is a client.n1. */
let hasNamesake: boolean;
/** Of the OSDs' processes. */

const at = (port: number) => ({ addrvec: [{ type: "v2", addr: `192.0.2.1:${port}`, nonce: 1 }] });

/** OSDs 0 and 3 on n1, 1 and 4 on n2, 2 and 5 on n3. */
const ceph = {
  mdsStat: async () => {
    commands.push("mds stat");
    const takingOver = [...replaying, ...waiting];
    return { active: ["n1"], standby: ["n2"], waiting, takingOver, unserved: takingOver.map(() => "home") };
  },
  run: async (words: readonly string[], { urgent = false }: CallOptions = {}) => {
    const [what, verb] = words;
    if (isBlocked && !urgent) return new Promise(() => undefined);
    if (what === "osd" && verb === "dump") {
      const osds = [0, 1, 2, 3, 4, 5].map((osd) => ({
        ...{ osd, up: up.has(osd) ? 1 : 0 },
        public_addrs: { addrvec: [{ type: "v2", addr: `192.0.2.${(osd % 3) + 1}:${6800 + osd}`, nonce: 1 }] },
      }));
      return { osds };
    }
    if (what === "mgr" && verb === "dump") {
      return { active_name: "n1", active_addrs: at(6900), active_gid: 7, standbys: [{ name: "n2" }] };
    }
    if (what === "mds" && verb === "stat") {
      const info = { gid_7: { name: "n1", addrs: at(6901) } };
      return { fsmap: { filesystems: [{ mdsmap: { info } }] } };
    }
    if (what === "auth") {
      if (hasNamesake) return [];
      throw new MicrocephError("CEPH_REFUSED", "no such key", { data: { errno: "ENOENT" } });
    }
    if (words.at(-1) !== "ls") commands.push(words.join(" "));
    if (verb === "down") for (const id of words.slice(2)) up.delete(Number(id));
    return ["nfs.share.0", "nfs.share.1", "admin", "n1", "n2"].map((entity_id, id) => ({
      ...{ id, inst: `client.${id} v1:192.0.2.1:0/1745`, client_metadata: { entity_id } },
    }));
  },
} as unknown as CephCommands;

const planner = () =>
  failedHostsPlanner({
    kinds: registeredKinds,
    ceph: () => ceph,
    entries: () => entries,
    members: () =>
      peers.map((name, n) => ({
        address: `192.0.2.${n + 1}`,
        ...{ handle: handle(name), peer: name as PeerId, addresses: ["fe80::1", `192.0.2.${n + 1}`] },
      })) as never,
    isUnreachable: (peer) => away.includes(peer),
    listens: async ({ host, port }) => living.includes(`${host}:${port}`),
    explain: (subject, reasons) => void explained.set(subject, reasons),
    now: () => now,
    later: (ms) => void later.push(ms),
  });
const plan = (made = planner()) => made(new AbortController().signal, 1);

beforeEach(() => {
  entries = [];
  away = ["n1"];
  up = new Set([0, 1, 2, 3, 4, 5]);
  living = [];
  waiting = [];
  replaying = [];
  commands = [];
  now = 1_000_000;
  later = [];
  isBlocked = false;
  hasNamesake = true;
  explained = new Map();
});

describe("a host that has failed", () => {
  it("is one to Ceph at once: its OSDs are down, and others take over", async () => {
    expect(await plan()).toEqual([]);
    expect(commands).toEqual(["osd down 0 3", "mds stat", "mds fail n1", "mgr fail n1", "mds stat"]);
  });

  it("leaves no session of a manager to wait for, even if the replay of the journal takes minutes", async () => {
    const made = planner();
    hasNamesake = false;
    replaying = ["n2"];
    for (const end = now + 180_000; now < end; now += 10_000) await plan(made);
    [replaying, waiting, commands] = [[], ["n2"], []];
    await plan(made);
    expect(commands.join()).toContain("tell mds.n2 client evict");
    now += 5_000;
    await plan(made);
    expect(commands).toContain("tell mds.n2 client evict client_metadata.entity_id=n1 reconnecting=true");
  });

  it("is explained until it is back", async () => {
    const made = planner();
    await plan(made);
    expect(explained.get("hosts")?.join()).toContain("osd.0, osd.3");
    away = [];
    await plan(made);
    expect(explained.get("hosts")).toEqual([]);
  });

  it("is told of also while an earlier question waits for its manager", async () => {
    isBlocked = true;
    await plan();
    expect(commands[0]).toBe("osd down 0 3");
  });

  it("is left to Ceph when an OSD of it takes connections: only its daemon has ended", async () => {
    living = ["192.0.2.1:6803", "192.0.2.1:6900", "192.0.2.1:6901"];
    await plan();
    expect(commands).toEqual([]);
  });

  it("has its metadata server replaced also when Ceph knows already that its OSDs are down", async () => {
    up = new Set([1, 2, 4, 5]);
    living = ["192.0.2.1:6900"];
    await plan();
    expect(commands).toEqual(["mds stat", "mds fail n1", "mds stat"]);
  });

  it("has its servers replaced if they stop some seconds after microcephd", async () => {
    const made = planner();
    living = ["192.0.2.1:6803", "192.0.2.1:6900", "192.0.2.1:6901"];
    await plan(made);
    expect([commands, later]).toEqual([[], [3_000]]);
    living = ["192.0.2.1:6803"];
    now += 5_000;
    await plan(made);
    expect(commands).toEqual(["mds stat", "mds fail n1", "mgr fail n1", "mds stat"]);
  });

  it("is told of each time that it fails again", async () => {
    const made = planner();
    const markedDown: number[] = [];
    for (let minute = 0; minute <= 10; minute += 1, now += 60_000) {
      [away, up] = [[], new Set([0, 3])];
      await plan(made);
      away = ["n1"];
      await plan(made);
      if (up.size === 0) markedDown.push(minute);
    }
    expect(markedDown).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  });

  it("is looked at once in five minutes while it stays away", async () => {
    const made = planner();
    await plan(made);
    up = new Set([0, 3]);
    commands = [];
    now += 299_999;
    await plan(made);
    expect(commands).toEqual([]);
    now += 1;
    await plan(made);
    expect(commands[0]).toBe("osd down 0 3");
  });

  it("is not asked about while all are there", async () => {
    away = [];
    await plan();
    expect([commands, [...up]]).toEqual([[], [0, 1, 2, 3, 4, 5]]);
  });
});

describe("an NFS gateway that died with a metadata server", () => {
  beforeEach(() => {
    up = new Set();
    living = ["192.0.2.1:6900", "192.0.2.1:6901"];
    entries = ["n1", "n2"].map((name, rank) => ({
      kind: kinds.daemon,
      state: "done",
      body: { type: "nfs", handle: name, cluster: "share", bind: null, port: 2049, minVersion: 1, rank },
    })) as unknown as Entry[];
  });

  it("is not waited for by the next one, while other clients are", async () => {
    waiting = ["n2"];
    await plan();
    expect(commands).toEqual(["mds stat", "tell mds.n2 client evict client_metadata.entity_id=nfs.share.0"]);
    expect(later).toContain(1_000);
  });

  it("keeps its sessions if it still answers: only the daemon of its host has ended", async () => {
    waiting = ["n2"];
    living.push("192.0.2.1:2049");
    await plan();
    expect(commands).toEqual(["mds stat"]);
  });

  it("keeps its sessions where another metadata server serves", async () => {
    await plan();
    expect([commands, later.includes(1_000)]).toEqual([["mds stat"], false]);
  });
});

it.each([
  ["are not waited for", false, [], ["tell mds.n2 client evict id=3"]],
  ["stay where they might be those of a client with the host's name", true, [], []],
  ["stay while the manager answers", false, ["192.0.2.1:6900"], []],
])("the mounts of a failed host's manager %s", async (_, namesake, answering, evicted) => {
  [hasNamesake, living, waiting] = [namesake, answering, ["n2"]];
  await plan();
  expect(commands.filter((command) => command.includes("evict"))).toEqual(evicted);
});

it.each([
  ["are evicted once, after the others had time to reconnect", false, 1],
  ["stay where they might be those of a client with the manager's name", true, 0],
])("the sessions that a running manager has abandoned %s", async (_, namesake, evictions) => {
  [hasNamesake, living, waiting] = [namesake, ["192.0.2.1:6900"], ["n2"]];
  const made = planner();
  const evictedAfter = async (ms: number) => {
    now += ms;
    await plan(made);
    return commands.filter((command) => command.includes("evict"));
  };
  const eviction = "tell mds.n2 client evict client_metadata.entity_id=n1 reconnecting=true";
  expect([await evictedAfter(0), await evictedAfter(3999)]).toEqual([[], []]);
  const ofHelpers = "tell mds.n2 client evict client_metadata.microceph=helper reconnecting=true";
  expect(await evictedAfter(1)).toEqual([...Array(evictions).fill(eviction), ofHelpers]);
  expect(await evictedAfter(1000)).toHaveLength(evictions + 1);
});
