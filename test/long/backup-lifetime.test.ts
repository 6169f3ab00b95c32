import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { BackupRow, RestoreResult } from "#features/protection/backup/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const repository = "/mnt/usb/backup";

rootSuite("a backup target over its lifetime", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let device: string;

  const protection = async (): Promise<unknown> => (await lab.cephStatus("n1")).backups;
  const startRestore = (selection: { sources: string[]; as?: string }) =>
    lab.api("n1", "POST", "/1.0/backup/targets/usb/restore", selection);
  const crashed = () => lab.waitFor("the crash", async () => lab.crashedAt("n1"), minutes(2));
  const restoredAfterRestart = async (): Promise<unknown> => {
    await lab.start("n1");
    const job = await host.ended("backup.restore");
    expect(job.error).toBeNull();
    return (job.result as unknown as RestoreResult).restored.map(({ to }) => to);
  };

  /** Lets the process with this argument finish its work, and kills the daemon before it learns of that. */
  async function killAfter(argument: string): Promise<void> {
    const find = (isIt: (word: string) => boolean) => lab.processes("n1").find(({ args }) => args.some(isIt));
    const daemon = find((word) => /microcephd(?:\.cjs)?$/.test(word));
    if (daemon === undefined) throw new Error("the daemon is not running");
    const isRunning = (): boolean => lab.processes("n1").some(({ args }) => args.includes(argument));
    await lab.waitFor(`${argument} to start`, async () => isRunning(), { ...minutes(2), everyMs: 5 });
    process.kill(daemon.pid, "SIGSTOP");
    await lab.waitFor(`${argument} to end`, async () => !isRunning(), minutes(1));
    await lab.kill("n1", "daemon");
  }

  beforeAll(async () => {
    lab = await Lab.up("bklife", { nodes: 1, steps: true });
    host = new BackupHost(lab, "n1");
    device = await host.attachDisk("80M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph share create photos; microceph enable rgw
      microceph pool create vms --pg-num 4; head -c 1M /dev/urandom | rbd import --no-progress - vms/disk`);
    await host.inFiles("photos", "echo original >letter; sync letter");
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    await host.sh(`
      microceph s3 bucket create docs --owner app; ${keys.map(signedCurl).join()} -T /etc/passwd ${endpoints[0]}/docs/a
      microceph backup target add usb ${repository}; microceph backup target set --verify-every off --exclude 'fs:*'
      microceph backup run`);
  });
  afterAll(() => lab?.down());

  it("reports a disk that is no longer mounted before a backup is missed", async () => {
    const status = () => lab.exec("n1", ["microceph", "status"]);
    const healthy = await status();
    expect(healthy.stdout).toContain("\nBacked up: 1 of 1 share (oldest: ");
    expect(healthy.stdout + healthy.stderr).not.toContain("photos");
    const isStopped = async (): Promise<boolean> => (await status()).stdout.includes("BACKUP_STOPPED");
    await host.sh("umount /mnt/usb");
    await lab.waitFor("the warning", isStopped, { ...minutes(1), everyMs: 2000 });
    expect((await status()).stderr).toMatch(/backups to usb have stopped.*mounted\s+disk/s);
    await host.sh(`mount ${device} /mnt/usb`);
    await lab.waitFor("the warning to end", async () => !(await isStopped()), {
      ...minutes(1),
      everyMs: 2000,
    });
  });

  it("knows the backups and the plan of a target that was removed and added again", async () => {
    const before = await protection();
    await host.sh(`
      microceph backup target set --every off --keep 7d,9y
      microceph backup target remove usb; microceph backup target add usb ${repository}`);
    const [newest] = await host.json<BackupRow[]>("backup list");
    expect(await host.target("usb")).toMatchObject({
      plan: { keep: "7d,9y", exclude: ["fs:*"] },
      last_success_at: newest?.at,
      last_backup: { error: null },
    });
    expect(await protection()).toEqual(before);
  });

  it("refuses another repository in the place of its own", async () => {
    await host.sh(`mv ${repository} ${repository}.own; restic -r ${repository} init`);
    expect(await host.refusal("microceph backup run")).toMatch(/another\s+repository/);
    await host.sh(`rm -r ${repository}; mv ${repository}.own ${repository}; microceph backup run`);
  });

  it("keeps the years of a repository that restic has copied", async () => {
    await host.sh(`
      export RESTIC_FROM_PASSWORD="$RESTIC_PASSWORD"
      restic -r ${repository}.copy init; restic -r ${repository}.copy copy --from-repo ${repository}
      microceph backup target add copy ${repository}.copy`);
    const copy = await host.target("copy");
    await host.sh(`microceph backup target remove copy; rm -r ${repository}.copy`);
    expect(copy?.plan.keep).toBe("7d,4w,12mo,9y");
  });

  it("counts a restored share as backed up, but not a new share with the same name", async () => {
    const before = await protection();
    await host.sh(
      "microceph share remove photos --delete-files --yes-i-really-mean-it; microceph share create photos",
    );
    expect(await protection()).toEqual([{ share: "photos", protected_at: null }]);
    const [newest] = await host.json<BackupRow[]>("backup list");
    expect((await host.json<RestoreResult>("backup restore photos")).at).toBe(newest?.at);
    expect(await protection()).toEqual(before);
  });

  it("restores one copy of a share after kill -9 at the last moment", async () => {
    await lab.crashAtStep("n1", /backup.files:place: ended/);
    await startRestore({ sources: ["share:photos"] });
    await crashed();
    expect(await restoredAfterRestart()).toEqual([expect.stringMatching(/^share:photos\/restored-\d+-\d+$/)]);
    expect(await host.inFiles("photos", "ls -A")).toMatch(/^letter\nrestored-\d+-\d+\n$/);
  });

  it("creates the share with the chosen name after kill -9 at the last moment", async () => {
    await lab.crashAtStep("n1", /backup.files:place: ended/);
    await startRestore({ sources: ["share:photos"], as: "copy" });
    await crashed();
    expect(await restoredAfterRestart()).toEqual(["share:copy"]);
    expect(await host.inFiles("copy", "ls -A; cat letter")).toBe("letter\noriginal\n");
    await host.sh("microceph share show copy");
  });

  it("restores one copy of an image and of a bucket after kill -9 at the last moment", async () => {
    await host.sh("rbd rm --no-progress vms/disk");
    await startRestore({ sources: ["image:vms/disk"] });
    await killAfter("rename");
    expect(await restoredAfterRestart()).toEqual(["image:vms/disk"]);
    expect(await host.sh("rbd ls vms")).toBe("disk\n");

    await lab.crashAtStep("n1", /config-key rm .*restoring.*: sent/);
    await startRestore({ sources: ["bucket:docs"], as: "copy" });
    await crashed();
    expect(await restoredAfterRestart()).toEqual(["bucket:copy"]);
  });

  it("restores a snapshot whose ID restic has changed, after verifying that it is complete", async () => {
    await host.sh(`restic -r ${repository} tag --tag image:vms/disk --add changed`);
    expect(await host.json<RestoreResult>("backup restore image:vms/disk --as changed")).toMatchObject({
      restored: [{ to: "image:vms/changed" }],
      skipped: [],
    });
  });

  it("remembers a failed check when the target is removed and added again", async () => {
    expect(await host.refusal("microceph backup verify")).toContain("BACKUP_DAMAGED");
    await host.sh(`microceph backup target remove usb; microceph backup target add usb ${repository}`);
    expect(await protection()).toContainEqual({ share: "photos", protected_at: null });
    await host.sh("microceph backup run; microceph backup verify");
    expect(await protection()).toContainEqual({ share: "photos", protected_at: expect.any(String) });
  });

  it("replaces the passphrase after kill -9 at both changes of a key, and keeps both passphrases out of its files", async () => {
    const renewed = "another passphrase";
    await lab.api("n1", "POST", "/1.0/backup/targets/usb/passphrase", { passphrase: renewed });
    for (const resticKeyCommand of ["add", "remove"]) {
      await killAfter(resticKeyCommand);
      await lab.start("n1");
    }
    expect(await host.ended("backup.passphrase")).toMatchObject({ result: { other_keys: [] } });
    expect(await host.refusal(`restic -r ${repository} cat config`)).toContain("wrong password");
    await host.sh(`RESTIC_PASSWORD='${renewed}' restic -r ${repository} cat config; microceph backup verify`);
    const search = `grep -rlF -e '${renewed}' -e "$RESTIC_PASSWORD" --exclude-dir=data /var/lib/microceph || true`;
    expect(await host.sh(search)).toBe("");
    expect(await host.sh("ceph config-key ls")).not.toContain("passphrase-");
  });
});
