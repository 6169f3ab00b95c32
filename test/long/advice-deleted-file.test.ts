// An owner has deleted one file, and gets it back by typing only what the product prints.
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { BackupResult, FoundFiles } from "#features/protection/backup/contract.ts";
import { pythonDirectory } from "#python/task.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice, type } from "#test/lab/support/owner/follow-advice.ts";
import { checksumsIn, OwnerCluster, share, user } from "#test/lab/support/owner/owner-cluster.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const comparison = readFileSync(new URL("../lab/support/compare_searches.py", import.meta.url), "utf8");
/** A Mac stores the accent as a character of its own. */
const lost = "album-1/Wedding of Zoe\u0308.jpg";

rootSuite("one deleted file", "mounts", () => {
  let owner: OwnerCluster;
  let checksum: string | undefined;

  const inDocs = (script: string) => owner.backupHost.inFiles("docs", `${script}; sync .`);
  const snapshotDocs = (...names: string[]) =>
    owner.backupHost.sh(names.map((name) => `microceph snapshot create docs ${name}`).join("\n"));
  const printedCommands = (output: string): string[] => output.match(/(?<=^ {2})microceph .*/gm) ?? [];

  /** Runs a restore. It must add exactly one file, with the lost contents, which the owner then deletes for good. */
  async function expectBack(restore: () => Promise<unknown>): Promise<void> {
    await restore();
    const listing = "find . -name 'Wedding*' -exec sha256sum {} ';' -delete";
    const added = Object.entries(checksumsIn(await owner.backupHost.inFiles(share, listing)));
    expect(added).toEqual([[expect.stringMatching(/^(?!MicroCeph).*Wedding/), checksum]]);
  }

  beforeAll(async () => {
    owner = await OwnerCluster.up("deleted", { disks: { n1: [640, 576, 704] } });
    await type(owner, `microceph share set ${share} --recycle-bin 7d && microceph share create docs`);
    await inDocs(`mkdir -p quiet/a/b gone/a busy/a/b old/a new/a
      touch old/a/old.txt new/a/new.txt $(seq -f quiet/a/b/%g.dat 300) $(seq -f gone/a/%g.dat 300) gone/a/gone.txt`);
    await owner.smb.run(user, share, `rename album-1/0000.jpg "${lost}"`);
    checksum = owner.files["album-1/0000.jpg"];
    delete owner.files["album-1/0000.jpg"];
    await type(owner, `microceph snapshot create ${share} monday && microceph backup run`);
    await owner.smb.run(user, share, `del "${lost}"`);
  }, 900_000);
  afterAll(() => owner?.down());

  it("lists the file in the recycle bin, a snapshot and a backup, and restores it by each printed command", async () => {
    const output = await type(owner, "microceph find ZOË");
    expect(output).toMatch(
      /Recycle Bin\/album-1\/Wedding.*\(2\.00 MiB, changed \d.*\n {2}In the recycle bin/,
    );
    await type(owner, `microceph snapshot create ${share} tuesday`);
    await type(owner, `microceph share empty-bin ${share}`, { confirms: true });
    expect(await type(owner, "microceph find album zoe")).toContain("has no share:zoe");
    const commands = printedCommands(await type(owner, "microceph find 'album zoe'"));
    expect(commands.map((one) => one.split(" ")[1])).toEqual(["snapshot", "snapshot", "backup"]);
    for (const command of commands) await expectBack(() => type(owner, command));
  });

  it("finds a file that only one snapshot has", async () => {
    await snapshotDocs("s1", "s2", "s3", "s4");
    await inDocs("touch busy/a/b/brief.txt");
    await snapshotDocs("s5");
    await inDocs("rm busy/a/b/brief.txt; mv old swapped; mv new old; mv swapped new");
    await snapshotDocs("s6");
    expect(printedCommands(await type(owner, "microceph find brief docs"))).toEqual([
      "microceph snapshot restore share:docs s5 busy/a/b/brief.txt",
    ]);
  });

  it("restores the file from the newest backup that has it, and leads from a wrong path to the file", async () => {
    const { id } = await owner.backupHost.json<BackupResult>("backup run");
    const restore = `microceph backup restore ${share} --path`;
    await expectBack(async () =>
      expect(await type(owner, `${restore} 'album-1/wedding of zoë.jpg'`)).toMatch(
        /read at \d.*later backups/s,
      ),
    );
    expect(await type(owner, `! ${restore} '${lost}' --backup ${id}`)).toMatch(/leave\s+out\s+--backup/);
    const refusal = (await type(owner, `! ${restore} wedding`)).replace(/\s+/g, " ");
    const found = await type(owner, /`(microceph find .*?)`/.exec(refusal)?.[1] ?? "false");
    await expectBack(() => type(owner, printedCommands(found).at(-1) ?? "false"));
  });

  it("finds and restores the file on the page, which names a backup disk that is unplugged", async () => {
    await using web = await WebPage.open(owner.lab, "n1");
    await web.go("Find a lost file");
    const search = async (text: string): Promise<void> => {
      await web.fill({ "Part of the name": text });
      await web.button("Search").click();
      await web.page.locator("form.busy").waitFor({ state: "detached" });
    };
    await search("wedding");
    for (const place of ["In the snapshot", "In the backup"])
      await expectBack(async () => {
        await web.row(place).first().getByRole("button").click();
        await web.submit();
        await web.closeDialog();
      });
    await web.inspect("find");
    const device = (await owner.backupHost.sh("findmnt -no SOURCE /mnt/usb; umount /mnt/usb")).trim();
    await search("wedding");
    await web.sees("The backup target usb could not be searched");
    await web.use("phone", "dark");
    await web.inspect("find-phone");
    const { unsearched } = await owner.backupHost.json<FoundFiles>("find wedding");
    expect(unsearched).toEqual([expect.stringContaining("usb")]);
    await owner.backupHost.sh(`mount ${device} /mnt/usb`);
    expect(web.faults).toEqual([]);
  });

  it("skips the trees that snapshots share, and still finds every version", async () => {
    await snapshotDocs("s7");
    await inDocs("rm -r gone");
    await snapshotDocs("s8");
    const directory = (await inDocs("pwd -P")).trim().replace("/run/cephfs", "");
    const [quick, complete] = JSON.parse(
      await owner.lab.run("n1", ["python3", "-Bc", comparison, pythonDirectory, directory]),
    );
    expect(quick.versions).toEqual(complete.versions);
    expect(quick.versions).toHaveLength(6);
    // The first six snapshots have the same 300 files in `quiet`.
    expect(complete.names - quick.names).toBeGreaterThanOrEqual(600);
  });

  it("leaves a healthy cluster in which every other file is unchanged", () =>
    followAdvice(owner, { survives: 0 }));
});
