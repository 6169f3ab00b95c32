import { describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  checkFileSystemRemoval,
  createFileSystem,
  listFileSystems,
  readFileSystems,
  removeFileSystemJob,
} from "#features/storage/file-systems/file-systems.ts";
import type { Json } from "#ids/json.ts";
import type { Daemon } from "#node/daemon.ts";
import type { JobTools } from "#node/jobs.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { placementOf, snapshotOf, type TestCluster } from "#test/support/placement.ts";

const { signal } = new AbortController();
const never = Number.POSITIVE_INFINITY;

interface FakePool {
  readonly id: number;
  readonly name: string;
  readonly applications: string[];
  readonly size?: number;
  readonly pgNum?: number;
}

/** Pools, file systems and settings; the daemon that asks it ends before its change number `endAt`, or right after. */
class FakeCeph {
  pools: FakePool[] = [];
  fileSystems: { id: number; name: string; metadata: number; data: number; failed: boolean }[] = [];
  readonly settings = new Map<string, string>();
  standbys = [{ name: "n2" }];
  endAt = never;
  hosts = ["n1", "n2", "n3"];
  /** Ceph refuses this pool or file system. */
  refused = "";
  isManagerBlocked = false;
  managerRestarts = 0;
  #changes = 0;
  #last = 0;
  readonly #after: boolean;

  constructor(after = false) {
    this.#after = after;
  }

  get changes(): number {
    return this.#changes;
  }

  #change(act: () => void): void {
    this.#changes += 1;
    const ends = this.#changes === this.endAt;
    if (ends && !this.#after) throw new Error("killed");
    act();
    if (ends) throw new Error("killed");
  }

  #refuse(name: string): void {
    if (name === this.refused) throw new MicrocephError("CEPH_REFUSED", "no", { data: { errno: "ERANGE" } });
  }

  #id(name: string): number {
    return this.pools.find((pool) => pool.name === name)?.id ?? -1;
  }

  commands(): CephCommands {
    const fake = {
      pools: async () =>
        this.pools.map((pool) => ({
          size: 3,
          ...pool,
          pgNumSoon: pool.pgNum ?? 16,
          applications: [...pool.applications],
        })),
      osdTree: async () => ({
        osds: this.hosts.map((host, id) => ({ id, up: true, reweight: 1, host, rack: null })),
      }),
      crushRules: async () => [],
      mgrStat: async () => ({ available: true }),
      poolUsage: async () => new Map(this.pools.map(({ name }) => [name, 7])),
      configGet: async (who: string, key: string) => this.settings.get(`${who} ${key}`),
      configSet: async (who: string, key: string, value: string) =>
        this.#change(() => this.settings.set(`${who} ${key}`, value)),
      configRemove: async (who: string, key: string) =>
        this.#change(() => this.settings.delete(`${who} ${key}`)),
      createPool: async (name: string, { pgNum = 32 }: { pgNum?: number }) =>
        this.#change(() => {
          this.#refuse(name);
          this.pools.push({ id: ++this.#last, name, pgNum, applications: [] });
        }),
      enableApplication: async (name: string, application: string) =>
        this.#change(() => {
          const pool = this.pools.find((one) => one.name === name);
          if (!pool?.applications.includes(application)) pool?.applications.push(application);
        }),
      run: async (words: readonly string[]) => (words[0] === "config-key" ? {} : this.#run(words)),
    };
    return fake as unknown as CephCommands;
  }

  #run([group, verb, name = "", first = "", second = ""]: readonly string[]): unknown {
    switch (`${group} ${verb}`) {
      case "config help":
        return { default: 250 };
      case "fs dump":
        return {
          standbys: this.standbys,
          filesystems: this.fileSystems.map((one) => ({
            id: one.id,
            mdsmap: {
              fs_name: one.name,
              metadata_pool: one.metadata,
              data_pools: [one.data],
              info: one.failed ? {} : { gid_7: { gid: 7, name: "n1", rank: 0, state: "up:active" } },
            },
          })),
        };
      case "mgr dump":
        return { available: true, active_gid: 5 };
      case "mgr fail":
        this.isManagerBlocked = false;
        return ++this.managerRestarts;
      case "fs volume":
        if (this.isManagerBlocked) throw new MicrocephError("DEADLINE_EXCEEDED", "timed out");
        return [];
      case "fs new":
        return this.#change(() => {
          this.#refuse(name);
          const [metadata, data] = [this.#id(first), this.#id(second)];
          this.fileSystems.push({ id: ++this.#last, name, metadata, data, failed: false });
        });
      case "fs fail":
        return this.#change(() => {
          for (const one of this.fileSystems) if (one.name === name) one.failed = true;
        });
      case "fs rm":
        return this.#change(() => {
          if (this.fileSystems.some((one) => one.name === name && !one.failed)) throw new Error("in use");
          this.fileSystems = this.fileSystems.filter((one) => one.name !== name);
        });
      default:
        return this.#change(() => {
          if (this.settings.get("mon mon_allow_pool_delete") !== "true") throw new Error("not allowed");
          this.pools = this.pools.filter((pool) => pool.name !== first);
        });
    }
  }
}

const clusterOf = (ceph: FakeCeph): MemberContext => {
  const commands = ceph.commands();
  const disksAndPools = (): TestCluster => ({
    hosts: Object.fromEntries(ceph.hosts.map((host) => [host, [10]])),
    pools: ceph.pools.map(({ name }) => ({ name, groups: 1 })),
  });
  return partialMember({
    deps: { cephNode: { commands, placement: placementOf(() => snapshotOf(disksAndPools())) } },
    document: { view: () => ({ settings: {}, removals: {}, labels: {}, services: {} }) },
    voters: () => [],
    journal: { entries: () => [], members: () => new Map(ceph.hosts.map((name) => [name, {}])) },
    whenCephAnswers: async () => "fsid",
  });
};

const daemonOf = (ceph: FakeCeph): Daemon =>
  ({
    settled: async () => undefined,
    notifyStorageRemoved: () => undefined,
    cluster: clusterOf(ceph),
  }) as unknown as Daemon;

/** The job with what it remembers over its ends. */
async function remove(ceph: FakeCeph, doomed: unknown, memory: { kept: Json | null }): Promise<void> {
  const tools = {
    signal,
    report: () => undefined,
    memory: memory.kept,
    remember: (kept: Json) => {
      memory.kept = kept;
    },
  } as unknown as JobTools;
  await removeFileSystemJob.run(daemonOf(ceph), doomed as Json, tools);
}

const asked = { name: "home", confirmed: false };

describe("a file system", () => {
  it("is made with its two pools, listed, and made once", async () => {
    const ceph = new FakeCeph();
    expect(await createFileSystem(clusterOf(ceph), asked, signal)).toEqual({
      name: "home",
      metadata_pool: "cephfs.home.meta",
      data_pools: ["cephfs.home.data"],
      active: ["n1"],
      standby: 1,
      bytes: 7,
    });
    await expect(createFileSystem(clusterOf(ceph), asked, signal)).rejects.toMatchObject({
      code: "NAME_TAKEN",
    });
    expect(ceph.pools.map(({ applications }) => applications)).toEqual([["cephfs"], ["cephfs"]]);
  });

  it.each([
    [false, 0],
    [true, 1],
  ])(
    "restarts the manager after its removal only if the manager is blocked: %s",
    async (isManagerBlocked, restarts) => {
      const ceph = Object.assign(new FakeCeph(), { isManagerBlocked });
      await createFileSystem(clusterOf(ceph), asked, signal);
      const doomed = await checkFileSystemRemoval(clusterOf(ceph), "home", true, signal);
      for (const _ of ["first", "again"]) await remove(ceph, doomed, { kept: null });
      expect(ceph).toMatchObject({ pools: [], managerRestarts: restarts });
    },
  );

  it("is refused, with nothing made, where no metadata server is left or to come for it", async () => {
    const ceph = Object.assign(new FakeCeph(), { standbys: [] });
    const create = (name: string) => createFileSystem(clusterOf(ceph), { ...asked, name }, signal);
    for (const name of ["a", "b", "c"]) await create(name);
    await expect(create("d")).rejects.toMatchObject({ code: "MDS_NEEDED" });
    expect(ceph.pools).toHaveLength(6);
  });

  it.each([false, true])("is made whole when the daemon ends at any change (after it: %s)", async (after) => {
    const whole = new FakeCeph();
    await createFileSystem(clusterOf(whole), asked, signal);
    expect(whole.changes).toBe(5);
    for (let step = 1; step <= whole.changes; step += 1) {
      const ceph = new FakeCeph(after);
      ceph.endAt = step;
      await expect(createFileSystem(clusterOf(ceph), asked, signal)).rejects.toThrow("killed");
      await createFileSystem(clusterOf(ceph), asked, signal).catch((error: unknown) => {
        // Made, and only the answer was lost.
        expect([step, after, error]).toEqual([
          ...[whole.changes, true],
          expect.objectContaining({ code: "NAME_TAKEN" }),
        ]);
      });
      expect(ceph.pools.map(({ name }) => name)).toEqual(["cephfs.home.meta", "cephfs.home.data"]);
      expect(ceph.fileSystems.map(({ name }) => name)).toEqual(["home"]);
    }
  });

  it("takes no pool that something else uses, and asks before there is a single copy", async () => {
    const ceph = new FakeCeph();
    ceph.pools.push({ id: 99, name: "cephfs.home.data", applications: ["rbd"] });
    await expect(createFileSystem(clusterOf(ceph), asked, signal)).rejects.toMatchObject({
      code: "NAME_TAKEN",
      message: expect.stringContaining("is used by rbd"),
    });
    const single = { ...asked, name: "other", size: 1 };
    await expect(createFileSystem(clusterOf(ceph), single, signal)).rejects.toMatchObject({
      code: "DATA_LOSS_UNCONFIRMED",
    });
    expect(ceph.fileSystems).toEqual([]);
  });

  it.each(["cephfs.home.meta", "cephfs.home.data", "home"])(
    "leaves nothing behind when Ceph refuses %s",
    async (refused) => {
      const ceph = new FakeCeph();
      ceph.refused = refused;
      await expect(createFileSystem(clusterOf(ceph), asked, signal)).rejects.toMatchObject({
        code: "CEPH_REFUSED",
      });
      expect([ceph.pools, ceph.fileSystems]).toEqual([[], []]);
      expect([...ceph.settings], "pools cannot be removed by accident").toEqual([]);
    },
  );

  it("is refused before anything is made where its placement groups have no room", async () => {
    const ceph = new FakeCeph();
    // Ceph's default is 250 for each of three OSDs: 750 copies, of which these have 747.
    ceph.pools.push({ id: 99, name: "images", applications: ["rbd"], size: 3, pgNum: 249 });
    await expect(createFileSystem(clusterOf(ceph), asked, signal)).rejects.toMatchObject({
      code: "OSD_NEEDED",
      message: expect.stringContaining("Ceph allows only 3 more"),
    });
    expect(ceph.changes).toBe(0);
    ceph.pools = [{ id: 99, name: "images", applications: ["rbd"], size: 3, pgNum: 225 }];
    await createFileSystem(clusterOf(ceph), asked, signal);
    expect(
      ceph.pools.map(({ pgNum }) => pgNum),
      "smaller ones fit",
    ).toEqual([225, 8, 8]);
  });

  it.each([false, true])(
    "is removed whole when the daemon ends at any change (after it: %s)",
    async (after) => {
      const made = async (): Promise<FakeCeph> => {
        const ceph = new FakeCeph(after);
        await createFileSystem(clusterOf(ceph), asked, signal);
        await createFileSystem(clusterOf(ceph), { ...asked, name: "work" }, signal);
        return ceph;
      };
      const whole = await made();
      const before = whole.changes;
      const doomed = await checkFileSystemRemoval(clusterOf(whole), "home", true, signal);
      await remove(whole, doomed, { kept: null });
      const steps = whole.changes - before;
      expect(steps).toBeGreaterThan(5);
      for (let step = 1; step <= steps; step += 1) {
        const ceph = await made();
        ceph.endAt = ceph.changes + step;
        const memory = { kept: null };
        const one = await checkFileSystemRemoval(clusterOf(ceph), "home", true, signal);
        await expect(remove(ceph, one, memory)).rejects.toThrow("killed");
        await remove(ceph, one, memory);
        expect((await listFileSystems(clusterOf(ceph), signal)).map(({ name }) => name)).toEqual(["work"]);
        expect(ceph.pools.map(({ name }) => name)).toEqual(["cephfs.work.meta", "cephfs.work.data"]);
        expect([...ceph.settings]).toEqual([]);
      }
    },
  );

  it("is not removed for another that had its name, nor without a word", async () => {
    const ceph = new FakeCeph();
    await createFileSystem(clusterOf(ceph), asked, signal);
    await expect(checkFileSystemRemoval(clusterOf(ceph), "home", false, signal)).rejects.toMatchObject({
      code: "DATA_LOSS_UNCONFIRMED",
      data: { name: "home", bytes: 7 },
    });
    await expect(checkFileSystemRemoval(clusterOf(ceph), "away", true, signal)).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
    const doomed = await checkFileSystemRemoval(clusterOf(ceph), "home", true, signal);
    await remove(ceph, doomed, { kept: null });
    await createFileSystem(clusterOf(ceph), asked, signal);
    await remove(ceph, doomed, { kept: null });
    expect(ceph.fileSystems.map(({ name }) => name)).toEqual(["home"]);
    expect(ceph.pools).toHaveLength(2);
  });
});

it.each([[null], [{}], [{ standbys: [], filesystems: [{ id: "1" }] }]])(
  "what Ceph does not say so is refused: %j",
  (answer) => {
    expect(() => readFileSystems(answer)).toThrow();
  },
);
