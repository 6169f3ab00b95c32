import { afterEach, describe, expect, it, vi } from "vitest";
import * as cephfsLayout from "#ceph/command/cephfs-layout.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { applyChanges } from "#ceph/placement/changes.ts";
import { planGatewayStorage } from "#features/access/s3/gateway-storage.ts";
import { overlappingPools } from "#features/storage/capacity/autoscaler.ts";
import { keepPoolsInPlace } from "#features/storage/disks/adding/new-disk-class.ts";
import { createFileSystem } from "#features/storage/file-systems/file-systems.ts";
import { poolRequest } from "#features/storage/pools/contract.ts";
import { createPool } from "#features/storage/pools/new-pools.ts";
import { createStorage } from "#features/storage/pools/new-storage.ts";
import { planStorageLayout } from "#features/storage/pools/storage-layout.ts";
import { storageText } from "#features/storage/pools/storage-options.ts";
import { MixedCeph } from "#test/support/mixed-ceph.ts";
import type { TestCluster } from "#test/support/placement.ts";

afterEach(() => vi.restoreAllMocks());

const { signal } = new AbortController();
const manager = { name: ".mgr", groups: 1 };
const mixed: TestCluster["hosts"] = {
  n1: [100, "10 ssd"],
  n2: [100, "10 ssd"],
  n3: [100, "10 ssd"],
  n4: [100],
};
const optimized = "allow_ec_optimizations allow_ec_overwrites";
const clusters = new Map<string, MixedCeph>();

/** Building a cluster runs crushtool several times, so tests get copies. */
async function fresh(hosts = mixed): Promise<MixedCeph> {
  const key = JSON.stringify(hosts);
  const cluster = clusters.get(key) ?? (await MixedCeph.of({ hosts, pools: [manager] }));
  clusters.set(key, cluster);
  return cluster.copy();
}

function pool(ceph: MixedCeph, fields: object): ReturnType<typeof createPool> {
  vi.spyOn(CephProgram.prototype, "text").mockImplementation(async (_, words) => {
    ceph.change(words[3], `${words[4]}=${words[5]}`);
    return "";
  });
  return createPool(ceph.member, poolRequest.parse({ name: "new", ...fields }), signal);
}

function fileSystem(
  ceph: MixedCeph,
  fields: { readonly erasure?: string },
): ReturnType<typeof createFileSystem> {
  vi.spyOn(cephfsLayout, "setRootPool").mockImplementation(async (_paths, { pool: dataPool }) =>
    ceph.change(dataPool, "root"),
  );
  return createFileSystem(ceph.member, { name: "home", confirmed: false, ...fields }, signal);
}

async function gateways(ceph: MixedCeph, fields: Parameters<typeof planGatewayStorage>[1]): Promise<void> {
  const plan = await planGatewayStorage(ceph.member, fields, {});
  if (plan !== null) await createStorage(ceph.commands, plan, {});
}

describe("on mixed disks", () => {
  it("gives every pool a class as soon as one has a class", async () => {
    const ceph = await fresh();
    await pool(ceph, { class: "ssd" });
    expect(ceph.pools()).toEqual({ ".mgr": "auto_host hdd 3 mgr", new: "auto_host_ssd ssd 3 rbd" });
    expect(overlappingPools(ceph.snapshot)).toEqual([]);
  });

  it("puts metadata and indexes on flash without any option", async () => {
    const ceph = await fresh();
    await fileSystem(ceph, {});
    await gateways(ceph, {});
    expect(ceph.pools()).toMatchObject({
      "cephfs.home.meta": "auto_host_ssd ssd 3 cephfs",
      "cephfs.home.data": "auto_host hdd 3 cephfs",
      "default.rgw.buckets.index": "auto_host_ssd ssd 3 rgw pg_autoscale_bias",
      "default.rgw.buckets.data": "auto_host hdd 3 rgw",
    });
  });

  it("keeps metadata with the data if flash is on only two hosts", async () => {
    const ceph = await fresh({ n1: [100, "10 ssd", "10 ssd"], n2: [100, "10 ssd"], n3: [100] });
    await fileSystem(ceph, {});
    expect(ceph.pools()["cephfs.home.meta"]).toBe("auto_host hdd 3 cephfs");
  });

  it("uses all disks alike if no class is on three hosts", async () => {
    const ceph = await fresh({ n1: [100, 100], n2: [100, 100], n3: ["100 ssd"] });
    await pool(ceph, {});
    expect(ceph.pools().new).toBe("auto_host any 3 rbd");
  });

  it("refuses more copies than the class has hosts, instead of letting them share a host", async () => {
    const ceph = await fresh({ ...mixed, n1: [100, "10 ssd", "10 ssd"] });
    await expect(pool(ceph, { class: "ssd", size: 4 })).rejects.toThrow("at most 3 copies");
  });

  it.each<[string, TestCluster["hosts"], number]>([
    ["one host", { n1: [100, 100, 100, "10 ssd"] }, 3],
    ["two hosts, for a pool of two copies", { n1: [100, "10 ssd"], n2: [100] }, 2],
  ])("chooses no default class by itself on %s", async (_, hosts, size) => {
    const ceph = await fresh(hosts);
    const facts = {
      snapshot: ceph.snapshot,
      defaults: { rule: "microceph_auto_osd", size, minSize: 1 },
      level: "auto",
      leaving: [],
    } as const;
    expect(planStorageLayout(facts, { hasMetadata: true, hasSizeOption: true }).edits).toEqual([]);
  });

  it("does not make a class the default that is too small for the other pools", async () => {
    const ceph = await fresh({ n1: [100, "10 ssd"], n2: [100] });
    await expect(pool(ceph, { class: "hdd", size: 2 })).rejects.toThrow(
      "are not restricted to a device class",
    );
  });

  it("warns of a class that is on one host", async () => {
    const ceph = await fresh({ n1: [100, "10 ssd", "10 ssd", "10 ssd"], n2: [100], n3: [100] });
    const text = storageText((await pool(ceph, { class: "ssd" })).storage);
    expect(text).toContain("the failure of 1 disk (not of a host)");
    expect(text).toContain("ssd disks are on only 1 host");
  });
});

describe("erasure coding", () => {
  it("states the usable space and the tolerated failures", async () => {
    const { storage } = await pool(await fresh(), { erasure: "auto" });
    // Each of the four disks of 100 GiB holds half a byte for each byte, up to the full ratio of 95 %.
    expect((storage?.usable_bytes ?? 0) / 2 ** 30).toBeCloseTo(190, 0);
    expect(storage).toMatchObject({ tolerates: { hosts: 1 }, keeps_data: { hosts: 2 } });
  });

  it("puts two shards on each of three hosts, and survives one of them", async () => {
    const ceph = await fresh({ n1: [100, 10], n2: [100, 100], n3: [100, 100] });
    const { storage } = await pool(ceph, { erasure: "auto" });
    expect(ceph.pools()["new.data"]).toMatch(/^erasure_3x2 any 6 /);
    expect(storage).toMatchObject({ tolerates: { hosts: 1, osds: 1 }, keeps_data: { hosts: 1 } });
  });

  it("does not let auto count on a disk that is down", async () => {
    const ceph = await fresh({ n1: [100, 100, 100], n2: [100, 100], n3: [100, 100] });
    const stop = (osd: number): void => {
      ceph.snapshot = applyChanges(ceph.snapshot, [{ kind: "stop-osds", osds: [osd] }]);
    };
    stop(1);
    await expect(pool(ceph.copy(), { erasure: "auto" })).resolves.toBeDefined();
    stop(2);
    await expect(pool(ceph, { erasure: "auto" })).rejects.toThrow("down or out (osd.1, osd.2)");
    expect(ceph.changes).toBe(0);
    await expect(pool(ceph, { erasure: "3+3" })).resolves.toBeDefined();
  });

  it("warns of a new host exactly if CRUSH cannot place two shards there", async () => {
    const ceph = await fresh({ n1: [100, 100], n2: [100, 100], n3: [100, 100] });
    await pool(ceph, { erasure: "auto" });
    const { placement } = ceph.member.deps.cephNode;
    for (const classes of [["hdd"], ["hdd", "hdd"]]) {
      const joining = { host: "n4", classes, leaving: [], dryRun: true };
      const warnings = await keepPoolsInPlace(ceph.commands, placement, joining, {});
      const { pools } = await placement.predict(
        ceph.snapshot,
        classes.map((deviceClass) => ({
          kind: "add-osd",
          host: "n4",
          sizeBytes: 100 * 2 ** 30,
          deviceClass,
        })),
      );
      const isShort = classes.length === 1;
      expect(pools.some(({ unmappable }) => unmappable > 0)).toBe(isShort);
      expect(warnings).toEqual(isShort ? [expect.stringContaining("add a second disk to n4")] : []);
    }
  });

  it("accepts the same request for S3 again after it kept replicas, until a profile fits", async () => {
    const ceph = await fresh({ n1: [100], n2: [100], n3: [100] });
    await gateways(ceph, { erasure: "auto" });
    const { changes } = ceph;
    await gateways(ceph, { erasure: "auto" });
    expect(ceph.changes).toBe(changes);
    ceph.snapshot = applyChanges(ceph.snapshot, [
      { kind: "add-osd", host: "n4", sizeBytes: 100 * 2 ** 30, deviceClass: "hdd" },
    ]);
    await expect(gateways(ceph, { erasure: "auto" })).rejects.toThrow("not erasure-coded");
  });

  it("places every shard although one host is tiny", async () => {
    const ceph = await fresh({ n1: [100], n2: [100], n3: [100], n4: [10] });
    await expect(pool(ceph, { erasure: "2+2", pg_num: 128 })).resolves.toBeDefined();
  });

  it("says so and keeps replicas where no profile is safe", async () => {
    const ceph = await fresh({ n1: [100], n2: [100], n3: [100] });
    const { storage } = await pool(ceph, { erasure: "auto" });
    expect(storage?.notes.join()).toContain("The data is replicated");
    expect(Object.keys(ceph.pools())).toEqual([".mgr", "new"]);
  });

  it("leaves the optimizations off on Ceph 20.2.2", async () => {
    const ceph = Object.assign(await fresh(), { version: "20.2.2" });
    await pool(ceph, { erasure: "2+2", application: "rgw" });
    expect(ceph.pools().new).toBe("erasure_host hdd 4 rgw allow_ec_overwrites");
  });
});

describe("an impossible request", () => {
  it.each<[object, string, string]>([
    [{ erasure: "4+2" }, "OSD_NEEDED", "`--erasure 2+2`"],
    [{ erasure: "2+2", class: "ssd" }, "OSD_NEEDED", "Omit --erasure"],
    [{ class: "nvme" }, "OSD_NEEDED", "`--class hdd` or `--class ssd`"],
    [{ class: "ssd", size: 4 }, "OSD_NEEDED", "`--size 3`"],
    [{ class: "ssd", pg_num: 256 }, "OSD_NEEDED", "with 3 OSDs"],
    [{ erasure: "2+2", size: 3 }, "USAGE", "--size"],
  ])("%j is refused before anything changes", async (fields, code, text) => {
    const ceph = await fresh();
    const error = await pool(ceph, fields).catch((refusal) => refusal);
    expect([error.code, `${error.message} ${error.remedy}`]).toEqual([code, expect.stringContaining(text)]);
    expect(ceph.changes).toBe(0);
  });

  it("is refused if it would stop the autoscaler", async () => {
    const ceph = await MixedCeph.of({ hosts: mixed, pools: [manager, { name: "old", storedGib: 5 }] });
    await expect(pool(ceph, { class: "ssd" })).rejects.toMatchObject({
      code: "CLASS_NEEDED",
      remedy: expect.stringContaining("`microceph pool set-class --default --class hdd`"),
    });
    expect(ceph.changes).toBe(0);
    await fileSystem(ceph, {});
    expect(ceph.pools()["cephfs.home.meta"]).toBe("auto_host any 3 cephfs");
  });

  it("never takes over another pool as a companion, or changes the existing pools of S3", async () => {
    const ceph = await fresh();
    await pool(ceph, { name: "new.data" });
    await expect(pool(ceph, { erasure: "auto" })).rejects.toMatchObject({ code: "NAME_TAKEN" });
    await gateways(ceph, { class: "hdd" });
    await expect(gateways(ceph, { erasure: "2+2" })).rejects.toThrow("not erasure-coded");
    await expect(gateways(ceph, { class: "ssd" })).rejects.toThrow("not on the ssd disks");
  });
});

describe("after kill -9 at any step, the same request completes", () => {
  it.each<[string, (ceph: MixedCeph) => Promise<unknown>, Record<string, string>]>([
    ["a pool on SSDs", (ceph) => pool(ceph, { class: "ssd", size: 2 }), { new: "auto_host_ssd ssd 2 rbd" }],
    [
      "an erasure-coded pool",
      (ceph) => pool(ceph, { erasure: "auto" }),
      {
        new: "auto_host_ssd ssd 3 rbd rbd_default_data_pool=new.data",
        "new.data": `erasure_host hdd 4 rbd ${optimized} microceph_image_pool=3`,
      },
    ],
    [
      "an erasure-coded file system",
      (ceph) => fileSystem(ceph, { erasure: "2+2" }),
      { "cephfs.home.erasure": `erasure_host hdd 4 cephfs ${optimized} microceph_root_layout=set root` },
    ],
    [
      "the pools of S3",
      (ceph) => gateways(ceph, { class: "hdd", erasure: "auto" }),
      {
        "default.rgw.buckets.data": `erasure_host_hdd hdd 4 rgw ${optimized}`,
        ".rgw.root": "auto_host_ssd ssd 3 rgw",
      },
    ],
  ])(
    "%s",
    async (_, create, expected) => {
      const start = await fresh();
      const whole = start.copy();
      await create(whole);
      expect(whole.pools()).toMatchObject(expected);
      // After the last change, the work is complete.
      for (let step = 1; step < whole.changes; step += 1) {
        const ceph = Object.assign(start.copy(), { killAt: step });
        await expect(create(ceph), `step ${step}`).rejects.toThrow("killed");
        await create(ceph);
        expect([ceph.pools(), ceph.fileSystems], `step ${step}`).toEqual([whole.pools(), whole.fileSystems]);
      }
    },
    120_000,
  );
});
