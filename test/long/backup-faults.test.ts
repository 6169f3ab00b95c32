import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { BackupRow } from "#features/protection/backup/contract.ts";
import { BackupHost, passphrase, signedCurl } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const repository = "/mnt/usb/backup";

rootSuite("faults of a backup to a disk", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let device: string;

  const incidents = async (): Promise<string[]> =>
    ((await lab.cephStatus("n1")).incidents ?? [])
      .map(({ code }) => code)
      .filter((code) => code.startsWith("BACKUP"));
  const backups = (): Promise<BackupRow[]> => host.json("backup list usb");
  const addFile = (size: string) => host.inFiles("photos", `head -c ${size} /dev/urandom >new; sync new`);
  const startBackup = () => lab.api("n1", "POST", "/1.0/backup/targets/usb/run", {});

  beforeAll(async () => {
    lab = await Lab.up("bkfault", { nodes: 1, steps: true });
    host = new BackupHost(lab, "n1");
    device = await host.attachDisk("80M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph share create photos
      microceph backup target add usb ${repository}; microceph backup target set --every off --verify-every off --exclude 'fs:*'`);
    await addFile("2M");
    await host.sh("microceph backup run");
  });
  afterAll(() => lab?.down());

  it("writes nothing while the disk is not mounted, and reports an incident", async () => {
    await host.sh("umount /mnt/usb");
    expect(await host.refusal("microceph backup run")).toContain("not on a mounted disk");
    expect(await host.refusal("microceph backup target add other /var/lib/microceph/x")).toContain(
      "system disk",
    );
    expect(await host.sh("ls -A /mnt/usb")).toBe("");
    expect(await incidents()).toEqual(["BACKUP_FAILED"]);
    await host.sh(`mount ${device} /mnt/usb`);
  });

  it("refuses a wrong passphrase, and keeps the right one out of its files and logs", async () => {
    const add = `MICROCEPH_PASSPHRASE=mistaken microceph backup target add usb ${repository}`;
    expect(await host.refusal(add)).toContain("passphrase does not open");
    const search = 'grep -rlF -e "$RESTIC_PASSWORD" --exclude-dir=data /var/lib/microceph || true';
    expect(await host.sh(search)).toBe("");
    expect(lab.logs(10_000)).not.toContain(passphrase.slice(-6));
  });

  it("warns about a passphrase that an earlier version misread, until it is set again", async () => {
    const isWarned = async (): Promise<boolean> => (await incidents()).includes("BACKUP_PASSPHRASE_MISREAD");
    await host.sh(`
      printf 'K\\357\\277\\275ln am Rhein' >/mnt/misread; printf 'K\\303\\266ln am Rhein' >/mnt/paper
      restic -r ${repository}.old -p /mnt/misread init
      microceph backup target add old ${repository}.old --passphrase-file /mnt/paper`);
    await lab.waitFor("the warning", isWarned, { ...minutes(1), everyMs: 2000 });
    await host.sh(`
      microceph backup target set-passphrase old --passphrase-file /mnt/paper
      restic -r ${repository}.old -p /mnt/paper cat config`);
    await lab.waitFor("the warning to end", async () => !(await isWarned()), {
      ...minutes(1),
      everyMs: 2000,
    });
    expect(await host.sh("microceph memory")).toMatch(/n1 +2 x backup/);
    await host.sh(`microceph backup target remove old --passphrase-file /mnt/paper; rm -r ${repository}.old`);
  });

  it("reports a full disk, keeps the earlier backups, and recovers once there is space", async () => {
    const before = await backups();
    await host.sh("fallocate -l 55M /mnt/usb/filler");
    await addFile("20M");
    expect(await host.refusal("microceph backup run")).toContain(`${repository} is full`);
    expect(await backups()).toEqual(before);
    await addFile("1M");
    await host.sh("microceph backup verify --all; rm /mnt/usb/filler; microceph backup run");
    expect(await incidents()).toEqual([]);
  });

  it("limits the bandwidth, shows progress, and can be cancelled", async () => {
    await addFile("6M");
    await host.sh("microceph backup target set --limit 100K");
    await startBackup();
    await host.untilUploading(repository);
    const job = (await host.jobs()).at(-1);
    expect(job).toMatchObject({ state: "running", step: expect.stringMatching(/^backing up share:photos/) });
    expect(
      lab
        .processes("n1")
        .flatMap(({ args }) => args)
        .join(" "),
    ).not.toContain(passphrase);
    await host.sh(`microceph jobs cancel ${job?.id} || true`);
    expect((await host.ended("backup.run")).error?.code).toBe("CANCELLED");
    expect(await host.target("usb")).toMatchObject({ running: null, last_backup: { error: null } });
    expect(await host.sh("microceph snapshot list photos")).not.toContain("backup-");
  });

  it("continues after the daemon and restic were killed during an upload", async () => {
    await startBackup();
    await host.untilUploading(repository);
    await host.sh("microceph backup target set --limit none");
    for (const { pid, args } of lab.processes("n1")) if (args[0] === "restic") process.kill(pid, "SIGSTOP");
    await lab.kill("n1", "daemon");
    for (const { pid, args } of lab.processes("n1")) if (args[0] === "restic") process.kill(pid, "SIGKILL");
    await lab.start("n1");
    expect(await host.ended("backup.run")).toMatchObject({ state: "success" });
    expect(await host.sh("microceph snapshot list photos")).not.toContain("backup-");
  });

  it("refuses a copy that would exceed the quota, and completes a restore after kill -9", async () => {
    await host.sh("microceph share set photos --quota 8M");
    expect(await host.refusal("microceph backup restore photos")).toContain("would exceed the quota");
    expect(await host.inFiles("photos", "ls -A")).toBe("new\n");
    await host.sh("microceph share set photos --quota none");
    await lab.api("n1", "POST", "/1.0/backup/targets/usb/restore", { sources: ["share:photos"], as: "copy" });
    const isRestoring = async () =>
      lab.processes("n1").some(({ args }) => args[0] === "restic" && args.includes("restore"));
    await lab.waitFor("restic to restore", isRestoring, { ...minutes(1), everyMs: 50 });
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    expect(await host.ended("backup.restore")).toMatchObject({ state: "success" });
    expect(await host.describeFiles("copy")).toBe(await host.describeFiles("photos"));
    await host.sh("microceph share remove copy");
  });

  it("reports the partial copy of an abandoned restore, until the advised command has deleted it", async () => {
    const unfinished = async () =>
      (await lab.cephStatus("n1")).incidents?.find(({ code }) => code === "BACKUP_RESTORE_UNFINISHED");
    const wait = { ...minutes(2), everyMs: 3000 };
    await host.sh(`cd ${repository}; find data -type f -size +1024k -exec mv {} {}.away ';'`);
    await host.refusal("microceph backup restore photos");
    await host.sh(`for pack in ${repository}/data/*/*.away; do mv $pack \${pack%.away}; done`);
    await lab.waitFor("the incident", unfinished, wait);
    const advice = /d=\$\(mktemp.*?umount "\$d"/.exec(await host.sh("microceph doctor || true"))?.[0];
    expect(await host.inFiles("photos", "ls -A")).toContain(".microceph-restore-");
    await host.sh(`{ ${advice}; } </dev/null >/dev/null 2>&1`);
    expect(await host.inFiles("photos", "ls -A")).toBe("new\n");
    // The leader checks every ten minutes, and at its start.
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await lab.waitFor("the incident to end", async () => !(await unfinished()), wait);
  });

  it("leaves a repository that verifies after kill -9 at any step", async () => {
    await host.useCheapKey(repository);
    // A backup has more than 100 steps, and a trial takes ten seconds. CRASH_SEED chooses other steps, CRASH_ALL=1 all.
    const stride = process.env.CRASH_ALL === "1" ? 1 : 7;
    let crashes = 0;
    for (let step = 1 + (Number(process.env.CRASH_SEED ?? 0) % stride); ; step += stride) {
      await addFile("100K");
      const before = (await backups()).length;
      await lab.crashAtStep("n1", step);
      await startBackup().catch(() => undefined);
      await lab.waitFor(
        "the crash, or the end of the backup",
        async () => lab.crashedAt("n1") !== undefined || (await host.jobs()).at(-1)?.state !== "running",
        minutes(3),
      );
      const crash = lab.crashedAt("n1");
      if (crash === undefined) break;
      crashes += 1;
      await host.sh(`restic -r ${repository} --no-lock check --read-data`);
      await lab.start("n1");
      await host.sh("microceph backup run");
      expect((await backups()).length, crash.name).toBeGreaterThan(before);
    }
    await lab.crashAtStep("n1", /never/);
    expect(crashes).toBeGreaterThan(1);
    expect(await host.sh("microceph backup verify --all; microceph snapshot list photos")).not.toContain(
      "backup-",
    );
  }, 3_600_000);

  it("backs up while the first S3 gateway is being deployed", async () => {
    await host.sh("microceph enable rgw --wait=false");
    await startBackup();
    expect(await host.ended("backup.run")).toMatchObject({ state: "success" });
    await host.sh(`
      microceph disable rgw; microceph enable rgw --wait=false; microceph backup run; microceph enable rgw`);
  });

  it("continues an interrupted restore of a bucket, and keeps what a client has written meanwhile", async () => {
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    const curl = keys.map(signedCurl).join();
    await host.sh(
      `microceph s3 bucket create docs --owner app; ${curl} -T /etc/passwd ${endpoints[0]}/docs/a`,
    );
    await host.sh("microceph backup run");
    await lab.api("n1", "POST", "/1.0/backup/targets/usb/restore", { sources: ["bucket:docs"], as: "copy" });
    const importer = async () =>
      lab.processes("n1").find(({ args }) => args.includes("backup.bucket_parts:restore_bucket"));
    const { pid } = await lab.waitFor("the import", importer, { ...minutes(2), everyMs: 20 });
    process.kill(pid, "SIGKILL");
    expect(await host.ended("backup.restore")).toMatchObject({ state: "failure" });
    await host.sh(
      `echo newer | ${curl} -H 'content-type: text/plain' -X PUT --data-binary @- ${endpoints[0]}/copy/a`,
    );
    await host.sh("microceph backup restore bucket:docs --as copy");
    expect(await host.sh(`${curl} ${endpoints[0]}/copy/a; ceph config-key ls`)).toMatch(
      /^newer(?!.*restoring)/s,
    );
  });

  it("keeps the settings of an empty bucket of the user's when a failed restore into it is repeated", async () => {
    await host.sh("microceph enable rgw");
    const { keys, endpoints } = await host.json<S3User>("s3 user add own");
    await host.sh(`
      microceph s3 bucket create saved --owner own; microceph s3 bucket create mine --owner own
      microceph s3 bucket set mine --quota 1G; head -c 2M /dev/urandom >/mnt/object
      ${keys.map(signedCurl).join()} -T /mnt/object ${endpoints[0]}/saved/a; microceph backup run
      cd ${repository}; find data -type f -size +1024k -exec mv {} {}.away ';'`);
    const restore = "microceph backup restore bucket:saved --as mine";
    await host.refusal(restore);
    await host.sh(`for pack in ${repository}/data/*/*.away; do mv $pack \${pack%.away}; done; ${restore}`);
    expect(await host.json("s3 bucket show mine")).toMatchObject({ quota_bytes: expect.any(Number) });
    expect(await host.sh("ceph config-key ls")).not.toContain("restoring");
  });

  it("backs up to S3 on a schedule, and refuses a wrong key and the cluster's own gateway", async () => {
    await host.sh("microceph enable rgw");
    const { keys, endpoints } = await host.json<S3User>("s3 user add nas");
    await host.sh("microceph s3 bucket create nas --owner nas");
    const add = (secret: string | undefined, url: string | undefined): string =>
      `echo '${secret}' | microceph backup target add cloud s3:${url}/nas/repository --access-key ${keys[0]?.access_key}`;
    expect(await host.refusal(add(keys[0]?.secret_key, endpoints[0]))).toContain("own S3 gateway");
    expect(await host.refusal(add(keys[0]?.secret_key, "http://127.0.0.2"))).toContain("own S3 gateway");
    // Behind other ports, the gateway stands in for another S3 service.
    await host.sh(`
      printf 'defaults\\n timeout connect 5s\\n timeout client 1m\\n timeout server 1m\\n' >/mnt/nas.cfg
      printf 'listen p%s\\n bind 127.0.0.2:%s\\n server gateway 127.0.0.2:%s\\n' 1 9080 80 2 9443 443 >>/mnt/nas.cfg
      haproxy -D -f /mnt/nas.cfg </dev/null >/dev/null 2>&1`);
    const [plain, secure] = ["http://127.0.0.2:9080", "https://127.0.0.2:9443"];
    expect(await host.refusal(add("mistaken", plain))).toMatch(/BACKUP_TARGET_UNREACHABLE.*key/s);
    await host.sh(`
      openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=nas -addext subjectAltName=IP:127.0.0.2 \\
        -keyout /mnt/nas.key -out /mnt/nas.crt
      microceph enable rgw --port 80 --ssl-certificate /mnt/nas.crt --ssl-private-key /mnt/nas.key`);
    expect(await host.refusal(add(keys[0]?.secret_key, secure))).toContain("update-ca-certificates");
    await host.sh(`
      mount -t tmpfs certificates /etc/ssl/certs; mount -t tmpfs local /usr/local/share/ca-certificates
      cp /mnt/nas.crt /usr/local/share/ca-certificates; update-ca-certificates`);
    await host.sh(add(keys[0]?.secret_key, secure));
    await host.sh("microceph backup target set cloud --every 1m --exclude 'bucket:*' --exclude 'fs:*'");
    await lab.waitFor(
      "a scheduled backup and its check",
      async (note) => {
        const target = await host.target("cloud");
        note(target);
        return target?.last_verify?.error === null;
      },
      { ...minutes(3), everyMs: 2000 },
    );
    await host.sh(`
      microceph backup target set cloud --every off; microceph backup restore photos --from cloud --as fetched`);
    expect(await host.describeFiles("fetched")).toBe(await host.describeFiles("photos"));
    await host.sh("microceph share remove fetched; microceph backup target remove cloud");
  });

  it("finds damage in a scheduled check, and no longer calls the share protected", async () => {
    expect((await lab.cephStatus("n1")).backups).toEqual([
      { share: "photos", protected_at: expect.any(String) },
    ]);
    await host.sh(`
      for pack in ${repository}/data/*/*; do printf XXXX | dd of="$pack" bs=1 seek=20 conv=notrunc status=none; done
      rm -rf /var/lib/microceph/backup/cache; microceph backup target set --verify-every 1m`);
    await lab.waitFor(
      "an incident",
      async () => (await incidents()).includes("BACKUP_CHECK_FAILED"),
      minutes(3),
    );
    expect((await lab.cephStatus("n1")).backups).toEqual([{ share: "photos", protected_at: null }]);
  });
});
