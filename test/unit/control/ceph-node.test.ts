import { existsSync, readFileSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { writeRemoteConf } from "#ceph/config/remote-conf.ts";
import { readyMarker } from "#ceph/daemons/osd/osd.ts";
import { partsFile } from "#ceph/daemons/osd/osd-parts.ts";
import { CephNode } from "#control/ceph-node.ts";
import { prepareIngress } from "#features/access/ingress/daemons.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { prepareRgw } from "#features/access/s3/radosgw.ts";
import { fsid, handle, osdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { damageFile, damages, stateFiles } from "#test/support/state-files.ts";
import { type FakeNode, fakeNode, nothing } from "../ceph/daemons/fake-node.ts";
import { registeredKinds } from "./registered.ts";
import { testListener } from "./test-listener.ts";

const cluster = fsid("00000000-1111-2222-3333-444444444444");
const self = handle("n1");
/** Of the decision that made the monitor, one before it and one after. */
const [earlier, made, later] = [4, 5, 6].map((revision) => ({ generation: 1, revision })) as [
  DecisionNumber,
  DecisionNumber,
  DecisionNumber,
];
let fake: FakeNode;
let node: CephNode;
let memory: Map<string, Json>;
let asked: number;
/** Names of open encrypted disks. */
let open: Set<string>;
/** Of this host in the public network, and whether it has its former one besides. */
let address: string;
let isAdded: boolean;
const { listen, stopListening } = testListener();

const monitorsOf = (...names: string[]) =>
  names.map((name) => ({
    name,
    addresses: [{ type: "v2" as const, address: `10.0.0.${name.slice(1)}:3300` }],
  }));

/** A node whose disk has the monitor of a cluster with these. */
async function withMonitors(...names: string[]): Promise<void> {
  const home = fake.deps.paths.dataDir("mon", self);
  await mkdir(join(home, "store.db"), { recursive: true });
  await writeFile(join(home, "microceph.json"), `{"fsid":"${cluster}"}`);
  await node.configure({
    fsid: cluster,
    adminKey: makeCephKey((size) => new Uint8Array(size), 0),
    publicNetwork: "10.0.0.0/24",
    clusterNetwork: null,
    monitors: monitorsOf(...names),
  });
  node.rememberMonAddress("10.0.0.1", made);
}

const mayJoin =
  (answer: boolean, meanwhile = async (): Promise<unknown> => undefined) =>
  async () => {
    asked += 1;
    await meanwhile();
    return answer;
  };
const runs = (): boolean => fake.units.has(`mon.${self}`);

beforeEach(async () => {
  asked = 0;
  address = "10.0.0.1";
  isAdded = true;
  memory = new Map();
  open = new Set();
  fake = await fakeNode(async (program, args) => {
    const name = args.at(-1) ?? "";
    if (program === "cryptsetup" && args[0] === "close") open.delete(name);
    if (program !== "dmsetup" || !open.has(name)) return undefined;
    return { ...nothing, stdout: `CRYPT-LUKS2-${"a".repeat(32)}-${name}\n` };
  });
  node = new CephNode(self, {
    kinds: registeredKinds,
    ...fake.deps,
    memory: {
      get: (name) => memory.get(name),
      put: (name, value) => void memory.set(name, value),
      delete: (name) => void memory.delete(name),
    },
    commands: () => ({ stop: async () => undefined }) as unknown as CephCommands,
    addressIn: () => address,
    interfaceIn: () => "eth0",
    hasAddress: (one) => one === address || isAdded,
    extraConfig: undefined,
  });
});
afterEach(async () => {
  await stopListening();
  await node.stop();
  await fake.remove();
});

describe("a monitor at the start of its node", () => {
  it("starts once the others have been heard", async () => {
    await withMonitors("n1", "n2", "n3");
    let early = true;
    await node.startAll(
      mayJoin(true, async () => {
        early = runs();
      }),
    );
    expect([asked, early, runs()]).toEqual([1, false, true]);
  });

  it("waits for nobody when it is the only one", async () => {
    await withMonitors("n1");
    await node.startAll(mayJoin(false));
    expect([asked, runs()]).toEqual([0, true]);
  });

  it("stays stopped when the others went on without it, and when it was dropped meanwhile", async () => {
    await withMonitors("n1", "n2", "n3");
    await node.startAll(mayJoin(false));
    expect(runs()).toBe(false);
    await node.startAll(mayJoin(true, () => node.dropMonitor(later)));
    expect(runs()).toBe(false);
  });
});

describe("damaged files", () => {
  const key = makeCephKey((size) => new Uint8Array(size), 0);
  const files = () => stateFiles(fake.deps.paths.state).filter(({ kind }) => kind?.repair !== "spare");
  const contents = (): string[][] => files().map(({ name, path }) => [name, readFileSync(path, "utf8")]);

  it.each(damages)("are repaired before the daemons start, if they are %s", async (damage) => {
    const writeSite = () =>
      writeRemoteConf(fake.deps.paths, "west", {
        fsid: cluster,
        monHost: "10.0.1.1",
        keys: [{ entity: "client.east", key }],
      });
    await withMonitors("n1");
    await prepareRgw(fake.deps, { handle: self, key, settings: { port: 8080 }, pair: undefined });
    await writeSite();
    await node.repairFiles();
    const before = contents();
    for (const { path } of files()) damageFile(path, damage);
    await node.startAll();
    expect([...fake.units.keys()].sort()).toEqual(["mon.n1", "rgw.n1"]);
    await writeSite();
    expect(contents()).toEqual(before);
  });

  it("do not include a ceph.conf that was edited by hand", async () => {
    await withMonitors("n1");
    const { cephConf } = fake.deps.paths;
    const edited = `${readFileSync(cephConf, "utf8")}debug ms = 1`;
    await writeFile(cephConf, edited);
    await node.repairFiles();
    expect(readFileSync(cephConf, "utf8")).toBe(edited);
  });

  it("have no spare copies once the node has left its cluster", async () => {
    await withMonitors("n1");
    await node.repairFiles();
    expect(existsSync(fake.deps.paths.copies)).toBe(true);
    await node.retire();
    await node.repairFiles();
    expect(existsSync(fake.deps.paths.copies)).toBe(false);
  });
});

describe("the options for clients in ceph.conf", () => {
  const options = { rbd_cache: "false" };
  const conf = (): string => readFileSync(fake.deps.paths.cephConf, "utf8");

  it("are written when a second call with the same options resolves", async () => {
    await withMonitors("n1");
    const first = node.applyClientOptions(options);
    expect(await node.applyClientOptions(options)).toBe(false);
    expect(conf()).toMatch(/rbd.cache = false/);
    expect(await first).toBe(true);
  });

  it("are written by the next call after a write has failed", async () => {
    await withMonitors("n1");
    vi.spyOn(node, "rewriteConf").mockRejectedValueOnce(new Error("the disk is full"));
    await expect(node.applyClientOptions(options)).rejects.toThrow("the disk is full");
    // A crash at this point leaves the same state: the options are stored, but the file lacks them.
    expect([...memory.values()]).toContainEqual(options);
    await node.applyClientOptions(options);
    expect(conf()).toMatch(/rbd.cache = false/);
  });
});

describe("a gateway beside an ingress with its port", () => {
  it.each([true, false])(
    "follows its host to another address; it keeps the former one: %s",
    async (keeps) => {
      isAdded = keeps;
      await withMonitors("n1");
      const port = await listen(0);
      const key = makeCephKey((size) => new Uint8Array(size), 0);
      await prepareRgw(fake.deps, { handle: self, key, settings: { port }, pair: undefined });
      await prepareIngress(fake.deps, self, { vip: "10.0.0.9", prefix: 24, port, interface: "eth0" });
      await node.daemons.of(s3Kind).start();
      await node.applyMove(null);
      const front = (): string | undefined => fake.units.get("rgw.n1")?.argv.at(-1);
      expect(front()).toContain(`endpoint=10.0.0.1:${port}`);
      address = "10.0.0.7";
      await node.applyMove(null);
      // One after the other: this changes nothing.
      await node.daemons.of(s3Kind).undo({ port: port === 1 ? 2 : 1 });
      expect(front()).toContain(`endpoint=10.0.0.7:${port}`);
    },
  );
});

describe("a monitor that is taken out", () => {
  const exists = (): boolean => existsSync(fake.deps.paths.dataDir("mon", self));

  it("is removed with its store, once", async () => {
    await withMonitors("n1", "n2", "n3");
    await node.startAll(mayJoin(true));
    expect(await node.dropMonitor(later)).toBe(true);
    expect([runs(), exists(), node.monAddress()]).toEqual([false, false, null]);
    expect(await node.dropMonitor(later)).toBe(false);
  });

  it("is not the one that a later decision has made here, which the journal's copy may not have yet", async () => {
    await withMonitors("n1", "n2", "n3");
    await node.startAll(mayJoin(true));
    expect(await node.dropMonitor(earlier)).toBe(false);
    expect([runs(), exists(), node.monAddress()]).toEqual([true, true, "10.0.0.1"]);
  });
});

it("a node that leaves its cluster closes its encrypted disks", async () => {
  const home = fake.deps.paths.dataDir("osd", osdId(0));
  await mkdir(home, { recursive: true });
  await writeFile(join(home, readyMarker), "");
  await writeFile(join(home, "fsid"), "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee\n");
  await symlink("/dev/mapper/luksosd-0", join(home, "block"));
  const db = { path: "/dev/b", partition: null, backingFile: null, encrypted: true };
  const parts = { v: 1, backingFile: null, wal: null, db, encrypted: "/dev/a" };
  await writeFile(join(home, partsFile), JSON.stringify(parts));
  open = new Set(["luksosd-0", "luksosd.db-0", "luksosd-9"]);
  await node.retire();
  expect([...open], "only its own").toEqual(["luksosd-9"]);
});
