// Snapshots of shares, file systems and images on one host, seen through Samba's client, ceph-fuse and rbd.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import type { Restored } from "#features/storage/snapshots/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";
import { addUser, gatewayLog, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const subvolume = (share: string): string => `/volumes/microceph-shares/${share}`;
/** Every name with its type, mode, owner, time, links and extended attributes, and every file's checksum. */
const describeTree = `{ find . -printf '%p %y %m %U:%G %T@ %l\\n'; find . -type f -printf '%p %n\\n' -exec cksum {} +; } | sort
  find . | sort | while read -r name; do getfattr -h -d -m '^(user|system|trusted|security)' -e hex "$name"; done`;
/** Tries to remove a snapshot with a client's key. Arguments: the key's name, its keyring, and the snapshot's path. */
const removeAs = `import cephfs, sys
fs = cephfs.LibCephFS(conffile="", auth_id=sys.argv[1].removeprefix("client."))
fs.conf_set("keyring", sys.argv[2])
fs.mount()
fs.stat(sys.argv[3])
try:
    fs.rmdir(sys.argv[3])
except cephfs.Error as error:
    print("refused", error.errno)
fs.shutdown()`;

labSuite("snapshots", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;

  const run = (...args: string[]): Promise<string> => cluster.run("n1", ...args);
  const refusal = async (...args: string[]): Promise<string> => (await cluster.cli("n1", ...args)).stderr;
  const shell = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  /** Runs a script in the current files of a share, on the test's own mount. */
  const inShare = (share: string, script: string): Promise<string> =>
    shell(`cd /tmp/fs${subvolume(share)}/*/; ${script}`);
  const snapshotsOf = async (share: string): Promise<string[]> =>
    (await shell(`ls /tmp/fs${subvolume(share)}/.snap`)).split("\n").filter((name) => /^[a-z]/.test(name));
  const restore = async (...args: string[]): Promise<Restored> =>
    JSON.parse(await run("snapshot", "restore", ...args, "--format", "json"));
  const schedulesOf = (path: string): Promise<object[]> =>
    cluster.cephJson("n1", "fs", "snap-schedule", "status", path, "--fs=shares");
  const until = (what: string, check: () => Promise<boolean>, wait = minutes(1)): Promise<boolean> =>
    lab.waitFor(what, check, { ...wait, everyMs: 2000 });
  const checksumOf = (image: string): Promise<string> =>
    shell(`rbd export --no-progress vms/${image} - | cksum`);
  const scribble = (image: string): Promise<string> =>
    shell(`rbd bench vms/${image} --io-type write --io-size 4K --io-total 256K --io-pattern rand`);

  const jobOf = async (id: string): Promise<Job> => (await lab.get("n1", `/1.0/jobs/${id}`)) as Job;
  /** Starts to restore the directory `many`, and returns the job's ID once the first files are copied. */
  async function beginCopy(to: string): Promise<string> {
    const request = { target: "photos", snapshot: "many", path: "many", to };
    const { body } = await lab.api("n1", "POST", "/1.0/snapshots/restore", request, 60_000);
    await inShare(
      "photos",
      "timeout 60 sh -c 'until [ -e .microceph-restore-*/restored/xab ]; do sleep 0.05; done'",
    );
    return (body as { metadata: Job }).metadata.id;
  }

  beforeAll(async () => {
    lab = await Lab.up("snaps", { nodes: 1, clock: true });
    cluster = new LabCluster(lab);
    await run("cluster", "bootstrap");
    await run("disk", "add", "loop,2G,3");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    await addUser(lab, "n1", "alice");
    for (const share of ["photos", "ticking"]) await run("share", "create", share, "--recycle-bin", "none");
    await shell(`mkdir -p /tmp/fs; ceph-fuse --client_acl_type posix_acl --fuse_default_permissions=false /tmp/fs >/dev/null 2>&1
      ceph osd pool create vms 8; rbd pool init vms; head -c 8M /dev/urandom | rbd import --no-progress - vms/disk1`);
    // This schedule runs beside the first tests.
    await run("snapshot", "create", "ticking", "mine");
    await shell(`cd /tmp/fs${subvolume("ticking")}/.snap; mkdir backup-1 scheduled-2020-01-01-00_00_00_UTC`);
    await run("snapshot", "policy", "set", "ticking", "--keep", "3min");
  }, 600_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(`${await gatewayLog(lab, "n1")}${lab.logs(8)}\n`);
  });
  afterAll(() => lab?.down());

  it("gives a new share a schedule in Ceph", async () => {
    expect(await schedulesOf(subvolume("photos"))).toMatchObject([
      { schedule: "1h", active: true, retention: { h: 24, d: 7, w: 4 } },
    ]);
  });

  it("does what the manual shows", async () => {
    await smb.write("alice", "photos", "note.txt", "a note");
    const lines = shownLines(["guide/restore.md", "snapshots.md"]).filter(
      ({ text }) => !text.startsWith("microceph backup"),
    );
    // The page has restored the same snapshot before, so a terminal would ask.
    const repeated = "microceph snapshot restore photos before-cleanup --in-place --delete";
    expect(await typeLines(lab, lines, { [repeated]: { as: `${repeated} --yes` } })).toEqual([]);
    // The restore with --delete has removed the copy, which both safety snapshots keep.
    const copies = "cat ../.snap/before-restore-*/*/'note (restored '*').txt'; echo; ls";
    expect(await inShare("photos", copies)).toBe("a notea note\nnote.txt\n");
  });

  it("shows previous versions of files at any depth, and of deleted files", async () => {
    await smb.run("alice", "photos", "mkdir a; mkdir a/b");
    for (const file of ["top", "a/b/deep", "a/b/gone"])
      await smb.write("alice", "photos", file, `old ${file}`);
    await inShare("photos", "ln -s deep a/b/link");
    await run("snapshot", "create", "photos", "versions");
    for (const file of ["top", "a/b/deep"]) await smb.write("alice", "photos", file, "encrypted");
    await smb.run("alice", "photos", "rm a/b/gone");
    for (const file of ["top", "a/b/deep"])
      expect(await smb.previousVersions("alice", "photos", file), file).toContain(`old ${file}`);
    expect(await smb.previousVersions("alice", "photos", "a/b/gone", "a/b")).toContain("old a/b/gone");
    expect(await smb.previousVersions("alice", "photos", "a/b/link", "a/b")).toContain("old a/b/deep");
  });

  it("refuses to replace a file that an SMB client has open", async () => {
    const session = await smb.connect("alice", "photos");
    const handle = /fnum (\d+)/.exec(await session("open a/b/deep"))?.[1];
    expect(await refusal("snapshot", "restore", "photos", "versions", "a", "--in-place")).toMatch(
      /open for writing: a\/b\/deep.*RESTORE_REFUSED/s,
    );
    await session(`close ${handle}`);
    const { safety_snapshot: safety } = await restore("photos", "versions", "a", "--in-place");
    expect(await session("get a/b/deep -")).toContain("old a/b/deep");
    await restore("photos", safety ?? "", "a/b/deep", "--to", "undone");
    expect(await smb.read("alice", "photos", "undone")).toBe("encrypted");
  });

  it("restores owners, modes, times, links and extended attributes, and follows no link", async () => {
    const acl = "0x0200000001000600ffffffff02000400d204000004000400ffffffff10000400ffffffff20000000ffffffff";
    await inShare(
      "photos",
      `mkdir -p tree/sub /tmp/outside; cd tree; head -c 9000001 /dev/urandom >file; echo two >sub/linked; ln sub/linked twin
      ln -s /etc/passwd link; mkfifo pipe; truncate -s 9M sparse; chown -h 1234:5678 file link sub; chmod 4750 file
      setfattr -n user.note -v hello file sub; setfattr -n system.posix_acl_access -v ${acl} sparse
      touch -h -d '2020-01-02 03:04:05.678' * .; sync file twin`,
    );
    const original = await inShare("photos", `cd tree; ${describeTree}`);
    await run("snapshot", "create", "photos", "tree");
    await inShare(
      "photos",
      "cd tree; rm -r sub link; ln -s /tmp/outside sub; echo damage >file; chown 1:1 sparse",
    );
    await restore("photos", "tree", "tree", "--to", "copy");
    expect(await inShare("photos", `cd copy; ${describeTree}`)).toBe(original);
    expect(await refusal("snapshot", "restore", "photos", "tree", "tree/sub/linked")).toContain(
      "RESTORE_REFUSED",
    );
    await restore("photos", "tree", "tree", "--in-place");
    await inShare(
      "photos",
      "cd tree; touch -r . /tmp/time; rm 'sub (replaced)'; touch -r /tmp/time .; rmdir /tmp/outside",
    );
    expect(await inShare("photos", `cd tree; ${describeTree}`)).toBe(original);
  });

  it("completes a restore after kill -9, and leaves no mount or unfinished file", async () => {
    await inShare("photos", "mkdir many; cd many; head -c 3M /dev/urandom | split -b 20K; sync *");
    await run("snapshot", "create", "photos", "many");
    const id = await beginCopy("again");
    await lab.kill("n1", "daemon");
    // The leader sends this command during a restore, but may have been killed first.
    await cluster.ceph("n1", "fs", "snap-schedule", "deactivate", subvolume("photos"), "--fs=shares");
    expect(await schedulesOf(subvolume("photos"))).toMatchObject([{ active: false }]);
    const mounts = (): unknown[] =>
      lab.processes("n1").filter(({ args }) => args.includes("microceph-files-layout"));
    await until("the private mount to end", async () => mounts().length === 0);
    expect(await inShare("photos", "ls")).not.toContain("again");
    await lab.start("n1");
    await until("the job to succeed", async () => (await jobOf(id)).state === "success");
    await expect
      .poll(() => schedulesOf(subvolume("photos")), { timeout: 60_000, interval: 2000 })
      .toMatchObject([{ active: true }]);
    expect(await inShare("photos", `cd again; ${describeTree}`)).toBe(
      await inShare("photos", `cd many; ${describeTree}`),
    );
    expect(await inShare("photos", "find . -name '.microceph*'")).toBe("");
  });

  it("refuses a copy that exceeds the quota, and removes a cancelled one", async () => {
    await run("share", "set", "photos", "--quota", "1M");
    expect(await refusal("snapshot", "restore", "photos", "tree", "tree/file")).toMatch(
      /quota.*RESTORE_REFUSED/s,
    );
    await run("share", "set", "photos", "--quota", "none");
    const id = await beginCopy("cancelled");
    await lab.api("n1", "POST", `/1.0/jobs/${id}/cancel`, {});
    await until("the job to end", async () => (await jobOf(id)).state !== "running");
    expect((await jobOf(id)).error?.code).toBe("CANCELLED");
    expect(await inShare("photos", "ls -A")).not.toMatch(/microceph|cancelled/);
  });

  it("restores from a file system's snapshot, but not into a share", async () => {
    await shell("echo root >/tmp/fs/file; sync /tmp/fs/file");
    await run("snapshot", "create", "fs:shares", "whole");
    await shell("rm /tmp/fs/file");
    await restore("fs:shares", "whole", "file", "--in-place");
    const [directory] = (await shell(`ls /tmp/fs${subvolume("photos")}`)).split("\n");
    await restore("fs:shares", "whole", `${subvolume("photos")}/${directory}/note.txt`, "--to", "note");
    expect(await shell("cat /tmp/fs/file /tmp/fs/note")).toBe("root\na note");
    expect(await refusal("snapshot", "restore", "fs:shares", "whole", "--in-place")).toContain(
      "RESTORE_REFUSED",
    );
  });

  it("lets no gateway and no connected client delete a snapshot", async () => {
    await run("share", "set", "ticking", "--nfs", "true", "--client", "*");
    await run("connect", "linux", "laptop", "--fs", "shares");
    const entities =
      (await cluster.ceph("n1", "auth", "ls")).match(/^client\.\S*(?:smb|nfs|laptop|files-layout)\S*$/gm) ??
      [];
    expect(entities).toHaveLength(4);
    for (const entity of entities) {
      await cluster.ceph("n1", "auth", "get", entity, "-o", "/tmp/keyring");
      const command = [
        "python3",
        "-c",
        removeAs,
        entity,
        "/tmp/keyring",
        `${subvolume("photos")}/.snap/tree`,
      ];
      expect(await lab.run("n1", command, minutes(1)), entity).toContain("refused");
    }
    await smb.try("alice", "photos", "deltree .snap/*");
    expect(await snapshotsOf("photos")).toContain("tree");
  });

  it("restores an image to a new name, and in place only while no client uses it", async () => {
    const original = await checksumOf("disk1");
    await run("snapshot", "create", "image:vms/disk1", "good");
    await scribble("disk1");
    const damaged = await checksumOf("disk1");
    expect(damaged).not.toBe(original);
    const { restored_to: copy } = await restore("image:vms/disk1", "good");
    expect(await checksumOf(copy.replace("vms/", ""))).toBe(original);
    const inPlace = "microceph snapshot restore image:vms/disk1 good --in-place";
    const whileOpen = `import os, rados, rbd
with rados.Rados(conffile="") as ceph, ceph.open_ioctx("vms") as pool, rbd.Image(pool, "disk1"): os.system("${inPlace} 2>&1")`;
    expect(await lab.run("n1", ["python3", "-c", whileOpen], minutes(1))).toMatch(
      /is in use on .*RESTORE_REFUSED/s,
    );
    const { safety_snapshot: safety } = await restore("image:vms/disk1", "good", "--in-place");
    expect([await checksumOf("disk1"), await checksumOf(`disk1@${safety}`)]).toEqual([original, damaged]);
  });

  it("estimates the space that snapshots hold", async () => {
    await until("snapshots to show in the capacity", async () => {
      const { pools } = (await lab.get("n1", "/1.0/capacity")) as Capacity;
      return (pools.find(({ pool }) => pool === "vms")?.snapshotBytes ?? 0) > 1024 ** 2;
    });
    expect(await run("capacity")).toMatch(/^ +vms +\S+ MiB +about \S+ MiB/m);
  });

  it("reports a schedule whose image is gone as an incident", async () => {
    const stopped = async (): Promise<Incident | undefined> =>
      ((await lab.get("n1", "/1.0/incidents")) as Incident[]).find(
        ({ code }) => code === "SNAPSHOTS_STOPPED",
      );
    await run("snapshot", "policy", "set", "image:vms/disk1-old", "--keep", "1min");
    // Ceph refuses this while the policy's first snapshot is being taken.
    await until("the image to be in the trash", () => shell("rbd trash mv vms/disk1-old").then(() => true));
    await until("the incident", async () => (await stopped()) !== undefined, minutes(2));
    await shell((await stopped())?.action.command ?? "false");
    expect(await stopped()).toBeUndefined();
  });

  it("lets Ceph take and prune snapshots, and prunes only scheduled ones", async () => {
    await until(
      "three scheduled snapshots to be left",
      async () => /^backup-1,mine(,scheduled-(?!2020)[^,]*){3}$/.test((await snapshotsOf("ticking")).join()),
      minutes(3),
    );
    const [schedule] = (await schedulesOf(subvolume("ticking"))) as {
      created_count: number;
      pruned_count: number;
    }[];
    expect(Math.min(schedule?.created_count ?? 0, schedule?.pruned_count ?? 0)).toBeGreaterThan(0);
    expect(await refusal("snapshot", "remove", "ticking", "backup-1", "--yes-i-really-mean-it")).toContain(
      "SNAPSHOT_IN_USE",
    );
  });

  it("recovers its certificates and its schedules from a clock that was years ahead", async () => {
    const { ip } = await lab.node("n1");
    const yearsAhead = 3 * 365 * 86_400;
    const futureYear = `scheduled-${new Date(Date.now() + yearsAhead * 1000).getUTCFullYear()}`;
    const scheduled = async (share: string, isFuture: boolean): Promise<string[]> =>
      (await snapshotsOf(share)).filter(
        (name) => name.startsWith("scheduled-") && name > futureYear === isFuture,
      );
    const health = async (): Promise<string> => JSON.stringify(await lab.get("n1", "/1.0/health"));
    /** What a client with the right time says about the web page and the S3 gateway. */
    const verdicts = (): Promise<string> =>
      shell(`for port in 7445 443; do
        curl -sS --noproxy '*' --cacert /tmp/ca.pem -o /dev/null https://${ip}:$port/ 2>&1 && echo trusted; done; true`);
    const soon = { timeout: 120_000, interval: 2000 };

    await lab.clock("n1", yearsAhead);
    try {
      await run("ui");
      await shell("microceph certificate authority >/tmp/ca.pem");
      await run("enable", "rgw", "--https");
      await expect.poll(verdicts, soon).toMatch(/not yet valid.*not yet valid/s);
      for (const share of ["photos", "ticking"])
        await until("a snapshot in the future", async () => (await scheduled(share, true)).length > 0);
    } finally {
      await lab.clock("n1", 0);
    }
    await expect.poll(verdicts, soon).toBe("trusted\ntrusted\n");
    expect(await run("certificate", "authority")).toBe(await shell("cat /tmp/ca.pem"));

    await expect.poll(health, soon).toMatch(/ticking has \d+ snapshots? with a date in the future/);
    expect(await lab.get("n1", "/1.0/incidents")).toContainEqual(
      expect.objectContaining({ code: "SNAPSHOTS_IN_FUTURE" }),
    );
    await expect.poll(() => schedulesOf(subvolume("ticking")), soon).toMatchObject([{ active: false }]);
    // The policy keeps three snapshots, so it replaces one of today's snapshots every minute.
    const [future, earlier] = [await scheduled("ticking", true), await scheduled("ticking", false)];
    await until(
      "a new snapshot beside those from the future",
      async () => {
        const [newest, ...others] = (await scheduled("ticking", false)).toReversed();
        return newest !== undefined && others.length <= 2 && !earlier.includes(newest);
      },
      minutes(2),
    );
    expect(await refusal("snapshot", "remove", "ticking", future[0] ?? "")).toContain(
      "DATA_LOSS_UNCONFIRMED",
    );
    expect(await scheduled("ticking", true)).toEqual(future);
    for (const share of ["photos", "ticking"]) {
      for (const name of await scheduled(share, true))
        await run("snapshot", "remove", share, name, "--yes-i-really-mean-it");
    }
    await expect.poll(() => schedulesOf(subvolume("ticking")), soon).toMatchObject([{ active: true }]);
    expect(await health()).not.toMatch(/ticking has \d+ snapshots? with a date in the future/);
  }, 600_000);

  it("offers the additional space of a disk on the web page", async () => {
    const weight = async (): Promise<number | undefined> => {
      type Tree = { nodes: { id: number; crush_weight?: number }[] };
      return (await cluster.cephJson<Tree>("n1", "osd", "tree")).nodes.find(({ id }) => id === 1)
        ?.crush_weight;
    };
    // A disk of 2 GiB keeps this weight after it has replaced a disk of 512 MiB.
    await cluster.ceph("n1", "osd", "crush", "reweight", "osd.1", String(0.5 / 1024));
    await using web = await WebPage.open(lab, "n1");
    await web.go("Disks");
    await web.sees(/Disk 1 has 1.5 Gi?B that the cluster does not count/);
    await web.inspect("disks-growth-offer");
    await web.button("Use the additional space").click();
    await web.sees("Data to move", web.dialog);
    await web.inspect("disks-growth-dialog");
    expect(await weight()).toBeCloseTo(0.5 / 1024, 4);
    await web.submit();
    expect(await weight()).toBeCloseTo(2 / 1024, 4);
    await web.button("Use the additional space").waitFor({ state: "detached" });
    expect(web.faults).toEqual([]);
  });

  it("leaves an operator's own schedule alone", async () => {
    await cluster.ceph("n1", "fs", "snap-schedule", "add", "/", "6h", "--fs=shares");
    expect(await refusal("snapshot", "policy", "set", "fs:shares")).toContain("SNAPSHOT_SCHEDULE_CONFLICT");
  });

  it("pauses the policy of a removed share, and deletes the snapshots with its files", async () => {
    await run("share", "remove", "ticking");
    await until("the schedule to stop", async () => (await schedulesOf(subvolume("ticking"))).length === 0);
    await run("share", "create", "ticking", "--user", "alice");
    expect(await run("snapshot", "list", "ticking")).toMatch(/^ +mine .*keeps 3min\.$/ms);
    const deletion = ["share", "remove", "ticking", "--delete-files", "--yes-i-really-mean-it"];
    expect(await refusal(...deletion)).toContain("SNAPSHOT_IN_USE");
    await run("snapshot", "remove", "ticking", "backup-1", "--force", "--yes-i-really-mean-it");
    await run(...deletion);
    expect(await shell(`ls /tmp/fs${subvolume("")}`)).toBe("photos\n");
    expect(await run("snapshot", "policy", "list")).not.toContain("ticking");
  });

  it("ends a policy when its file system is removed", async () => {
    await cluster.ceph("n1", "fs", "snap-schedule", "remove", "/", "--fs=shares");
    await run("snapshot", "policy", "set", "fs:shares", "--keep", "1min");
    await until("a scheduled snapshot", async () => (await shell("ls /tmp/fs/.snap")).includes("scheduled-"));
    await shell("umount /tmp/fs");
    await run("share", "remove", "photos");
    await run("fs", "remove", "shares", "--yes-i-really-mean-it");
    await until(
      "the policy to end",
      async () => !(await run("snapshot", "policy", "list")).includes("fs:"),
      minutes(2),
    );
    expect(await cluster.ceph("n1", "health", "detail")).not.toContain("MGR_MODULE");
  });
});
