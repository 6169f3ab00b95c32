// A mistyped --keep or --recycle-bin deletes nothing until it is confirmed, or seven days have passed.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { BackupResult, BackupRow } from "#features/protection/backup/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const repository = "/mnt/usb/backup";
const patiently = { timeout: 150_000, interval: 3000 };

rootSuite("a shorter retention rule", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let device: string;

  const microceph = (line: string): Promise<string> => host.sh(`microceph ${line}`);
  const inBin = (share: string): Promise<string> =>
    smb.try("alice", share, 'ls "MicroCeph Recycle Bin/letter"');
  const printedConfirmation = (output: string): string => /now, run: (.* --yes)/.exec(output)?.[1] ?? "false";

  beforeAll(async () => {
    lab = await Lab.up("shorter", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    device = await host.attachDisk("80M");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,1");
    await addUser(lab, "n1", "alice");
    // The file in `control` is deleted last, so its expiry shows that the other file is old enough too.
    for (const [share, time] of Object.entries({ photos: "30d", control: "60" })) {
      await microceph(`share create ${share} --user alice --no-vip --recycle-bin ${time}`);
      await smb.write("alice", share, "letter", "text");
      await smb.run("alice", share, "rm letter");
    }
    await microceph("share set photos --recycle-bin 60");
    await microceph(`backup target add usb ${repository}`);
    await host.useCheapKey(repository);
    await microceph("backup target set --every off --verify-every off --exclude 'fs:*' --exclude 'share:*'");
  });
  afterAll(() => lab?.down());

  it("keeps an old backup until the printed command confirms the rule", async () => {
    const { id } = await host.json<BackupResult>("backup run");
    await host.sh(`export RESTIC_REPOSITORY=${repository}
      restic tag --remove "$(restic cat snapshot ${id} | grep -o 'began:[^"]*')" ${id}
      restic rewrite --forget --new-time '2026-01-01 12:00:00' --tag catalog; umount /mnt/usb`);
    expect(await microceph("backup target set --keep 1d")).toMatch(/only 1 daily.*cannot be listed/s);
    await host.sh(`mount ${device} /mnt/usb`);
    const oldestAfterBackup = async (): Promise<string | undefined> => {
      await microceph("backup run");
      return (await host.json<BackupRow[]>("backup list")).at(-1)?.at;
    };
    expect(await oldestAfterBackup()).toContain("2026-01-01");
    const command = printedConfirmation(await microceph("backup target show"));
    expect(await host.sh(command)).toContain("1 backup, dated from 2026-01-01");
    expect(await oldestAfterBackup()).not.toContain("2026-01-01");
  });

  it("keeps the files in a recycle bin", async () => {
    expect(await microceph("share show control")).toContain("A plain number means seconds");
    await expect.poll(() => inBin("control"), patiently).toContain("NT_STATUS_NO_SUCH_FILE");
    expect(await smb.read("alice", "photos", "MicroCeph Recycle Bin/letter")).toBe("text");
  });

  it("is shown, confirmed and undone in the web page", async () => {
    await microceph("backup target set --keep 2y");
    await microceph("backup target set --keep 1d");
    expect(await host.target("usb")).not.toHaveProperty("grace");
    await microceph("backup target set --keep 2y");
    await using web = await WebPage.open(lab, "n1");
    await web.go("Backups");
    await web.sees("only 2 yearly backups", web.card("usb"));
    await web.choose("usb", "How many to keep");
    await web.confirm("keep only these");
    expect(await host.target("usb")).not.toHaveProperty("grace");
    await web.go("Shares");
    await web.sees("deleted after 1 minute", web.row("photos"));
    await web.choose("photos", "Keep deleted files for 30 days");
    await expect
      .poll(() => microceph("share show photos"), patiently)
      .toContain("keeps deleted files for 30 days");
  });

  it("keeps the bin that a new share takes over until the printed command confirms the time", async () => {
    await microceph("share remove photos");
    const create = "share create photos --user alice --no-vip --recycle-bin 60";
    await microceph(create);
    const output = await microceph(create);
    expect(output).toContain("the bin keeps all files");
    expect(await inBin("photos")).not.toContain("NT_STATUS_");
    await host.sh(printedConfirmation(output));
    await expect.poll(() => inBin("photos"), patiently).toContain("NT_STATUS_NO_SUCH_FILE");
  });
});
