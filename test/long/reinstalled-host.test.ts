// A host gets a new system and keeps its data disks and its backup disk. The tests run in order on one cluster.
import { mkdirSync, mkdtempDisposableSync, readdirSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { DiskList } from "#features/storage/disks/disk-lists.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

interface Group {
  readonly pgid: string;
  readonly up: readonly number[];
  readonly stat_sum: { readonly num_objects_recovered: number };
}

const objects = 400;
const slowly = { ...minutes(1.5), everyMs: 1000 };

rootSuite("a reinstalled host", "block devices", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "reinstalled-"));
  let lab: Lab;
  let cluster: LabCluster;
  let incidents: LabIncidents;
  let host: BackupHost;
  let web: WebPage;
  let usb: string;
  /** A disk of n2 with a boot partition, and with an OSD's partition between two mounted partitions. */
  let shared: string;
  let outsideBefore: string;
  let before: object;
  let recoveredBefore: number;

  const groups = async (): Promise<Group[]> =>
    (await cluster.cephJson<{ pg_stats: Group[] }>("n1", "pg", "ls")).pg_stats;
  const recovered = async (): Promise<number> =>
    (await groups()).reduce((sum, { stat_sum }) => sum + stat_sum.num_objects_recovered, 0);
  const crushMap = (): Promise<string> => cluster.ceph("n1", "osd", "crush", "dump");

  const diskList = async (node: string): Promise<DiskList> =>
    JSON.parse(await cluster.run(node, "disk", "list", "--json")) as DiskList;
  /** Checksums of the files beside the OSD's partition, and of every byte of the disk outside that partition. */
  const outsidePartition = (): Promise<string> =>
    host.sh(`
      sha256sum /media/p2/file /media/p4/file
      dd if=${shared} iflag=direct bs=1M count=34 status=none | sha256sum
      dd if=${shared} iflag=direct bs=1M skip=1058 status=none | sha256sum`);

  /** Returns the path of the free partition. */
  async function partitionSharedDisk(): Promise<string> {
    [shared = ""] = await lab.disk("n2", "1100M");
    await host.sh(`
      printf '%s\\n' 'label: gpt' 1MiB,1MiB,21686148-6449-6E6F-744E-656564454649 ,32MiB ,1024MiB ,32MiB |
        sfdisk -q --no-reread --no-tell-kernel ${shared}
      partx --update ${shared}`);
    const hasNodes = async (): Promise<boolean> =>
      (await host.sh(`ls ${shared}p? 2>/dev/null | wc -l`)).trim() === "4";
    await lab.waitFor("the partitions' device files", hasNodes, slowly);
    await host.sh(`
      mount -t tmpfs media /media
      for part in p2 p4; do
        mkfs.ext4 -q ${shared}$part; mkdir -p /media/$part; mount ${shared}$part /media/$part
        head -c 16M /dev/urandom >/media/$part/file; mount -o remount,ro /media/$part
      done`);
    outsideBefore = await outsidePartition();
    return `${shared}p3`;
  }

  /** Everything that n2 must get back. */
  async function described(): Promise<object> {
    type Tree = { nodes: { id: number; type: string; device_class?: string }[] };
    const { members, disks } = await lab.cephStatus("n1");
    const { nodes } = await cluster.cephJson<Tree>("n1", "osd", "tree");
    const memory = (await lab.get("n1", "/1.0/memory")) as { node: string; configuredBytes: number | null }[];
    return {
      members: members
        .map(({ name, zone, voter, maintenance, services }) => ({
          ...{ name, zone, voter, maintenance },
          hasMonitor: services.includes("mon"),
        }))
        .sort((a, b) => a.name.localeCompare(b.name)),
      disks: disks.map(({ osd, location, path, state }) => [osd, location, path, state]),
      classes: Object.fromEntries(nodes.map(({ id, type, device_class }) => [id, device_class ?? type])),
      groups: Object.fromEntries((await groups()).map(({ pgid, up }) => [pgid, up])),
      budgets: Object.fromEntries(memory.map(({ node, configuredBytes }) => [node, configuredBytes])),
      managers: ((await lab.get("n1", "/1.0/services/mgr")) as { wanted?: object }).wanted,
    };
  }

  /** Powers n2 off, takes its system disk out under the label `removed`, and boots it from `inserted` or an empty one. */
  async function swapSystemDisk(removed: string, inserted?: string): Promise<void> {
    const { id } = (await lab.mesh("n2")).self;
    await lab.kill("n2", "all");
    const { state } = lab.hosts.node("n2").files;
    const move = (from: string, to: string): void => {
      mkdirSync(to, { recursive: true });
      for (const name of readdirSync(from)) renameSync(join(from, name), join(to, name));
    };
    move(state, `${state}-${removed}`);
    if (inserted !== undefined) move(`${state}-${inserted}`, state);
    const isOff = async (): Promise<boolean> =>
      (await lab.mesh("n1")).members.every((one) => one.id !== id || one.presence === "failed") &&
      (await cluster.ceph("n1", "osd", "stat")).includes("4 up");
    await lab.waitFor("n2 to be missed", isOff, slowly);
    await lab.start("n2");
  }

  async function approve(): Promise<void> {
    const { id } = (await lab.mesh("n2")).self;
    const isPending = async (): Promise<boolean> =>
      (await lab.mesh("n1")).pending.some((one) => one.id === id);
    await lab.waitFor("the new node to wait for approval", isPending, slowly);
    expect((await incidents.list("n1")).map(({ code }) => code)).not.toContain("HOST_REINSTALLED");
    await cluster.run("n1", "mesh", "approve", id);
  }

  async function expectRestored(): Promise<void> {
    await cluster.seated("n1", 3, minutes(2));
    await cluster.settled("n1", minutes(1));
    await cluster.healthy("n1", minutes(2));
    await expect.poll(described, { timeout: 30_000, interval: 2000 }).toEqual(before);
    // It fails if an object differs from what was written.
    const read = await cluster.rados("n1", ["-p", "data", "bench", "60", "seq", "-t", "4"]);
    expect(Number(/Total reads made:\s+(\d+)/.exec(read)?.[1])).toBeGreaterThanOrEqual(objects);
    // A new copy of n2's disks would recover every object.
    expect((await recovered()) - recoveredBefore).toBeLessThan(objects / 10);
  }

  async function expectAnotherBackup(): Promise<void> {
    const { length } = await host.json<object[]>("backup list usb");
    await cluster.run("n1", "backup", "run");
    expect(await host.json("backup list usb")).toHaveLength(length + 1);
    expect(await host.target("usb")).toMatchObject({ node: "n2", last_backup: { error: null } });
  }

  beforeAll(async () => {
    // With the lab's timers, an OSD is marked out while it restarts, and Ceph then copies its data.
    vi.stubEnv("MICROCEPH_LAB_CEPH_CONFIG", await configWithDefaultTimers(directory.path));
    vi.stubEnv("MICROCEPH_LAB_DELAYS", "always-short");
    lab = await Lab.up("reinstalled", { nodes: 3 });
    cluster = new LabCluster(lab);
    incidents = new LabIncidents(cluster);
    host = new BackupHost(lab, "n2");
    await cluster.formedWithDisks(trio, async (node) =>
      node === "n2"
        ? [...(await lab.disk(node, "1G")), await partitionSharedDisk()]
        : lab.disk(node, "1G", 2),
    );
    await cluster.healthy("n1");
    usb = await host.attachDisk("80M");
    const osds = (await lab.cephStatus("n1")).disks.map(({ osd }) => osd).join(" ");
    await host.sh(`
      for node in n1 n2 n3; do microceph cluster zone set $node room-$node; done
      ceph osd crush rm-device-class ${osds}; ceph osd crush set-device-class archive ${osds}
      microceph memory set 5G; microceph enable mgr; microceph mesh admission approve
      microceph mesh setting set voters n1,n2,n3`);
    const isOverRacks = async (): Promise<boolean> =>
      (await cluster.defaultRule("n1")).name === "microceph_auto_rack";
    await lab.waitFor("new pools to be spread over racks", isOverRacks, slowly);
    await host.sh(`
      ceph osd pool create data 8 --autoscale-mode=off; rbd pool init data; rbd create data/disk --size 4M
      microceph backup target add usb /mnt/usb/backup; microceph backup run`);
    // The names of these objects include the writer's host name, so n1 also reads them.
    await cluster.rados(
      "n1",
      `-p data bench 60 write -b 4096 --max-objects ${objects} --no-cleanup`.split(" "),
    );
    web = await WebPage.open(lab, "n1");
    await cluster.healthy("n1", minutes(2));
    [before, recoveredBefore] = [await described(), await recovered()];
  }, 600_000);
  afterEach(async ({ task }) => {
    const hasFailed = task.result?.state === "fail";
    if (hasFailed) {
      const { stdout, stderr } = await cluster.cli("n1", "status");
      process.stdout.write(`${stdout}${stderr}${lab.logs(40)}\n`);
      for (const ask of [
        () => lab.get("n1", "/1.0/jobs"),
        () => lab.get("n2", "/1.0/jobs"),
        () => incidents.list("n1"),
        () => cluster.ceph("n1", "osd", "tree"),
        () => cluster.ceph("n1", "mon", "stat"),
      ])
        process.stdout.write(`${JSON.stringify(await ask().catch(String))}\n`);
    }
    await web.endTest(hasFailed);
  });
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
    vi.unstubAllEnvs();
    directory.remove();
  });

  it("is offered once it is admitted, and no advice or enrolment discards its disks", async () => {
    await host.sh("umount /mnt/usb");
    await swapSystemDisk("first");
    await cluster.put("n1", "data", "meanwhile", "written while n2 was away");
    await approve();
    const offer = await incidents.only("n1", "HOST_REINSTALLED", "n2 was reinstalled. Take it back?");
    expect(offer.action.command).toBe("microceph cluster take-back n2");
    await incidents.only("n2", "HOST_REINSTALLED");
    const { conditions } = await lab.cephStatus("n1");
    const listing = await cluster.run("n1", "disk", "list");
    expect([textOf(offer), listing, ...conditions.map(({ text }) => text)].join("\n")).not.toMatch(
      /(?:cluster|disk) remove/,
    );
    const { UnavailableDisks: held, Partitions = [] } = await diskList("n1");
    const osdDisks = [...held, ...Partitions].filter(
      ({ Path, Reasons }) => Path !== usb && /osd/i.test(Reasons.join()),
    );
    expect(osdDisks.map(({ Wipeable }) => Wipeable)).toEqual([false, false]);
    await host.sh(
      `mount ${usb} /mnt/usb; microceph disk add --all-available --wipe || true; umount /mnt/usb`,
    );
    expect((await lab.cephStatus("n1")).disks).toHaveLength(6);
    expect
      .soft(await host.refusal(`microceph disk add --wipe ${shared}p3 >&2`))
      .toMatch(/holds osd\.\d of this cluster/);
    // Only a voter may pass on the right to vote.
    expect(await host.refusal("microceph cluster take-back n2")).toContain("[SETTING_REFUSED]");
  });

  it("is taken back with one button, and backs up again once its disk is mounted", async () => {
    await web.go("Nodes");
    await web.sees("Former installation", web.card("Nodes in the cluster"));
    await web.inspect("reinstalled-nodes");
    await web.go("Overview");
    await web.sees("n2 was reinstalled. Take it back?", web.card("Health"));
    expect(await web.button("Remove node").count()).toBe(0);
    await web.inspect("reinstalled");
    await web.button("Take back", web.card("Health")).click();
    await web.inspect("take-back");
    await web.button("Take back", web.dialog).click();
    expect(await new BackupHost(lab, "n1").ended("cluster.take-back", minutes(6))).toMatchObject({
      state: "success",
      result: { warnings: [] },
    });
    await web.sees("n2 is back in the cluster.");
    await expectRestored();
    expect(await cluster.object("n2", "data", "meanwhile")).toBe("written while n2 was away");
    await incidents.only("n1", "BACKUP_STOPPED", "/mnt/usb/backup on n2", "mount it again");
    await host.sh(`mount ${usb} /mnt/usb`);
    await expectAnotherBackup();
    await web.sees("The cluster is healthy: 3 nodes and 6 disks", web.card("Health"));
  });

  it("changes nothing when its old system disk boots again", async () => {
    const map = await crushMap();
    await swapSystemDisk("second", "first");
    await cluster.removed("n2", minutes(1.5));
    expect(await crushMap()).toBe(map);
    await incidents.only("n1", "OLD_SYSTEM_RUNNING", "old system disk");
    await swapSystemDisk("first", "second");
    await expectRestored();
    expect(await cluster.monitors("n1")).toEqual(["n1", "n2-2", "n3"]);
    await incidents.none("n1");
  });

  it("is taken back under another host name after maintenance, although both daemons are killed", async () => {
    await cluster.run("n1", "cluster", "maintenance", "enter", "n2", "--force");
    await host.sh('test "$(hostname)" = n2; hostname debian');
    await swapSystemDisk("second");
    await approve();
    await incidents.only("n1", "HOST_REINSTALLED", "n2 was reinstalled as debian. Take it back?");
    const start = async (): Promise<string> => {
      const { status, body } = await lab.api("n1", "POST", "/1.0/cluster/members/take-back", { node: "n2" });
      expect(status, JSON.stringify(body)).toBeLessThan(300);
      return (body as { metadata: Job }).metadata.id;
    };
    const id = await start();
    const job = async (): Promise<Job> => (await lab.get("n1", `/1.0/jobs/${id}`)) as Job;
    const killAfter = async (
      node: string,
      step: string,
      isReached: () => Promise<boolean>,
    ): Promise<void> => {
      await lab.waitFor(step, isReached, { ...minutes(2), everyMs: 50 });
      await lab.kill(node, "daemon");
      await lab.start(node);
      process.stdout.write(`killed ${node} after waiting for ${step}: ${JSON.stringify(await job())}\n`);
    };
    const hasOsd = async (): Promise<boolean> =>
      [...cluster.daemons("n2").keys()].some((name) => name.includes("osd"));
    await killAfter("n2", "the first OSD to start", hasOsd);
    expect(await start()).toBe(id);
    await killAfter("n1", "the removal to begin", async () => (await job()).progress >= 50);
    await lab.waitFor("the job to end", async () => (await job()).state !== "running", minutes(3));
    expect(await job()).toMatchObject({ state: "success", result: { name: "n2", warnings: [] } });
    await expectRestored();
    await expectAnotherBackup();
    for (const node of trio)
      expect(await cluster.run(node, "cluster", "take-back", "n2")).toContain("n2 is already back");
  });

  it("erases only the partition of a removed OSD, and offers it in the list and on the page", async () => {
    const partition = `${shared}p3`;
    const osdOnPartition = async (): Promise<number | undefined> =>
      (await diskList("n1")).ConfiguredDisks.find(({ path }) => path === partition)?.osd;
    await cluster.run("n1", "disk", "remove", `osd.${await osdOnPartition()}`);
    expect(await outsidePartition()).toBe(outsideBefore);
    await expect
      .poll(async () => (await diskList("n1")).Partitions, { timeout: 60_000, interval: 2000 })
      .toMatchObject([{ Location: "n2", Path: partition, Available: true }]);
    expect(await diskList("n1")).toMatchObject({ AvailableDisks: [], RemoteDisks: [] });
    expect(await cluster.run("n2", "disk", "list")).toMatch(
      new RegExp(`Available partitions[^]*${partition}`),
    );

    await host.sh(`
      microceph disk add --all-available
      microceph disk add --osd-match "eq(@type, 'partition')" || true`);
    expect(await osdOnPartition()).toBeUndefined();
    expect
      .soft(
        await host.refusal(`microceph disk add --wipe ${partition} --wal-device ${shared}p1 --wal-wipe >&2`),
      )
      .toContain("is a BIOS boot partition");

    await web.go("Disks");
    await web.sees("Empty partition", web.card("Other disks"));
    await web.inspect("partition-offered");
    await web.button(`Add ${partition} in n2`).click();
    await web.sees("uses only this partition", web.dialog);
    await web.inspect("partition-add");
    await web.submit();
    await lab.waitFor("the new OSD", async () => (await osdOnPartition()) !== undefined, slowly);
    await cluster.healthy("n1", minutes(2));
    expect((await diskList("n2")).Partitions).toBeUndefined();
    expect(await outsidePartition()).toBe(outsideBefore);
  });
});
