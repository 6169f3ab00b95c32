// Holds after many of a share's files have changed, on one host. The share `ticking` has only snapshots, and the share
// `saved` has only backups. The share `albums` fills the cluster.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { BackupResult } from "#features/protection/backup/contract.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { browserOn, picture, visit } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { usageOf } from "#test/lab/support/used-cluster.ts";

const fill =
  "mkdir -p a/b c; for d in a/b c; do head -c 200K /dev/urandom | split -b 20K - $d/; sync $d/*; done";
/** It keeps each file's inode, size and modification time. */
const overwrite = `for f in $(find . -type f); do touch -r $f /run/time
  dd if=/dev/urandom of=$f bs=20K count=1 conv=notrunc,fsync status=none; touch -r /run/time $f; done`;
const checksums = "find . -type f -exec cksum {} + | sort";

labSuite("mass changes", () => {
  let lab: Lab;
  let host: BackupHost;
  let original: string;
  /** Two backups of `saved`, and the checksums of the files in the second. */
  let first: string;
  let good: string;
  let files: string;

  const changesOf = async (share: string): Promise<Incident[]> =>
    ((await lab.get("n1", "/1.0/incidents")) as Incident[]).filter(({ id }) =>
      id.startsWith(`mass-change:${share}`),
    );
  const backUp = async (): Promise<string> => (await host.json<BackupResult>("backup run")).id;
  const release = (share: string): Promise<string> =>
    host.sh(`microceph snapshot release ${share} --yes-i-really-mean-it`);
  const wait = { ...minutes(4), everyMs: 2000 };

  beforeAll(async () => {
    lab = await Lab.up("changes", { nodes: 1, clock: true });
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,3");
    for (const share of ["ticking", "saved"]) {
      await host.sh(`microceph share create ${share}; microceph snapshot policy remove ${share}`);
      await host.inFiles(share, fill);
    }
    original = await host.inFiles("ticking", checksums);
    await host.sh("microceph snapshot policy set ticking --keep 3min");
    await host.attachDisk("400M");
    await host.sh(`microceph backup target add usb /mnt/usb/backup
      microceph backup target set usb --every off --verify-every off --exclude share:ticking --exclude 'fs:*' --exclude cluster`);
    await host.useCheapKey("/mnt/usb/backup");
    await lab.waitFor(
      "the first sample",
      async () => (await host.sh("ceph config-key ls")).includes("samples/ticking"),
      wait,
    );
    await host.inFiles("ticking", `${overwrite}; for f in a/b/* c/*; do mv $f $f.locked; done`);
  }, 600_000);
  afterAll(() => lab?.down());

  it("ignores moved files, and reports overwritten and recycled files", async () => {
    first = await backUp();
    await host.inFiles("saved", "mkdir -p x/y; mv a x/y/z; mv c/* x");
    good = await backUp();
    expect(await changesOf("saved")).toEqual([]);
    files = await host.inFiles("saved", checksums);
    await host.inFiles("saved", overwrite);
    await backUp();
    expect(await changesOf("saved")).toHaveLength(1);
    await host.inFiles("saved", `mkdir '${recycleBinName}'; mv x '${recycleBinName}'`);
    await backUp();
    expect(await changesOf("saved")).toHaveLength(2);
  }, 600_000);

  it("holds a snapshot beyond its policy, from which the incident's command restores the files", async () => {
    const snapshots = async (): Promise<string[]> =>
      (await host.inFiles("ticking", "ls ../.snap")).trim().split("\n");
    const { action } = await lab.waitFor("the incident", async () => (await changesOf("ticking"))[0], wait);
    const restore = action.command ?? "";
    const held = restore.split(" ")[4] ?? "";
    await lab.waitFor(
      "three later snapshots",
      async () => (await snapshots()).filter((one) => one > held).length >= 3,
      wait,
    );
    expect(await host.sh("microceph snapshot list ticking; microceph capacity")).toMatch(
      /\(held\).*Held snapshots of ticking/s,
    );
    await host.sh(restore);
    expect(await host.inFiles("ticking", checksums)).toBe(original);
    expect(await changesOf("ticking")).toHaveLength(1);
    await release("ticking");
    await lab.waitFor("the snapshot to expire", async () => !(await snapshots()).includes(held), wait);
    expect(await changesOf("ticking")).toEqual([]);
  }, 600_000);

  it.each([
    ["scheduled", "prompt", "scheduled-%Y-%m-%d-%H_%M_%S_UTC"],
    ["manual", "noted", "before-cleanup"],
  ])(
    "advises and spares a clean %s snapshot that is newer than the last check",
    async (_, share, name) => {
      await host.sh(`microceph share create ${share}; microceph snapshot policy remove ${share}`);
      await host.inFiles(share, fill);
      await backUp();
      await host.inFiles(share, "echo new >report.pdf; sync report.pdf");
      const good = await host.inFiles(share, checksums);
      // The snapshot's time has whole seconds, and must be later than the check.
      const clean = (await host.sh(`sleep 1; date -u +${name}`)).trim();
      const take = (snapshot: string): Promise<string> =>
        host.sh(
          `ceph fs subvolume snapshot create shares ${share} ${snapshot} --group_name microceph-shares`,
        );
      await take("scheduled-2020-01-01-00_00_00_UTC");
      await take(clean);
      await host.inFiles(share, overwrite);
      await take("damaged");
      await host.sh(`microceph snapshot purge ${share} --yes-i-really-mean-it`);
      expect(await host.sh(`microceph snapshot list ${share}`)).not.toContain("damaged");
      const advised = async (): Promise<string> => (await changesOf(share))[0]?.action.command ?? "";
      const restore = await lab.waitFor("the incident", async () => (await advised()) || undefined, wait);
      expect(restore).toContain(clean);
      await host.sh(restore);
      expect(await host.inFiles(share, checksums)).toBe(good);
      await lab.waitFor("the advice to release", async () => (await advised()).includes("release"), wait);
      await host.sh(await advised());
      await lab.waitFor("the incident to end", async () => (await changesOf(share)).length === 0, wait);
    },
    300_000,
  );

  it("reports a loss of most bytes, and makes room on the page in a full cluster", async () => {
    const cluster = new LabCluster(lab);
    await host.sh("microceph share create albums");
    await host.inFiles(
      "albums",
      `mkdir Photos Previews; head -c 48M /dev/urandom | split -b 2M - Photos/
      head -c 36K /dev/urandom | split -b 1K - Previews/; sync Photos/* Previews/*`,
    );
    const good = await host.inFiles("albums", checksums);
    const snapshots = (): Promise<string> => host.sh("microceph snapshot list albums");
    const before = await snapshots();
    await host.sh("microceph snapshot policy set albums --keep 30min --yes-i-really-mean-it");
    const count = (list: string): number => list.split("scheduled-").length;
    await lab.waitFor("a snapshot", async () => count(await snapshots()) > count(before), wait);
    await backUp();
    // The junk comes last, because a snapshot that has a part of it and all good photos would count as clean.
    await host.inFiles(
      "albums",
      `for f in Photos/a*; do dd if=/dev/urandom of=$f bs=2M count=1 iflag=fullblock conv=notrunc,fsync status=none; done
      head -c 120M /dev/urandom >Photos/junk; sync Photos/junk`,
    );
    const { title } = await lab.waitFor("the incident", async () => (await changesOf("albums"))[0], wait);
    expect(title).toMatch(/about 2\d files \(\d+\.\d+ MiB\) in the folder "Photos"/);
    const usage = await cluster.waitForCeph("n1", "the OSDs' usage", usageOf, minutes(1));
    const full = Math.max(...usage.map(({ usedBytes, sizeBytes }) => (usedBytes - 5 * 2 ** 20) / sizeBytes));
    const setRatios = (names: string, ratio: (index: number) => number): Promise<string> =>
      host.sh(
        names
          .split(" ")
          .map((name, index) => `ceph osd set-${name}-ratio ${ratio(index)}`)
          .join("\n"),
      );
    await setRatios("nearfull backfillfull full", (index) => full - 0.002 * (2 - index));
    await lab.waitFor(
      "a full pool",
      async () => (await host.sh("ceph health detail")).includes("POOL_FULL"),
      wait,
    );

    const directory = await mkdtemp(join(tmpdir(), "microceph-page-"));
    const browser = await browserOn(lab, "n1", directory);
    try {
      const page = await visit(browser, (await host.json<PageLinks>("ui")).links[0] ?? "");
      page.setDefaultTimeout(180_000);
      await page.getByRole("button", { name: "Skip for now" }).click();
      const incident = page
        .locator("li, section, article")
        .filter({ hasText: /share albums/ })
        .filter({ has: page.getByRole("button", { name: "Restore the share" }) })
        .last();
      const dialog = page.getByRole("dialog");
      await incident.waitFor();
      await picture(page, "mass-change");
      await incident.getByRole("button", { name: "Restore the share" }).click();
      await dialog.getByLabel(/to confirm/).fill("replace all of albums");
      await dialog.getByRole("button", { name: "Restore", exact: true }).click();
      await dialog.getByText(/25 files .* in "Photos"/).waitFor();
      await dialog.getByLabel(/deleted for good/).fill("Photos");
      await dialog.getByLabel(/to confirm/).fill("delete changed files");
      await picture(page, "make-room");
      await dialog.getByRole("button", { name: "Restore", exact: true }).click();
      await dialog.getByText(/Restored \d+ files? to/).waitFor();
    } finally {
      await browser.close();
      await rm(directory, { recursive: true, force: true });
      await setRatios("full backfillfull nearfull", (index) => 0.95 - 0.05 * index);
    }
    expect(await host.inFiles("albums", checksums)).toBe(good);
    await host.sh("microceph share set albums --expect-mass-changes true");
    expect(await host.sh("microceph share show albums")).toContain("ransomware raises no alert");
    await release("albums");
    await host.inFiles("albums", "rm -r Photos Previews");
    await backUp();
    expect(await changesOf("albums")).toEqual([]);
  }, 900_000);

  it.each([
    ["dropped", ""],
    ["deleted", "--delete-files --yes-i-really-mean-it"],
  ])(
    "holds the last good copies of a share that is %s right after an attack",
    async (share, options) => {
      await host.sh(`microceph share create ${share}`);
      await host.inFiles(share, fill);
      await backUp();
      await host.inFiles(share, overwrite);
      await host.sh(`microceph share remove ${share} ${options}`);
      await lab.waitFor("the incident", async () => (await changesOf(share))[0], minutes(1));
      expect(await host.sh("microceph backup list")).toContain(`share:${share}`);
      await release(share);
    },
    300_000,
  );

  it("holds the good backup of a share that is deleted during a suspected change, until its release", async () => {
    await host.sh("microceph share create doubted");
    await host.inFiles("doubted", fill);
    const intact = await host.inFiles("doubted", checksums);
    const held = await backUp();
    await host.inFiles("doubted", `cd c; rm aa ab ac ad ae`);
    await backUp();
    expect(await changesOf("doubted")).toEqual([]);
    await host.sh("microceph share remove doubted --delete-files --yes-i-really-mean-it");
    await host.sh("microceph share create doubted");
    await lab.clock("n1", 86_400 + 600);
    await backUp();
    expect(await host.sh(`microceph backup list | grep ${held}`)).toContain("held for share:doubted");
    await host.sh(`microceph backup restore share:doubted --backup ${held} --as recovered`);
    expect(await host.inFiles("recovered", checksums)).toBe(intact);
    const incidents = await changesOf("doubted");
    expect(incidents).toMatchObject([{ code: "REMOVED_SHARE_HELD" }]);
    const [advised] =
      /microceph snapshot release doubted [a-z -]+mean-it/.exec(JSON.stringify(incidents)) ?? [];
    await host.sh(advised ?? "false");
    await backUp();
    expect(await host.sh("microceph backup list")).not.toContain("share:doubted");
    await lab.waitFor("the incident to end", async () => (await changesOf("doubted")).length === 0, wait);
  }, 300_000);

  it("keeps the held backup beyond its rule until it is released", async () => {
    // All backups of the last day are kept anyway.
    await lab.clock("n1", 3 * 86_400);
    await backUp();
    expect(await host.sh("microceph backup list")).not.toContain(first);
    expect(await host.sh(`microceph backup list | grep ${good}`)).toContain("held for share:saved");
    await host.sh(`microceph backup restore share:saved --backup ${good}`);
    expect(await host.inFiles("saved", `cd restored-*; ${checksums}`)).toBe(files);
    expect(await release("saved")).toContain("microceph backup run");
    await backUp();
    expect(await changesOf("saved")).toEqual([]);
    expect(await host.sh("microceph backup list")).not.toContain(good);
  }, 600_000);
});
