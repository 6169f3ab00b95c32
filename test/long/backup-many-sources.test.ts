// Counts the programs of an unchanged backup and of a search, and prints the seconds that each kind of source takes.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { FoundFiles } from "#features/protection/backup/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { clientView } from "#test/lab/support/client-view.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { countingLab, workDuring } from "#test/lab/support/work-counter.ts";

const repository = "/mnt/usb/backup";
const print = (text: string): boolean => process.stdout.write(`${text}\n`);
const each = (script: string): string => `for n in 1 2 3; do ${script}; done`;

rootSuite("a backup of several sources of each kind", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let curl: string;
  let url: string;

  const restic = (command: string) => host.sh(`restic -r ${repository} --no-lock ${command}`);
  async function programsOf(action: () => Promise<unknown>): Promise<(pattern: RegExp) => number> {
    const { programs } = await workDuring(lab, "n1", action);
    print(programs.map((line) => line.replace(/\S*\/|nice .* -- /g, "").slice(0, 110)).join("\n"));
    return (pattern) => programs.filter((line) => pattern.test(line)).length;
  }

  beforeAll(async () => {
    lab = await countingLab("bkmany", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("200M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,2G,1; microceph enable rgw
      microceph pool create vms --pg-num 4; head -c 6M /dev/urandom >/mnt/disk
      ${each("rbd import --no-progress /mnt/disk vms/i$n; microceph share create s$n --nfs --client 127.0.0.1")}
      rbd image-meta set vms/i1 note kept
      microceph backup target add usb ${repository}; microceph backup target set --every off --verify-every off`);
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    [curl, url] = [keys.map(signedCurl).join(), endpoints[0] ?? ""];
    await host.sh(
      `microceph s3 user add other; ${each(`${curl} -X PUT ${url}/bucket$n; ${curl} -T /etc/passwd ${url}/bucket$n/note`)}`,
    );
    for (const share of ["s1", "s2", "s3"])
      await host.inFiles(share, `mkdir sub; echo ${share} >sub/report.txt; sync sub/report.txt sub .`);
    await host.sh("microceph backup run");
  }, minutes(10).deadlineMs);
  afterAll(() => lab?.down());

  it("needs at most two programs for each unchanged source", async () => {
    const count = await programsOf(() => host.sh("microceph backup run"));
    const snapshots: { time: string; tags: string[] }[] = JSON.parse(await restic("snapshots --json"));
    print(snapshots.map(({ time, tags }) => `${time.slice(11, 22)} ${tags[0]}`).join("\n"));
    // The fourth source of files is the file system's root, which each of its snapshots changes.
    expect.soft(count(/backup\.files:save/)).toBe(4);
    expect.soft(count(/file_sizes|doubtful_files|stdin-filename=checksums/)).toBeLessThanOrEqual(3);
    expect.soft(count(/shares\.sample:run/)).toBe(0);
    expect.soft(count(/shares\.unchanged:find/)).toBeGreaterThan(0);
    expect.soft(count(/vms\/i\d|image_parts|image_metadata/)).toBe(2 * 3);
    expect.soft(count(/bucket_parts|--bucket=|user info|backup\/restoring/)).toBe(2 * 3);
    expect.soft(count(/metadata get/)).toBe(0);
    expect.soft(await host.sh(each("rbd snap ls vms/i$n"))).toBe("");
  });

  it("notices a changed S3 user, and removes the snapshot of an interrupted backup", async () => {
    await host.sh(`rbd snap create --no-progress vms/i2@backup-000000000000-000000`);
    const { keys } = await host.json<S3User>("s3 user key other --new");
    const count = await programsOf(() => host.sh("microceph backup run"));
    expect.soft(count(/metadata get/)).toBe(1);
    expect.soft(await restic("dump latest --tag catalog /catalog.json")).toContain(keys.at(-1)?.access_key);
    expect.soft(await host.sh("rbd snap ls vms/i2")).toBe("");
  });

  it.each([
    ["share:s1", "share:copy"],
    ["image:vms/i1", "image:vms/copy"],
    ["bucket:bucket1", "bucket:copy"],
  ] as const)("restores %s from an unchanged copy", async (source, copy) => {
    await host.sh(`microceph backup restore ${source} --as copy`);
    expect(await clientView(host, copy)).toEqual(await clientView(host, source));
  });

  it("searches all shares and backups with one task each, and names a share that cannot be read", async () => {
    await host.sh(each("microceph snapshot create s$n before"));
    await host.inFiles(null, "mv volumes/microceph-shares/s2 volumes/microceph-shares/away; sync .");
    let found: FoundFiles = { versions: [], unsearched: [] };
    const count = await programsOf(async () => {
      found = await host.json<FoundFiles>("find report 'share:s*'");
    });
    expect.soft([count(/search:in_cluster/), count(/search:in_backup/)]).toEqual([1, 1]);
    expect
      .soft(found.versions.map(({ source, copy }) => `${source} ${copy?.target ?? "snapshot"}`))
      .toEqual(["share:s1 snapshot", "share:s3 snapshot", "share:s1 usb", "share:s2 usb", "share:s3 usb"]);
    expect.soft(found.unsearched).toEqual([expect.stringContaining("share:s2 could not be searched")]);
  });
});
