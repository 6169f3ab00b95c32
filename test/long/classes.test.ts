// Device classes and erasure coding on four hosts, with the commands of docs/advanced/classes.md and with userspace clients.
import { createHash, randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import type { PoolRow } from "#features/storage/pools/contract.ts";
import { monitorCommands } from "#test/lab/support/checked-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addHardDisks, addSsds, fourHosts, typeSection } from "#test/lab/support/mixed-cluster.ts";

labSuite("device classes and erasure coding", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let directory: string;
  let s3cmd: string;
  const checksums = new Map<string, string>();

  const json = async <T>(...args: string[]): Promise<T> =>
    JSON.parse(await cluster.run("n1", ...args, "--format", "json")) as T;
  const shell = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(3));
  const ask = async <T>(prefix: string, fields: object = {}): Promise<T> =>
    (await monitorCommands(lab, "n1", [{ prefix, ...fields }]))[0] as T;
  const mounted = (script: string): string =>
    `m=$(mktemp -d); ceph-fuse --client_fs home $m >&2; trap 'umount $m' EXIT; ${script}`;

  async function classes(): Promise<Record<string, string>> {
    const pools = await json<PoolRow[]>("pool", "list");
    return Object.fromEntries(
      pools.map((row) => [row.pool, `${row.class} ${row.erasure ? "erasure" : "copies"} ${row.size}`]),
    );
  }

  /** Where the monitors' newest map puts each placement group of a pool. */
  async function mappingOf(pool: string): Promise<unknown[]> {
    const requests = Array.from({ length: 40 }, (_, index) => ({
      prefix: "osd map",
      pool,
      object: `o${index}`,
    }));
    return (await monitorCommands(lab, "n1", requests)).map((answer) => (answer as { up: number[] }).up);
  }

  /** Stores new random data in both image pools, in the file system and in S3. Its size is no multiple of a stripe. */
  async function write(name: string): Promise<void> {
    const [file, data] = [join(directory, name), randomBytes(5 * 2 ** 20 + 1536)];
    await writeFile(file, data);
    await shell(
      mounted(`rbd import --no-progress ${file} images/${name}; rbd import --no-progress ${file} archive/${name}
        dd if=${file} of=$m/${name} bs=100k conv=fsync status=none; ${s3cmd} put ${file} s3://photos/${name}`),
    );
    checksums.set(name, createHash("sha256").update(data).digest("hex"));
  }

  async function verify(): Promise<void> {
    const reads = [...checksums.keys()].flatMap((name) => [
      `rbd export --no-progress images/${name} -`,
      `rbd export --no-progress archive/${name} -`,
      `cat $m/${name}`,
      `${s3cmd} get s3://photos/${name} -`,
    ]);
    const output = await shell(mounted(reads.map((read) => `${read} | sha256sum`).join("\n")));
    expect(checksums.size).toBeGreaterThan(0);
    expect(output.match(/^[0-9a-f]{64}/gm)).toEqual(
      [...checksums.values()].flatMap((sum) => [sum, sum, sum, sum]),
    );
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "microceph-classes-"));
    lab = await Lab.up("classes", { nodes: 4, expect: 4 });
    cluster = new LabCluster(lab);
    await addHardDisks(cluster);
    await lab.waitFor(
      "copies on different hosts",
      async () => (await cluster.defaultRule("n1")).domain === "host",
      minutes(2),
    );
  });
  afterAll(async () => {
    await lab?.down();
    await rm(directory, { recursive: true, force: true });
  });

  it("moves no data when the first SSDs join", async () => {
    await cluster.run("n1", "pool", "create", "old", "--pg-num", "8");
    const before = await mappingOf("old");
    expect(await addSsds(cluster)).toContain("existing pools stay on the hdd disks");
    expect(await mappingOf("old")).toEqual(before);
    expect(await ask("osd crush class ls-osd", { class: "ssd" })).toHaveLength(3);
  });

  it("refuses what the disks cannot hold, and names the nearest request", async () => {
    const wide = await cluster.cli("n1", "fs", "create", "home", "--erasure", "4+2");
    expect(wide.stderr).toMatch(/needs hdd disks on 6 hosts.*OSD_NEEDED.*--erasure 2\+2/s);
    const missing = await cluster.cli("n1", "enable", "rgw", "--class", "nvme");
    expect(missing.stderr).toMatch(/no nvme disks.*--class hdd/s);
    expect(Object.keys(await classes()).filter((name) => name !== ".mgr")).toEqual(["old"]);
  });

  it("creates the storage of the manual", async () => {
    const advice = await typeSection(cluster, "Ask for advice");
    const output = await typeSection(cluster, "Create storage");
    process.stdout.write(`${advice}\n${output}`);
    expect(advice).toContain("microceph pool create images --class ssd");
    expect(advice).toContain("erasure coding 2+2 on the hdd disks");
    expect(output.match(/^Data +erasure-coded 2\+2 on hdd disks/gm)).toHaveLength(3);
    expect(await classes()).toMatchObject({
      ".mgr": "hdd copies 3",
      images: "ssd copies 3",
      archive: "ssd copies 3",
      "archive.data": "hdd erasure 4",
      "cephfs.home.meta": "ssd copies 3",
      "cephfs.home.erasure": "hdd erasure 4",
      "default.rgw.buckets.index": "ssd copies 3",
      "default.rgw.buckets.data": "hdd erasure 4",
    });
  });

  it("keeps the autoscaler working, and uses Ceph 20's recommended settings", async () => {
    type Detail = { pool_name: string; type: number; flags_names: string; stripe_width: number };
    const pools = await ask<Detail[]>("osd pool ls", { detail: "detail" });
    for (const pool of pools.filter(({ type }) => type === 3)) {
      expect(pool.flags_names, pool.pool_name).toMatch(/ec_overwrites.*ec_optimizations/);
      expect(pool.stripe_width, pool.pool_name).toBe(2 * 16384);
    }
    await lab.waitFor(
      "the autoscaler to list every pool",
      async () =>
        (await cluster.cephJson<unknown[]>("n1", "osd", "pool", "autoscale-status")).length === pools.length,
      minutes(1),
    );
  });

  it("stores the data of clients in the erasure-coded pools, without any option", async () => {
    const [key] = (await json<S3User>("s3", "user", "add", "alice")).keys;
    s3cmd = `s3cmd --no-ssl --no-progress --host=127.0.0.1 --host-bucket=127.0.0.1 --access_key=${key?.access_key} --secret_key=${key?.secret_key}`;
    await cluster.run("n1", "s3", "bucket", "create", "photos", "--owner", "alice");
    await write("before");
    for (const pool of ["archive.data", "cephfs.home.erasure", "default.rgw.buckets.data"]) {
      const objects = await cluster.rados("n1", ["-p", pool, "ls"]);
      expect(objects, pool).toMatch(/^rbd_data\.|\.00000001$|_before$/m);
    }
  });

  it("counts the erasure-coded pools in capacity, maintenance and removal", async () => {
    await lab.waitFor(
      "the capacity of the erasure-coded pool",
      async (note) => {
        const pool = (await json<Capacity>("capacity")).pools.find((one) => one.pool === "archive.data");
        note(pool);
        return pool?.survives.hosts === 1 && pool.places === 4 && (pool.writableBytes ?? 0) > 3 * 2 ** 30;
      },
      { ...minutes(1), everyMs: 1000 },
    );
    await cluster.run("n1", "cluster", "maintenance", "enter", "n4", "--check-only");
    const removal = await cluster.cli("n1", "cluster", "remove", "n4", "--dry-run");
    expect(`${removal.stdout}${removal.stderr}`).toMatch(/keeps 4 shards \(2\+2\)/);
    expect(
      (await cluster.cli("n1", "pool", "remove", "archive.data", "--yes-i-really-mean-it")).stderr,
    ).toContain("POOL_NEEDED");
  });

  it("widens the failure domain of a pool whose class is on enough hosts", async () => {
    await monitorCommands(lab, "n1", [
      {
        prefix: "osd crush rule create-replicated",
        name: "microceph_auto_osd_hdd",
        root: "default",
        type: "osd",
        class: "hdd",
      },
      { prefix: "osd pool set", pool: "old", var: "crush_rule", val: "microceph_auto_osd_hdd" },
    ]);
    await lab.waitFor(
      "the pool to be spread over hosts",
      async () =>
        (await json<PoolRow[]>("pool", "list")).some(
          ({ crush_rule }) => crush_rule === "microceph_auto_host_hdd",
        ),
      { ...minutes(2), everyMs: 1000 },
    );
  });

  it("renames a class without moving data", async () => {
    const ssds = (await ask<number[]>("osd crush class ls-osd", { class: "ssd" })).map((id) => `osd.${id}`);
    const before = await mappingOf("images");
    expect(await cluster.run("n1", "disk", "set-class", ...ssds, "--class", "nvme")).toContain(
      "No data has to move",
    );
    expect(await mappingOf("images")).toEqual(before);
    expect(await classes()).toMatchObject({ images: "nvme copies 3" });
    expect(
      (await cluster.cli("n1", "disk", "set-class", ssds[0] ?? "", "--class", "hdd", "--yes")).stderr,
    ).toContain("OSD_NEEDED");
  });

  it("lets clients read and write while a host is off", async () => {
    await lab.kill("n3", "all");
    await write("during");
    await verify();
    expect(await ask("osd stat")).toMatchObject({ num_osds: 7, num_up_osds: 5 });
    expect(
      (await cluster.cli("n1", "cluster", "maintenance", "enter", "n4", "--check-only")).exitCode,
    ).not.toBe(0);
  });

  it("keeps every checksum after the host has returned and a pool has moved", async () => {
    await lab.start("n3");
    await cluster.formed(fourHosts);
    await lab.waitFor(
      "all placement groups to be clean",
      async (note) => {
        const { pgmap } = await ask<{ pgmap: { pgs_by_state: { state_name: string }[] } }>("status");
        note(pgmap.pgs_by_state);
        return pgmap.pgs_by_state.every(({ state_name }) => state_name.startsWith("active+clean"));
      },
      { ...minutes(4), everyMs: 2000 },
    );
    expect((await cluster.cli("n1", "pool", "set-class", "images", "--class", "hdd")).stderr).toContain(
      "CONSENT_NEEDED",
    );
    expect(await typeSection(cluster, "Move a pool to another class")).toMatch(/About .* has to move/);
    expect(await classes()).toMatchObject({ images: "hdd copies 3" });
    await verify();
  });

  it("completes a pool whose creation was killed, and removes it with its companion", async () => {
    const create = ["pool", "create", "cut", "--erasure", "auto", "--pg-num", "4"];
    // While I/O is paused, the command cannot store the image pool's setting.
    await ask("osd pause");
    const first = cluster.cli("n2", ...create);
    await lab.waitFor("both pools", async () => (await ask<string[]>("osd pool ls")).includes("cut"), {
      ...minutes(1),
      everyMs: 1000,
    });
    await lab.kill("n2", "daemon");
    expect((await first).exitCode).not.toBe(0);
    await ask("osd unpause");
    await cluster.run("n1", ...create);
    expect(await shell("rbd create cut/disk --size 16M; rbd info cut/disk")).toContain("data_pool: cut.data");
    await cluster.run("n1", "pool", "remove", "cut", "--yes-i-really-mean-it");
    expect((await ask<string[]>("osd pool ls")).filter((name) => name.startsWith("cut"))).toEqual([]);
  });
});
