// Getting files back on one node: from the recycle bin, a removed share, and a backup with paths that are too long.
import { resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { RemovedShare } from "#features/access/shares/contract.ts";
import type { BackupContents, BackupRow, FoundFiles } from "#features/protection/backup/contract.ts";
import type { SnapshotList } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const patiently = { timeout: 60_000, interval: 1500 };

rootSuite("lost files on one node", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;

  const inDocs = (commands: string) => smb.run("alice", "docs", commands);
  const filesOfDocs = async (): Promise<string[]> =>
    (await host.inFiles("docs", "find . -type f -printf '%P\\n' | LC_ALL=C sort")).trim().split("\n");
  const printedCommands = async (text: string): Promise<string[]> =>
    (await host.sh(`microceph find '${text}'`)).match(/(?<=^ {2})microceph .*/gm) ?? [];

  beforeAll(async () => {
    lab = await Lab.up("found", { nodes: 1 });
    const cluster = new LabCluster(lab);
    host = new BackupHost(lab, "n1");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    await cluster.run("n1", "cluster", "bootstrap");
    const [disk] = await lab.disk("n1", "1G", 1);
    // The bucket is requested before the cluster has chosen its number of copies.
    await host.sh(`microceph disk add ${disk}; microceph s3 bucket create receipts --owner zoe --no-vip`);
    await addUser(lab, "n1", "alice");
    await host.sh("microceph share create docs --recycle-bin 7d; echo text >/run/text");
  }, 600_000);
  afterAll(() => lab?.down());

  it("moves a file out of the recycle bin by the printed command, and on the page", async () => {
    const [file, lock] = ["Trip A/Łódź Søren.odt", "Trip A/.~lock.Łódź Søren.odt#"];
    const storeAndDelete = (path: string): string => `put /run/text "${path}"; del "${path}"`;
    await inDocs(`mkdir "Trip A"; ${[file, lock, file].map(storeAndDelete).join("; ")}; rmdir "Trip A"`);
    const commands = await printedCommands("lodz soren");
    expect(commands).toEqual(Array(2).fill(expect.stringContaining("share undelete docs")));
    const command = commands.find((one) => one.includes("Copy #")) ?? "false";
    expect(await host.sh(command)).toBe(`Restored "${file}" in the share docs.\n`);
    expect(await host.refusal(command)).toContain("NOT_FOUND");
    await inDocs(`get "${file}" /run/back; put /run/text "Trip A/new"; rename "Trip A/new" "Trip A/Other"`);

    await using web = await WebPage.open(lab, "n1");
    await web.go("Find a lost file");
    await web.fill({ "Part of the name": "soren" });
    await web.button("Search").click();
    await web.row("In the recycle bin").getByRole("button").click();
    await web.sees(/Restored "Trip A\/Łódź Søren \(restored /);
    await expect
      .poll(filesOfDocs, patiently)
      .toEqual(["Trip A/Other", expect.stringMatching(/^Trip A\/Łódź Søren \(restored .*\)\.odt$/), file]);
  });

  it("lists and searches a removed share, which the printed command brings back", async () => {
    await host.sh("microceph share create 'Family Photos'");
    await smb.run("alice", "Family Photos", 'put /run/text "Zoë 1.jpg"; put /run/text "Zoë 2.jpg"');
    await host.sh("microceph snapshot create 'Family Photos' monday");
    await smb.run("alice", "Family Photos", 'rename "Zoë 2.jpg" other');
    await host.sh("microceph share remove 'Family Photos'");
    expect(await host.json<RemovedShare[]>("share list --removed")).toMatchObject([
      { name: "Family Photos" },
    ]);
    expect(await host.json<FoundFiles>("find zoe 'Family Photos'")).toMatchObject({
      versions: [
        { source: "share:Family Photos", path: "Zoë 1.jpg", copy: null, kept_in: "shares" },
        { path: "Zoë 2.jpg", copy: { id: "monday" }, kept_in: "shares" },
      ],
      unsearched: [],
    });
    const [command = "false"] = await printedCommands("zoe");
    await host.sh(command.replace("USER", "alice"));
    await smb.run("alice", "Family Photos", 'get "Zoë 1.jpg" /run/back');
  });

  it("backs up and restores everything beside paths that are too long, and names their folder", async () => {
    await host.attachDisk("300M");
    await host.sh("microceph backup target add usb /mnt/usb/backup");
    await host.useCheapKey("/mnt/usb/backup");
    // The files' paths have 3,900 to 4,150 bytes.
    const create = `import os
for name in ["Deep Földer"] + ["語" * 64] * 20: os.mkdir(name); os.chdir(name)
for length in range(28, 255, 8): open("f" * length, "w").close()`;
    await host.inFiles("docs", `python3 -c '${create}'; sync .`);
    const refusal = (await host.refusal("microceph backup run")).replace(/\s+/g, " ");
    expect(refusal).toMatch(/all other files are saved.*"Deep Földer"/);
    expect(refusal).not.toContain("--exclude");
    await expect.poll(() => host.sh("microceph doctor || true"), patiently).toContain("Földer");
    // The restore reports what the backup lacks.
    await host.sh("microceph backup restore docs --as copy >&2 || true");
    const longest =
      "find Deep* -type f -printf '%P\\n' | LC_ALL=C awk '{ print length }' | sort -n | tail -n 1";
    expect(Number(await host.inFiles("copy", longest))).toBeGreaterThan(4000);
    await host.inFiles("docs", "mv Deep*/*/*/* Shorter; sync .");
    await host.sh("microceph backup target set usb --exclude share:copy; microceph backup run");
  });

  it("counts a share and an image that are deleted during a backup as deleted", async () => {
    await host.sh(`microceph share create 'Zoë Tmp'; microceph pool create vms; rbd pool init vms
      rbd create 'vms/Old Disk' --size 4M; microceph backup run`);
    // This keeps the backup at its first source, which is the cluster's own settings, after it has listed all sources.
    await host.sh(`microceph backup run >/run/backup.log 2>&1 & backup=$!
      until restic=$(pgrep -f '^restic .* backup .*cluster[.]backup$'); do kill -0 $backup; sleep 0.02; done
      kill -STOP $restic
      rbd rm 'vms/Old Disk' && microceph share remove 'Zoë Tmp' --delete-files --yes-i-really-mean-it || true
      kill -CONT $restic; wait $backup || { cat /run/backup.log >&2; false; }`);
    const [newest] = await host.json<BackupRow[]>("backup list");
    const { sources } = await host.json<BackupContents>(`backup list --backup ${newest?.id}`);
    expect(sources.filter(({ removed }) => removed).map(({ source }) => source)).toEqual([
      "share:Zoë Tmp",
      "image:vms/Old Disk",
    ]);
  });

  it("purges snapshots while data is moving, and says that their space returns later", async () => {
    const [disk] = await lab.disk("n1", "1G", 1);
    await host.sh(`ceph osd set nobackfill; ceph osd set norecover; microceph disk add ${disk}`);
    const isDelayed = async (): Promise<boolean> => {
      const list = await host.json<SnapshotList>("snapshot list 'Family Photos'");
      return list.moving_percent !== undefined || list.waits_for_copies === true;
    };
    try {
      await expect.poll(isDelayed, patiently).toBe(true);
      const output = await host.sh("microceph snapshot purge 'Family Photos' --yes-i-really-mean-it");
      expect(output.replace(/\s+/g, " ")).toMatch(/Deleted .* space only after/);
    } finally {
      await host.sh("ceph osd unset nobackfill; ceph osd unset norecover");
    }
  });

  // Afterwards, the file system accepts no client.
  it.each([
    ["evict", "error 108"],
    ["reject", "error 1"],
  ])("fails a listing in the middle of which the server has to %s the client", async (fault, error) => {
    const script = resolve(import.meta.dirname, "../lab/support/interrupted_listings.py");
    const outcomes = JSON.parse(await lab.run("n1", ["python3", "-B", script, fault], minutes(2)));
    expect(outcomes).toEqual({ readdir: "short", entries_in: error, session: error });
  });
});
