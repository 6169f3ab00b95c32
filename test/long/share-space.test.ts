// The space of shares on one host: a cluster that is full, an outage that keeps snapshots from being freed, and a
// file beyond Ceph's default limit.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import type { Advice } from "#features/monitoring/advise/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { BackupResult, RestoreResult } from "#features/protection/backup/contract.ts";
import type { SnapshotList } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { browserOn, picture, visit } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { sambaPython } from "#test/lab/support/samba-python.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";

const tib = 2 ** 40;
/** smbclient cannot write at an offset. */
const writeAcrossLimit = `import json, sys, smb_client
client = smb_client.connect(json.loads(sys.argv[1]), 0)
handle = client.open("huge", True)
client.write(handle, ${tib - 5}, b"beyond the limit")
client.close(handle)`;
const patiently = { timeout: 60_000, interval: 1500 };

rootSuite("the space of shares", "mounts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let host: BackupHost;
  let smb: SmbClient;
  let address: string;
  let imageSum: string;

  /** Runs smbclient in the share `photos` on a new connection, which a full cluster must not block. */
  const bySmb = async (commands: string): Promise<string> => {
    const line = ["timeout", "20", ...smb.command("alice", "photos"), "--stderr", "-c", commands];
    return (await lab.exec("n1", line, minutes(1))).stdout;
  };
  const byNfs = (client: string, ...words: string[]): Promise<string> => {
    const program = [process.execPath, resolve(import.meta.dirname, "../lab/support/nfs-client.ts")];
    return lab.run("n1", [...program, `/run/nfs-${client}`, address, "2049", ...words], minutes(1));
  };
  const snapshotsOf = async (target: string): Promise<string[]> =>
    (await host.json<SnapshotList>(`snapshot list ${target}`)).snapshots.map(({ name }) => name);
  const incident = async (code: string): Promise<Incident | undefined> =>
    ((await lab.get("n1", "/1.0/incidents")) as Incident[]).find((one) => one.code === code);
  const dataPoolTotal = async (counter: "num_bytes" | "num_object_clones"): Promise<number> => {
    type Groups = { pg_stats: { stat_sum: Record<typeof counter, number> }[] };
    const { pg_stats: groups } = await cluster.cephJson<Groups>(
      "n1",
      "pg",
      "ls-by-pool",
      "cephfs.shares.data",
    );
    return groups.reduce((sum, { stat_sum }) => sum + stat_sum[counter], 0);
  };
  const storedMib = async (): Promise<number> => Math.floor((await dataPoolTotal("num_bytes")) / 2 ** 20);
  const isScheduledInCeph = async (): Promise<boolean | undefined> => {
    const words = ["fs", "snap-schedule", "status", "/volumes/microceph-shares/photos", "--fs=shares"];
    return (await cluster.cephJson<{ active: boolean }[]>("n1", ...words))[0]?.active;
  };
  const fileSizeLimit = async (): Promise<number> =>
    (await cluster.cephJson<{ mdsmap: { max_file_size: number } }>("n1", "fs", "get", "shares")).mdsmap
      .max_file_size;

  beforeAll(async () => {
    lab = await Lab.up("space", { nodes: 1, clock: true });
    cluster = new LabCluster(lab);
    host = new BackupHost(lab, "n1");
    address = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", address);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", ...(await lab.disk("n1", "512M", 3)));
    await addUser(lab, "n1", "alice");
    await host.attachDisk("300M");
    imageSum = await host.sh(`exec 3>&1 >/dev/null
      microceph share create photos --smb --nfs --client ${address} --recycle-bin none
      microceph share create inbox --nfs --client ${address}
      microceph pool create vms --pg-num 4; head -c 5M /dev/urandom >/run/disk; rbd import --no-progress /run/disk vms/disk
      microceph enable rgw; microceph backup target add usb /mnt/usb/backup; cksum </run/disk >&3`);
    await smb.write("alice", "photos", "note", "hello");
    await host.inFiles("inbox", "printf letter >letter; chmod 666 letter; sync letter");
  }, 600_000);
  afterAll(() => lab?.down());

  it("gives a new Time Machine share a short policy, and offers it to an existing share", async () => {
    expect.soft(await host.sh("microceph share create mac --time-machine")).toContain("the quota limits");
    await host.sh("microceph share create mac --time-machine");
    expect.soft((await host.json<SnapshotList>("snapshot list mac")).policy?.keep).toBe("3d");
    const command = "microceph snapshot policy set photos --keep 3d";
    expect
      .soft(await host.sh("microceph share set photos --time-machine true --quota none"))
      .toContain(command);
    const { recommendations } = await host.json<Advice>("advise");
    expect.soft(recommendations.flatMap(({ commands }) => commands)).toContain(command);
    expect((await host.json<SnapshotList>("snapshot list photos")).policy?.keep).toBe("24h,7d,4w");
  });

  it("is read on new connections while it is full", async () => {
    await host.inFiles("photos", "head -c 120M /dev/urandom >big1; sync big1");
    // On OSDs this small, 95 % is only a few megabytes away from the point at which they crash.
    await host.sh(
      "ceph osd set-nearfull-ratio 0.2; ceph osd set-backfillfull-ratio 0.22; ceph osd set-full-ratio 0.25",
    );
    await expect.poll(() => cluster.ceph("n1", "health", "detail"), patiently).toContain("POOL_FULL");
    await host.sh("microceph snapshot create photos before");
    await host.inFiles("photos", "rm big*");
    expect.soft(await bySmb("get note -")).toBe("hello");
    expect.soft(await host.sh("microceph snapshot files photos before")).toContain("big1");
    // The gateway learns within seconds that its pool is full.
    let clients = 0;
    await expect
      .poll(() => byNfs(`${++clients}`, "open", "/inbox/letter"), { timeout: 40_000 })
      .toMatch(/^ok/);
    expect(await byNfs(`${clients}`, "read")).toBe("ok letter\n");
  });

  it("is backed up while it is full", async () => {
    // RBD records the time of a read only if the previous one is this many seconds old.
    await host.sh("ceph config set client rbd_atime_update_interval 1");
    expect(await host.refusal("timeout 90 microceph backup run")).toMatch(
      /could not back up bucket:\* \([^()]*\) \[BACKUP_INCOMPLETE/,
    );
    await host.sh("microceph backup target set usb --exclude 'bucket:*'");
    expect(await host.json<BackupResult>("backup run")).toMatchObject({ sources: 6 });
    expect(await cluster.ceph("n1", "health", "detail")).toContain("POOL_FULL");
  });

  it("says what its snapshots hold, and accepts writes again after they were deleted on the page", async () => {
    await expect
      .poll(async () => (await incident("OSD_FULL"))?.action.text, patiently)
      .toMatch(/about 1\d\d\S* MiB.*`microceph snapshot purge`/);
    await host.sh("ceph fs subvolume snapshot create shares mac backup-1 --group_name microceph-shares");
    const refusal = await host.refusal("microceph snapshot purge");
    expect(refusal).toContain("DATA_LOSS_UNCONFIRMED");
    expect(await snapshotsOf("photos")).toContain("before");

    const directory = await mkdtemp(join(tmpdir(), "microceph-page-"));
    const browser = await browserOn(lab, "n1", directory);
    try {
      const page = await visit(browser, (await host.json<PageLinks>("ui")).links[0] ?? "");
      page.setDefaultTimeout(30_000);
      await page.getByRole("button", { name: "Skip for now" }).click();
      await page.getByRole("button", { name: "Delete snapshots" }).click();
      const dialog = page.getByRole("dialog");
      await dialog.getByText(/of share:photos \(.*before/).waitFor();
      await dialog.getByLabel(/to confirm/).fill("delete all snapshots");
      await picture(page, "purge");
      await dialog.getByRole("button", { name: "Delete snapshots" }).click();
      await page.getByText(/Deleted \d snapshots? of/).waitFor();
    } finally {
      await browser.close();
      await rm(directory, { recursive: true, force: true });
    }
    expect(await snapshotsOf("photos")).not.toContain("before");
    expect(await snapshotsOf("mac")).toContain("backup-1");
    await expect.poll(() => cluster.ceph("n1", "health", "detail"), patiently).not.toContain("FULL");
    await smb.write("alice", "photos", "note", "written again");
    expect(await bySmb("get note -")).toBe("written again");
    await expect.poll(() => cluster.ceph("n1", "config", "dump"), patiently).not.toContain("osd_op_timeout");
    await expect.poll(isScheduledInCeph, patiently).toBe(true);
  });

  it("restores the backup that was made while it was full", async () => {
    const restored = async (words: string): Promise<string> =>
      (await host.json<RestoreResult>(`backup restore ${words}`)).restored[0]?.to.replace(/^\w+:/, "") ?? "";
    const directory = (await restored("photos --path note")).replace("photos/", "");
    expect(await bySmb(`get "${directory}/note" -`)).toBe("hello");
    expect(await host.sh(`rbd export --no-progress ${await restored("image:vms/disk")} - | cksum`)).toBe(
      imageSum,
    );
  });

  it("takes fewer snapshots while a copy is offline for long, and returns to the policy afterwards", async () => {
    await host.inFiles("photos", "head -c 9M /dev/urandom >old; sync old");
    await host.sh("microceph snapshot create photos held; microceph snapshot create photos kept");
    await host.inFiles("photos", "rm old");
    await host.sh("microceph snapshot remove photos kept --yes-i-really-mean-it; microceph disk stop 1");
    await expect.poll(() => cluster.ceph("n1", "pg", "stat"), patiently).toContain("undersized");
    await expect.poll(storedMib, patiently).toBe(9);
    // The MDS deletes the file's three objects only after the client has released the file. If the snapshot is gone by
    // then, the objects get no clones, and their space is freed although a copy is offline.
    await expect.poll(() => dataPoolTotal("num_object_clones"), patiently).toBeGreaterThanOrEqual(3);
    await expect
      .poll(async () => JSON.stringify(await lab.cephStatus("n1")), patiently)
      .toContain("PG_DEGRADED");
    expect
      .soft(await host.json("snapshot remove photos held --yes-i-really-mean-it"))
      .toEqual({ name: "held", waits_for_copies: true });

    const before = await snapshotsOf("photos");
    // The first jump may come before the leader has noticed the outage.
    let days = 0;
    const afterOneMoreDay = async (): Promise<Incident | undefined> =>
      (await incident("SNAPSHOTS_SLOWED")) ?? void (await lab.clock("n1", ++days * 25 * 3600));
    await expect.poll(afterOneMoreDay, { timeout: 60_000, interval: 15_000 }).toBeDefined();
    await expect.poll(isScheduledInCeph, patiently).toBe(false);
    expect(await snapshotsOf("photos")).toEqual(expect.arrayContaining(before));
    expect(await storedMib()).toBe(9);

    await host.sh("microceph disk start 1");
    await expect.poll(() => incident("SNAPSHOTS_SLOWED"), patiently).toBeUndefined();
    await expect.poll(isScheduledInCeph, patiently).toBe(true);
    await expect.poll(storedMib, patiently).toBe(0);
  });

  it("stores a file over 1 TiB, also in a file system of an earlier version", async () => {
    expect.soft(await fileSizeLimit()).toBe(16 * tib);
    await lab.kill("n1", "daemon");
    await host.sh(`ceph fs set shares max_file_size ${tib}
      for key in $(ceph config-key dump microceph/file-size-limit/ | grep -o 'microceph/[^"]*'); do ceph config-key rm $key; done`);
    await lab.start("n1");
    await expect.poll(fileSizeLimit, { timeout: 30_000 }).toBe(16 * tib);
    const place = JSON.stringify({
      server: address,
      share: "photos",
      user: "alice",
      password: passwordOf("alice"),
    });
    const modules = `PYTHONPATH=${resolve(import.meta.dirname, "../lab/support/differential")}`;
    await lab.run(
      "n1",
      ["env", "LANG=C.UTF-8", modules, sambaPython(), "-Bc", writeAcrossLimit, place],
      minutes(1),
    );
    expect(await host.inFiles("photos", "tail -c 16 huge")).toBe("beyond the limit");
    expect(await host.inFiles("photos", "stat -c %s huge")).toBe(`${tib + 11}\n`);
  });
});
