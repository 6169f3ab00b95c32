// The only copy of some data is damaged or lost. The owner follows the advice until the data is back.
import { readFileSync, writeFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { signedCurl } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { textOf } from "#test/lab/support/incidents.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { type } from "#test/lab/support/owner/follow-advice.ts";
import {
  checksumsIn,
  OwnerCluster,
  type OwnerOptions,
  share,
  user,
} from "#test/lab/support/owner/owner-cluster.ts";
import { stateDirOf } from "#test/lab/support/stopped-member.ts";

const photo = "album-1/0001.jpg";
const dataPool = "cephfs.shares.data";
/** Changes four bytes wherever a device has the contents of one of the given files. */
const damageScript = `
import os, sys
disk = os.open(sys.argv[1], os.O_RDWR | os.O_SYNC)
marks = {open(path, "rb").read(): 0 for path in sys.argv[2:]}
for start in range(0, os.lseek(disk, 0, os.SEEK_END), 2**24):
    block = os.pread(disk, 2**24, start)
    for at in range(0, len(block), 4096):
        if block[at : at + 32] in marks:
            marks[block[at : at + 32]] += os.pwrite(disk, b"xxxx", start + at)
assert all(marks.values())`;

let owner: OwnerCluster;
const sh = (script: string): Promise<string> => owner.backupHost.sh(script);

const inShare = (script: string): Promise<string> =>
  owner.backupHost.inFiles(
    null,
    `cd volumes/microceph-shares/${share}/*-*/; ${script}; cd /; umount /run/cephfs`,
  );

function useCluster(options: OwnerOptions): void {
  beforeAll(async () => {
    owner = await OwnerCluster.up("lost-data", { fill: 0.1, backupDisk: "512M", ...options });
    await inShare(`head -c 32 ${photo} >/run/photo.mark`);
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    process.stderr.write(`${await sh("microceph status; ceph health detail")}${owner.lab.logs(25)}\n`);
  });
  afterAll(() => owner?.down());
}

async function damage(osd: number, ...marks: string[]): Promise<void> {
  const disk = (await owner.lab.cephStatus("n1")).disks.find((one) => one.osd === osd);
  await owner.lab.run("n1", ["python3", "-c", damageScript, disk?.path ?? "", ...marks], minutes(1));
  await sh(`ceph tell osd.${osd} cache drop`);
}

/** Waits for an incident whose text has all these parts. */
async function shown(code: string, ...parts: string[]): Promise<Incident> {
  const incident = await owner.lab.waitFor(
    `${code} with: ${parts.join(" | ")}`,
    async (note) => {
      const all = await owner.incidents.list("n1");
      note(all.map(textOf));
      return all.find((one) => one.code === code && parts.every((part) => textOf(one).includes(part)));
    },
    { ...minutes(4), everyMs: 500 },
  );
  process.stdout.write(`${textOf(incident)}\n`);
  return incident;
}

const follow = ({ action }: Incident): Promise<string> => type(owner, action.command ?? "false");

const untilIntact = (): Promise<true> =>
  owner.lab.waitFor(
    "no incident about damaged data",
    async (note) => {
      const all = await owner.incidents.list("n1");
      note(all.map(textOf));
      return all.every(({ severity, code }) => severity !== "error" || code.startsWith("BACKUP"));
    },
    { ...minutes(2), everyMs: 1000 },
  );

const untilClean = (): Promise<true> =>
  owner.lab.waitFor(
    "clean groups",
    async () => /^(\d+) pgs: \1 active\+clean;/.test(await sh("ceph pg stat")),
    minutes(2),
  );

/** The photo's first object, and where it is. */
async function locatePhoto(): Promise<{ objname: string; pgid: string; acting: number[] }> {
  const inode = Number(await inShare(`stat -c %i ${photo}`)).toString(16);
  return JSON.parse(await sh(`ceph osd map ${dataPool} ${inode}.00000000 --format json`));
}

/** The share has the restored photo, its remains, and all other files. */
async function expectPhotoBack(isReverted = false): Promise<void> {
  const { [photo]: original, ...others } = owner.files;
  const found = Object.entries(await owner.read()).filter(([path]) => !/^[.#]/.test(path));
  const added = found.filter(([path]) => !(path in others)).sort();
  expect(Object.fromEntries(found)).toMatchObject(others);
  expect(added).toEqual([
    [`${photo}.microceph-damaged`, isReverted ? original : expect.not.stringMatching(original ?? "")],
    [expect.stringMatching(/^restored-.*0001\.jpg$/), original],
  ]);
}

rootSuite("the loss of a disk that has the latest changes", "mounts", () => {
  useCluster({ disks: { n1: [640, 640, 640, 640, 640] } });
  const abandon = (osd?: number): Promise<string> =>
    sh(
      `microceph disk stop ${osd}; ceph osd unset norecover; microceph disk remove ${osd} --force --yes-i-really-mean-it`,
    );

  it("keeps the older version that the other disk has", async () => {
    await sh(`
      microceph pool set-rf --size 2 ${dataPool} --yes-i-really-mean-it
      ceph config set osd osd_command_max_records 2`);
    await untilClean();
    const { objname, pgid, acting } = await locatePhoto();
    const [behind, dead] = acting;
    await sh(`ceph osd pool set ${dataPool} min_size 1; microceph disk stop ${behind}`);
    await inShare(`head -c 4K /dev/urandom | dd of=${photo} conv=notrunc,fsync`);
    // The same group gets two objects that have no older version, so that its list has a second page.
    await sh(`
      for index in 0 1; do rados -p ${dataPool} --object-locator ${objname} put ffffff.0000000$index /run/photo.mark; done
      ceph osd set norecover; microceph disk start ${behind}`);
    const hasPeered = async (): Promise<boolean> => {
      const now = JSON.parse(await sh(`ceph tell ${pgid} query`));
      return now.acting.length === 2 && now.state.includes("active");
    };
    await owner.lab.waitFor("the returned OSD to learn what it lacks", hasPeered, minutes(1));
    await abandon(dead);

    const incident = await shown("DATA_UNREADABLE", photo, "deleted data", "--yes-i-really-mean-it");
    const firstPage = await sh(`ceph tell ${pgid} list_unfound`);
    process.stdout.write(firstPage);
    expect(JSON.parse(firstPage).more).toBe(true);
    await follow(incident);
    await follow(await shown("DATA_LOST", photo));
    await expectPhotoBack(true);
    const restore = `microceph snapshot restore ${share} first`;
    expect(await owner.backupHost.refusal(`${restore} ${photo} --to copy.jpg`)).toContain("has lost data");
    expect(await sh(`${restore} album-1 --in-place`)).toContain(`${photo} was left out`);
    expect(await owner.read()).not.toHaveProperty([photo]);
    await untilClean();
    await untilIntact();
  });

  it("names a pool that has lost whole placement groups, and leads to its restore", async () => {
    await sh(`microceph pool set-rf --size 1 ${dataPool} --yes-i-really-mean-it`);
    await untilClean();
    const { acting } = JSON.parse(await sh(`ceph osd map ${dataPool} any --format json`));
    await abandon(acting[0]);
    await shown("DATA_UNREADABLE", "All disks are running", dataPool, "whole file system");
    // The manager keeps a share's properties in a file. It is blocked once that file lands in a lost placement group.
    await sh(`
      for index in $(seq 100); do
        timeout -s KILL 10 ceph fs subvolume metadata set shares ${share} try $index --group_name microceph-shares ||
          exit $(($? != 137))
      done; exit 1`);
    await sh(`
      microceph backup verify --all; microceph share remove ${share}
      microceph fs remove shares --yes-i-really-mean-it; microceph backup restore`);
    expect(checksumsIn(await inShare("find . -type f -exec sha256sum {} +"))).toMatchObject(owner.files);
    await untilIntact();
  });
});

rootSuite("a bad sector in the only copy", "mounts", () => {
  useCluster({ disks: { n1: [1024] } });
  let curl: string;
  let url: string;

  it("lets the owner accept odd SMART values beforehand", async () => {
    // A loop device has no SMART data, so the node keeps the reading that it finds on record.
    const finding = { key: "limit 232", value: 1, sign: "SMART reports an odd value.", isGuessed: false };
    const reading = {
      model: "EXAMPLE",
      serial: "EX-1",
      smart: { signs: [], baseline: 0, findings: [finding] },
    };
    const { osd } = await owner.diskOn("n1");
    const file = `${stateDirOf(owner.lab, "n1")}/data/osd/ceph-${osd}/devices.json`;
    const [record] = JSON.parse(readFileSync(file, "utf8"));
    writeFileSync(file, JSON.stringify([{ ...record, ...reading }]));
    expect(await owner.incidents.followQuoted("n1", await shown("DISK_FAILING", "odd value"))).toContain(
      "Accepted",
    );
    const isQuiet = async (): Promise<boolean> =>
      (await owner.incidents.list("n1")).every(({ code }) => code !== "DISK_FAILING");
    await owner.lab.waitFor("the warning to end", isQuiet, minutes(1));
  });

  it("counts against the disk after a deep scrub that says ok", async () => {
    await sh("ceph osd pool create vms 2; rbd pool init vms; microceph enable rgw");
    const [key] = (await owner.backupHost.json<S3User>("s3 user add app")).keys;
    [curl, url] = [key ? signedCurl(key) : "false", `http://${(await owner.lab.node("n1")).ip}/docs`];
    await sh(`
      cd /run; for name in old image large; do head -c 6M /dev/urandom >$name; done; head -c 1M /dev/urandom >small
      rbd import --no-progress old vms/disk; rbd snap create vms/disk@before
      rbd clone --rbd-default-clone-format 2 vms/disk@before vms/clone
      python3 -c 'import rados, rbd
with rados.Rados(conffile="") as cluster, cluster.open_ioctx("vms") as pool, rbd.Image(pool, "disk") as image:
    image.write(open("image", "rb").read(), 0)'
      microceph s3 bucket create docs --owner app; ${curl} -T large ${url}/large; ${curl} -T small ${url}/_small
      head -c 32 image >image.mark; head -c 32 small >small.mark; tail -c 2M large | head -c 32 >large.mark
      tail -c 2M old | head -c 32 >old.mark; microceph backup run`);
    const { osd } = await owner.diskOn("n1");
    await damage(osd, ...["photo", "image", "old", "large", "small"].map((name) => `/run/${name}.mark`));
    await sh(`ceph osd pool deep-scrub ${dataPool}`);
    await shown("DISK_FAILING", `osd.${osd}`, "checksum error");
  });

  it("names the disk, the file, the image and the object, and gives up only what it has listed", async () => {
    const { osd } = await owner.diskOn("n1");
    // These reads hang.
    await Promise.all([
      owner.lab.exec("n1", [
        "timeout",
        "5",
        ...owner.smb.command(user, share),
        "-c",
        `get ${photo} /dev/null`,
      ]),
      sh(`timeout -s KILL 5 rbd export vms/disk - >/dev/null || true`),
      sh(`timeout -s KILL 5 rbd export vms/disk@before /run/exported || true`),
      sh(`${curl} -m 5 -o /dev/null ${url}/large || true`),
    ]);
    const names = [
      `"${photo}" in share:${share}`,
      "affects image:vms/disk",
      "snapshots of image:vms/disk",
      "affects image:vms/clone",
      '"large" in bucket:docs',
    ];
    const incident = await shown("DATA_UNREADABLE", `(osd.${osd}`, ...names, "--yes-i-really-mean-it");
    const refusal = (words: string) =>
      owner.backupHost.refusal(`microceph cluster recover --lost-data ${words} 1>&2`);
    expect(await refusal("")).toContain(incident.action.command);
    expect(await refusal("00000000 --yes-i-really-mean-it")).toContain("nothing was changed");
    expect(await follow(incident)).toContain(names[0]);
    await sh(`${curl} -m 5 -o /dev/null ${url}/_small || true`);
    await follow(await shown("DATA_UNREADABLE", '"_small" in bucket:docs', "--yes-i-really-mean-it"));
  });

  it("reports the losses in a backup, and leads to the intact copies", async () => {
    expect(await owner.backupHost.refusal("microceph backup run")).toMatch(/BACKUP_INCOMPLETE/);
    const outputs: string[] = [];
    let last: Incident | undefined;
    while (!last?.action.command?.includes("--accept-loss")) {
      const isNext = ({ code, action }: Incident): boolean =>
        code === "DATA_LOST" && action.command !== last?.action.command;
      last = await owner.lab.waitFor(
        "the next step",
        async () => (await owner.incidents.list("n1")).find(isNext),
        minutes(1),
      );
      outputs.push(await follow(last));
    }
    expect(textOf(last)).toMatch(/4 items.*restored copy is image:vms\/disk-restored/s);
    await expectPhotoBack();
    const restored = (pattern: RegExp): string => pattern.exec(outputs.join(" "))?.[1] ?? "nothing";
    await sh(`
      rbd export ${restored(/image:(vms\/disk-restored[\w-]*)/)} - | cmp - /run/image
      rbd export ${restored(/image:(vms\/clone-restored[\w-]*)/)} - | cmp - /run/old
      ${curl} ${url}/${restored(/(restored-\S*\/large)/)} | cmp - /run/large
      ${curl} ${url}/${restored(/(restored-\S*\/_small)/)} | cmp - /run/small`);
  });

  it("removes what the image's snapshot has left of the lost objects", async () => {
    const inconsistent = async (): Promise<string[]> =>
      (await sh("ceph health detail")).match(/(?<=pg )\S+(?= is \S*inconsistent)/g) ?? [];
    expect(await sh("ceph health detail")).toContain("2 scrub errors");
    for (let [group] = await inconsistent(); group !== undefined; [group] = await inconsistent()) {
      await follow(await shown("COPIES_DIFFER", "disk restart", `pg repair ${group}`));
      const isRepaired = async (): Promise<boolean> =>
        (await sh("ceph pg ls active")).includes(`\n${group} `) && !(await inconsistent()).includes(group);
      await owner.lab.waitFor(`the repair of ${group}`, isRepaired, minutes(1));
    }
    await untilIntact();
    expect(await sh("microceph snapshot restore image:vms/disk before --to earlier")).toContain("has zeros");
  });

  it("copies no zeros from a snapshot over the restored file", async () => {
    const [restored = ""] = Object.keys(await owner.read()).filter((path) => path.startsWith("restored-"));
    await owner.smb.run(user, share, `rename ${restored} ${photo}`);
    const restore = `microceph snapshot restore ${share} first`;
    expect(await sh(`${restore} --in-place`)).toContain(`${photo} was left out`);
    expect(await owner.backupHost.refusal(`${restore} ${photo} --to copy.jpg`)).toContain("has lost data");
    expect(await owner.read()).toMatchObject(owner.files);
  });

  it("makes whole backups again once the damaged objects are deleted", async () => {
    await sh(`${curl} -X DELETE ${url}/large; ${curl} -X DELETE ${url}/_small; microceph backup run`);
  });
});

rootSuite("a bad sector during a rebuild with two copies", "mounts", () => {
  useCluster({ disks: { n1: [640, 640, 640] }, lab: { faultyDisks: true } });

  it("is given up only after the failed disk, and ends with the restored file", async () => {
    await sh(`microceph pool set-rf --size 2 ${dataPool}`);
    await untilClean();
    const [damaged = -1, dead] = (await locatePhoto()).acting;
    await damage(damaged, "/run/photo.mark");
    const { disks } = await owner.lab.cephStatus("n1");
    await owner.lab.fault("n1", disks.find(({ osd }) => osd === dead)?.path ?? "", "dead");
    await owner.smb.write(user, share, ".wake", "the OSD notices its disk");
    await shown("DISK_FAILED", `osd.${dead}`);
    await sh(`ceph osd out ${dead}`);

    const waiting = await shown("DATA_UNREADABLE", photo, "beyond repair");
    expect(waiting.action.command).toBeNull();
    expect(await owner.backupHost.refusal("microceph cluster recover --lost-data")).toContain(
      `might still be on osd.${dead}`,
    );
    await owner.incidents.followQuoted("n1", waiting);
    await follow(await shown("DATA_UNREADABLE", `(osd.${damaged}`, "--lost-data"));
    await follow(await shown("DATA_LOST", photo));
    await expectPhotoBack();
    await untilIntact();
  });
});
