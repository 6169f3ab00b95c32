// Holds after most of a share's files have changed, on one host. The share `ticking` has only snapshots, and the share
// `saved` has only backups.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Incident } from "../../src/features/monitoring/incidents/contract.ts";
import type { BackupResult } from "../../src/features/protection/backup/contract.ts";
import { recycleBinName } from "../../src/features/storage/share-volumes/bin-defaults.ts";
import { BackupHost } from "../lab/support/backup-data.ts";
import { minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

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
    await host.attachDisk("200M");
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
    const [restore = "", held = ""] = /microceph snapshot restore ticking (\S+)[^`]*/.exec(action.text) ?? [];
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

  it("keeps the held backup beyond its rule until it is released", async () => {
    // All backups of the last day are kept anyway.
    await lab.clock("n1", 2 * 86_400);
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
