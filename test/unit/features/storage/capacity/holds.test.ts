import { describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { applyChanges, type Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import type { GroupFacts, OsdFacts, PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { HoldKeeper } from "#features/storage/capacity/holds/keeper.ts";
import { keepHolds } from "#features/storage/capacity/holds/reconciler.ts";
import { emptyEntry, emptyOsds } from "#features/storage/capacity/holds/records.ts";
import { keepEmpty, prepareForDisks } from "#features/storage/disks/adding/joining-disks.ts";
import type { Json } from "#ids/json.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { gib, placementOf, settled, snapshotOf, type TestPool } from "#test/support/placement.ts";

const pairs = { n1: [100, 100], n2: [100, 100], n3: [100, 100] };
const signal = new AbortController().signal;

/** Ceph's maps and key store, and the commands that change them. */
class Cluster {
  snapshot: PlacementSnapshot;
  readonly keys = new Set<string>();
  /** The document, and the monitors' audit log. */
  readonly services: Record<string, Json> = {};
  readonly audit: { message: string }[] = [];
  /** How many more changes succeed. */
  changesLeft = Infinity;
  hasManager = true;
  now = 0;
  osds = { hung: [] as number[], leaving: [] as number[], maintained: [] as number[] };
  readonly placement = placementOf(() => {
    if (!this.hasManager) throw new Error("no manager");
    return this.snapshot;
  });
  readonly keeper = new HoldKeeper({
    ceph: this,
    placement: this.placement,
    hasManager: async () => true,
    steadyNow: () => this.now,
    isInCharge: () => true,
    osds: () => ({ ...this.osds, empty: emptyOsds(this.member()) }),
    forgetEmpty: (osd) => emptyEntry.remove(this.member().document, String(osd)),
    report: () => undefined,
  });

  constructor(snapshot: PlacementSnapshot) {
    this.snapshot = snapshot;
  }

  get flagged(): number[] {
    return this.snapshot.osds.flatMap(({ id, hasNoout }) => (hasNoout ? id : []));
  }

  readonly run: CephCommands["run"] = async (command) => {
    const [, verb, third = "", fourth = "", fifth] = command;
    if (verb === "dump") return Object.fromEntries([...this.keys].map((key) => [key, "held"]));
    if (verb === "last") return this.audit;
    if (this.changesLeft-- <= 0) throw new Error("killed");
    const logged = JSON.stringify({ prefix: `osd ${verb}`, flags: third, who: [fourth] });
    this.audit.push({ message: `from='client.? ' entity='client.admin' cmd=${logged} : dispatch` });
    const osd = Number(fourth.slice("osd.".length));
    if (verb === "set") this.keys.add(third);
    else if (verb === "rm") this.keys.delete(third);
    else if (verb === "in") this.set(Number(third), { reweight: 1, isAutoOut: false });
    else if (third === "add") return null;
    else if (verb === "crush")
      this.snapshot = applyChanges(this.snapshot, [
        { kind: "reweight-osd", osd, weight: Number(fifth) * 0x10000 },
      ]);
    else this.set(osd, { hasNoout: verb === "set-group" });
    return null;
  };

  set(osd: number, facts: Partial<OsdFacts>): void {
    const osds = this.snapshot.osds.map((one) => (one.id === osd ? { ...one, ...facts } : one));
    this.snapshot = { ...this.snapshot, osds };
  }

  changeGroups(change: (group: GroupFacts) => Partial<GroupFacts>): void {
    const pools = this.snapshot.pools.map((pool) => ({
      ...pool,
      groups: pool.groups.map((group) => ({ ...group, ...change(group) })),
    }));
    this.snapshot = { ...this.snapshot, pools };
  }

  async change(...changes: Change[]): Promise<void> {
    this.snapshot = await settled(this.snapshot, changes);
  }

  async reconcile(): Promise<void> {
    await this.keeper.reconcile(true, { signal });
  }

  /** The member n1. */
  member(holder: string | null = "n1"): MemberContext {
    const osds = this.snapshot.osds.map(({ id, up }) => ({ id, up }));
    const pools = async () => [{ name: "data", applications: ["rbd"] }];
    const commands = {
      run: this.run,
      mgrStat: async () => ({ available: true }),
      pools,
      crushRules: async () => [],
      configGet: async () => "1",
      osdTree: async () => ({ buckets: [], osds: [] }),
    };
    return partialMember({
      self: "n1",
      handle: "n3",
      voters: () => [],
      quorum: { report: () => ({ ok: holder !== null, holder }) },
      cephView: { answers: true, stamp: "", maps: { osds }, refresh: () => undefined },
      journal: { entries: () => [], members: () => new Map() },
      document: {
        view: () => ({ removals: {}, labels: {}, nodes: {}, settings: {}, services: this.services }),
        setService: (key, value) => void Object.assign(this.services, { [key]: value }),
      },
      deps: {
        steadyNow: () => this.now,
        log: { info: () => undefined },
        cephNode: { commands, placement: this.placement },
      },
    });
  }
}

/** Three hosts have two disks each, and osd.1 has just died. */
async function afterFailure(pool: Partial<TestPool> = {}): Promise<Cluster> {
  const pools = [{ name: "data", storedGib: 114, ...pool }];
  const cluster = new Cluster(await snapshotOf({ hosts: pairs, pools }));
  await cluster.change({ kind: "stop-osds", osds: [1] });
  return cluster;
}

async function holding(): Promise<Cluster> {
  const cluster = await afterFailure();
  await cluster.reconcile();
  expect(cluster.flagged).toEqual([1]);
  return cluster;
}

describe("a down OSD", () => {
  it.each<[string, Partial<TestPool>, number[]]>([
    ["does not fit on its neighbour", {}, [1]],
    ["just fits on its neighbour", { storedGib: 89 }, []],
    ["has only one other copy", { size: 2, minSize: 1, storedGib: 250 }, []],
    ["has no spare shard", { dataShards: 2, minSize: 2, storedGib: 228 }, []],
  ])("is kept in or not if its data %s", async (_, pool, flagged) => {
    const cluster = await afterFailure(pool);
    await cluster.reconcile();
    expect(cluster.flagged).toEqual(flagged);
  });

  it.each<[string, (cluster: Cluster) => unknown]>([
    ["it returns", (one) => one.set(1, { up: true })],
    ["the owner marks it out", (one) => one.set(1, { reweight: 0 })],
    ["another copy is lost", (one) => one.change({ kind: "stop-osds", osds: [3] })],
    ["another disk hangs", (one) => one.osds.hung.push(3)],
    ["a scrub finds damage", (one) => one.changeGroups(({ state }) => ({ state: `${state}+inconsistent` }))],
    ["its groups are unreported", (one) => one.changeGroups(() => ({ state: "unknown" }))],
    ["data is deleted", (one) => one.changeGroups(({ copyBytes }) => ({ copyBytes: copyBytes / 4 }))],
    ["a disk is added", (one) => one.change({ kind: "add-osd", host: "n1", sizeBytes: 100 * gib })],
  ])("is released when %s", async (_, change) => {
    const cluster = await holding();
    await change(cluster);
    await cluster.reconcile();
    expect([cluster.flagged, [...cluster.keys]]).toEqual([[], []]);
  });

  it("is released while the usage cannot be read", async () => {
    const cluster = await holding();
    cluster.hasManager = false;
    await expect(cluster.reconcile()).rejects.toThrow("no manager");
    expect(cluster.flagged).toEqual([]);
  });

  it.each([true, false])(
    "is marked in again only if Ceph's timer has marked it out (%s)",
    async (isAutoOut) => {
      const cluster = await afterFailure();
      cluster.set(1, { reweight: 0, isAutoOut });
      await cluster.reconcile();
      expect(cluster.snapshot.osds[0]?.reweight).toBe(isAutoOut ? 1 : 0);
    },
  );

  it("stays out after a complete rebuild, however full its neighbour is", async () => {
    const cluster = await afterFailure({ storedGib: 92 });
    await cluster.change({ kind: "out-osds", osds: [1] });
    cluster.set(1, { isAutoOut: true });
    await cluster.reconcile();
    expect([cluster.snapshot.osds[0]?.reweight, cluster.flagged]).toEqual([0, []]);
  });

  it("keeps a flag that the owner has set", async () => {
    const cluster = await afterFailure();
    cluster.set(1, { hasNoout: true });
    await cluster.reconcile();
    cluster.set(1, { up: true });
    await cluster.reconcile();
    expect([cluster.flagged, [...cluster.keys]]).toEqual([[1], []]);
  });

  it.each([
    ['{"prefix": "osd add-noout", "ids": ["osd.1"]}', [1]],
    ['{"prefix": "osd add-noout", "ids": ["all"]}', [1]],
    ['{"prefix": "osd set-group", "flags": "noin,noout", "who": ["2", "1"]}', [1]],
    ['{"prefix": "osd set-group", "flags": "noin", "who": ["osd.1"]}', []],
    ['{"prefix": "osd set-group", "flags": "noout", "who": ["osd.11", "n1"]}', []],
  ])("has the right flag after its hold if the owner has meanwhile run %s", async (command, flagged) => {
    const cluster = await holding();
    cluster.audit.push({ message: `from='client.? ' entity='client.admin' cmd=${command} : dispatch` });
    await cluster.reconcile();
    cluster.audit.length = 0;
    cluster.set(1, { up: true });
    await cluster.reconcile();
    expect([cluster.flagged, [...cluster.keys]]).toEqual([flagged, []]);
  });

  it("stays in until its data fits with a margin", async () => {
    const cluster = await afterFailure({ storedGib: 91 });
    const flaggedAt = async (factor: number): Promise<number[]> => {
      cluster.changeGroups(({ copyBytes }) => ({ copyBytes: copyBytes * factor }));
      await cluster.reconcile();
      return cluster.flagged;
    };
    expect([await flaggedAt(1), await flaggedAt(0.965), await flaggedAt(0.8)]).toEqual([[1], [1], []]);
  });

  it("keeps its flag during a maintenance that flags single OSDs", async () => {
    const cluster = await holding();
    cluster.osds.maintained.push(1);
    cluster.set(1, { up: true });
    await cluster.reconcile();
    expect(cluster.flagged).toEqual([1]);
  });

  it("gets no flag while its host has one", async () => {
    const cluster = await afterFailure();
    cluster.snapshot = { ...cluster.snapshot, nooutBuckets: ["n1"] };
    await cluster.reconcile();
    expect(cluster.flagged).toEqual([]);
  });

  it.each([0, 1, 2, 3])(
    "ends without a flag or a record if the leader dies after %i changes",
    async (count) => {
      for (const isResumed of [true, false]) {
        const cluster = await afterFailure();
        const killed = async (): Promise<void> => {
          cluster.changesLeft = count;
          await cluster.reconcile().catch(() => undefined);
          cluster.changesLeft = Infinity;
        };
        await killed();
        if (isResumed) {
          await cluster.reconcile();
          expect(cluster.flagged).toEqual([1]);
        }
        cluster.set(1, { up: true });
        await killed();
        await cluster.reconcile();
        expect([cluster.flagged, [...cluster.keys]], `resumed: ${isResumed}`).toEqual([[], []]);
      }
    },
  );

  it.each<[string, string | null, number[]]>([
    ["the leader", "n1", [1]],
    ["no other member", "n2", []],
    ["nobody without a leader", null, []],
  ])("is kept in by %s", async (_, holder, flagged) => {
    const cluster = await afterFailure();
    await keepHolds(cluster.member(holder))[0]?.run(signal);
    expect(cluster.flagged).toEqual(flagged);
  });

  it("is released by any member if another copy is lost while there is no leader", async () => {
    const cluster = await holding();
    await keepHolds(cluster.member(null))[0]?.run(signal);
    expect(cluster.flagged).toEqual([1]);
    await cluster.change({ kind: "stop-osds", osds: [3] });
    await keepHolds(cluster.member(null))[0]?.run(signal);
    expect(cluster.flagged).toEqual([]);
  });
});

describe("a disk of the third host", () => {
  const twoHosts = async (): Promise<Cluster> =>
    new Cluster(
      await snapshotOf({ hosts: { n1: [200], n2: [200] }, pools: [{ name: "data", storedGib: 120 }] }),
    );
  const addEmpty = async (cluster: Cluster, osd: number, size: number): Promise<void> => {
    await keepEmpty(cluster.member(), osd, { signal });
    cluster.snapshot = applyChanges(cluster.snapshot, [
      { kind: "add-osd", host: "n3", sizeBytes: size * gib },
      { kind: "reweight-osd", osd, weight: 0 },
    ]);
  };
  const used = async (cluster: Cluster): Promise<number[]> => {
    await cluster.reconcile();
    return [3, 4].filter((osd) => new CrushTree(cluster.snapshot.crush).weightOf(osd) > 0);
  };
  const plan = (member: MemberContext, size: number): ReturnType<typeof prepareForDisks> =>
    prepareForDisks(
      member,
      { disks: [{ sizeBytes: size * gib, deviceClass: "hdd" }], replaces: null, dryRun: true },
      { signal },
    );

  it.each<[number, boolean, RegExp[]]>([
    [200, false, []],
    [138, false, [/would be 87 % full/]],
    [100, true, [/too small for the 120.* GiB .* 120 % full.*store nothing until/]],
  ])("of %i GiB is predicted with real sizes", async (size, keepsEmpty, warnings) => {
    const planned = await plan((await twoHosts()).member("n1"), size);
    expect(planned.warnings).toEqual(warnings.map((warning) => expect.stringMatching(warning)));
    expect(planned.keepsEmpty).toBe(keepsEmpty);
  });

  it("stays empty until the copy fits on it and a second disk", async () => {
    const cluster = await twoHosts();
    await addEmpty(cluster, 3, 100);
    expect(await used(cluster)).toEqual([]);
    expect(await plan(cluster.member(), 100)).toMatchObject({ keepsEmpty: true, warnings: [] });
    expect(await plan(cluster.member(), 138)).toMatchObject({ keepsEmpty: false, warnings: [] });
    await addEmpty(cluster, 4, 100);
    await cluster.reconcile();
    expect([await used(cluster), emptyOsds(cluster.member())]).toEqual([[3, 4], []]);
  });

  it("is filled once the data has had no spare copy for ten minutes", async () => {
    const cluster = await twoHosts();
    await addEmpty(cluster, 3, 100);
    await cluster.change({ kind: "stop-osds", osds: [1] });
    expect(await used(cluster)).toEqual([]);
    cluster.now = 600_000;
    expect(await used(cluster)).toEqual([3]);
  });

  it("is filled although a rebuild of the monitors has emptied their key store", async () => {
    const cluster = await twoHosts();
    await addEmpty(cluster, 3, 200);
    cluster.keys.clear();
    expect(await used(cluster)).toEqual([3]);
  });

  it("stays empty while the size of the data is unknown", async () => {
    const cluster = await twoHosts();
    await addEmpty(cluster, 3, 100);
    cluster.changeGroups(() => ({ state: "unknown", copyBytes: 0 }));
    expect(await used(cluster)).toEqual([]);
  });
});
