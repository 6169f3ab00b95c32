// A release makes a backup, and the current version takes the cluster over. 9f8c854 is the last release without the
// layout `parts`. The tests run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import type { BackupResult } from "#features/protection/backup/contract.ts";
import { earlierVersionCodes } from "#health/codes/earlier-versions.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { commandsOf, type ReleasedCommit, useVersion } from "#test/lab/support/released.ts";
import { newestFormat } from "#version/formats.ts";

const release = "9f8c854";
const repository = "/mnt/usb/backup";

/** Stores the file /mnt/disk in a share, an image and a bucket, and backs them up. */
async function storeAndBackUp(
  host: BackupHost,
  commit: ReleasedCommit,
): Promise<{ curl: string; url: string; released: BackupResult }> {
  const { addS3User, setBackupTarget } = commandsOf(commit);
  await host.attachDisk("200M");
  await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph share create photos; microceph enable rgw
      microceph pool create vms --pg-num 4; head -c 9M /dev/urandom >/mnt/disk; truncate -s 16M /mnt/disk
      rbd import --no-progress /mnt/disk vms/disk; microceph backup target add usb ${repository}
      microceph ${setBackupTarget} --every off --verify-every off --exclude 'fs:*'`);
  await host.useCheapKey(repository);
  await host.inFiles(
    "photos",
    "mkdir in; cp /mnt/disk in/large; setfattr -n user.note -v kept in; sync in/large",
  );
  const { keys, endpoints } = await host.json<S3User>(`${addS3User} app`);
  const [curl, url] = [keys.map(signedCurl).join(), endpoints[0] ?? ""];
  await host.sh(`microceph s3 bucket create docs --owner app; ${curl} -T /mnt/disk ${url}/docs/large`);
  return { curl, url, released: await host.json<BackupResult>("backup run") };
}

async function upgrade(host: BackupHost): Promise<void> {
  const { lab } = host;
  await lab.kill("n1", "daemon");
  useVersion("current");
  await lab.start("n1");
  await lab.waitFor("the new version to serve", () => host.sh("microceph backup list"), minutes(2));
}

rootSuite(`a backup target of the release ${release}`, "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let curl: string;
  let url: string;
  let released: BackupResult;

  const dumped = (tag: string, path: string): string =>
    `restic -r ${repository} dump latest --tag ${tag} ${path}`;
  const inherited = async (): Promise<string[]> =>
    (await host.json<Examination>("doctor")).findings
      .map(({ code }) => code)
      .filter((code) => code in earlierVersionCodes);
  const oldSettings = ["CEPH_DEFAULTS_OLD", "CEPH_DEFAULTS_OLD"];

  beforeAll(async () => {
    useVersion(release);
    lab = await Lab.up("bkupgr", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    ({ curl, url, released } = await storeAndBackUp(host, release));
    expect(await host.sh(`restic -r ${repository} snapshots`)).not.toContain("checksums:");
    await upgrade(host);
  });
  afterAll(async () => {
    useVersion("current");
    await lab?.down();
  });

  it("keeps its layout, also when it is added again", async () => {
    const isSwitched = async () => (await lab.mesh("n1")).cluster?.format?.inForce === newestFormat;
    await lab.waitFor("the switch of the format", isSwitched, minutes(2));
    await host.sh(`
      microceph backup target remove usb; microceph backup target add usb ${repository}; microceph backup run
      ${dumped("image:vms/disk", "/disk.img")} | cmp - /mnt/disk
      ${dumped("bucket:docs", "/objects.tar")} | tar -xO | cmp - /mnt/disk`);
    expect(await inherited()).toEqual(["BACKUP_LAYOUT_OLD", ...oldSettings]);
  });

  it("restores the release's backup whole after a switch of the layout", async () => {
    await host.sh(`
      microceph backup target set --layout parts; microceph backup run
      ${dumped("image:vms/disk", "/disk")} | tar -xO | cmp - /mnt/disk
      for source in image:vms/disk bucket:docs share:photos; do
        microceph backup restore $source --backup ${released.id} --as earlier
      done
      rbd export --no-progress vms/earlier - | cmp - /mnt/disk; ${curl} ${url}/earlier/large | cmp - /mnt/disk`);
    expect(await host.describeFiles("earlier")).toBe(await host.describeFiles("photos"));
    expect(await inherited()).toEqual(oldSettings);
  });
});

for (const commit of ["6fb8956", "ab3db65", "8dd7795"] as const)
  rootSuite(`a backup target of the release ${commit}`, "mounts", () => partsTests(commit));

function partsTests(commit: ReleasedCommit): void {
  let lab: Lab;

  beforeAll(async () => {
    useVersion(commit);
    lab = await Lab.up("bkupgr-parts", { nodes: 1 });
  });
  afterAll(async () => {
    useVersion("current");
    await lab?.down();
  });

  it("restores the release's backup in the layout parts whole", async () => {
    const host = new BackupHost(lab, "n1");
    const { curl, url, released } = await storeAndBackUp(host, commit);
    expect(await host.target("usb")).toMatchObject({ plan: { layout: "parts" } });
    const files = await host.describeFiles("photos");
    await upgrade(host);
    await host.sh(`
      microceph waitready --storage
      for source in image:vms/disk bucket:docs share:photos; do
        microceph backup restore $source --backup ${released.id} --as earlier
      done
      rbd export --no-progress vms/earlier - | cmp - /mnt/disk; ${curl} ${url}/earlier/large | cmp - /mnt/disk`);
    expect(await host.describeFiles("earlier")).toBe(files);
  });
}
