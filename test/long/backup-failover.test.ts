import { afterAll, beforeAll, expect, it } from "vitest";
import type { BackupRow } from "#features/protection/backup/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const members = ["n1", "n2", "n3"];

rootSuite("backups to an SFTP server", "mounts", () => {
  let lab: Lab;
  let server: BackupHost;
  let address: string;
  const on = (node: string): BackupHost => new BackupHost(lab, node);
  const isRunningRestic = (node: string): boolean =>
    lab.processes(node).some(({ args }) => args[0] === "restic");

  const startSshd = (): Promise<string> =>
    server.sh(`
      mkdir -p /run/sshd; [ ! -e /run/sshd.pid ] || kill "$(cat /run/sshd.pid)" || true
      rm -f /mnt/host-key*; ssh-keygen -q -t ed25519 -N '' -f /mnt/host-key
      /usr/sbin/sshd -f /dev/null -h /mnt/host-key -p 2222 -o AuthorizedKeysFile=/mnt/key.pub -o StrictModes=no \\
        -o PerSourcePenalties=no -o 'Subsystem=sftp internal-sftp'`);

  beforeAll(async () => {
    lab = await Lab.up("bkserve", { nodes: 3 });
    await lab.add("n4", { bare: true });
    server = on("n4");
    address = (await lab.node("n4")).ip;
    await new LabCluster(lab).formedWithDisks(members);
    await server.sh("mount -t tmpfs mnt /mnt; ssh-keygen -q -t ed25519 -N '' -f /mnt/key");
    await startSshd();
    await on("n1").sh(`
      microceph pool create vms --pg-num 4; head -c 8M /dev/urandom | rbd import --no-progress - vms/disk
      echo '${await server.sh("cat /mnt/key")}' >/run/key`);
  });
  afterAll(() => lab?.down());

  it("lets another member finish the backup of a member that is cut off, but never both at once", async () => {
    await on("n1").sh(`
      microceph backup target add nas sftp://root@${address}:2222//mnt/nas --ssh-key-file /run/key
      microceph backup target set nas --limit 30K --every off --verify-every off`);
    await lab.api("n1", "POST", "/1.0/backup/targets/nas/run", {});
    await server.untilUploading("/mnt/nas");
    // n1 still reaches the server.
    await lab.partition(["n1", "n4"], ["n2", "n3"]);
    await on("n2").sh("microceph backup target set nas --limit none");
    await lab.waitFor("another runner", async () => (await on("n2").target("nas"))?.node !== "n1", {
      ...minutes(2),
      everyMs: 1000,
    });
    expect(isRunningRestic("n1")).toBe(false);
    await lab.partition(["n1"]);
    await lab.waitFor(
      "the backup to finish",
      async (note) => {
        const target = await on("n2").target("nas");
        note(target);
        return target?.last_success_at != null;
      },
      { ...minutes(3), everyMs: 2000 },
    );
    await lab.heal();
    expect(await on("n2").sh("microceph backup verify nas --all; rbd snap ls vms/disk")).not.toContain(
      "backup-",
    );
    // If n1 has stored a source before it was cut off, its backup stays in the list as an incomplete one.
    const backups = await on("n3").json<BackupRow[]>("backup list nas");
    expect(backups.map(({ complete }) => complete)).toBeOneOf([[true], [true, false]]);
  });

  it("restores an image on any member", async () => {
    await on("n3").sh("microceph backup restore image:vms/disk --as copy");
    const checksum = (image: string) => on("n3").sh(`rbd export --no-progress vms/${image} - | sha256sum`);
    expect(await checksum("copy")).toBe(await checksum("disk"));
  });

  it("replaces the passphrase on the request of a member that does not run the backups", async () => {
    const runner = (await on("n1").target("nas"))?.node;
    const other = on(members.find((name) => name !== runner) ?? "");
    expect(await other.sh("echo 'another passphrase' | microceph backup target set-passphrase")).toContain(
      "No other passphrase",
    );
    expect(await server.refusal("restic -r /mnt/nas cat config")).toContain("wrong password");
    await server.sh("RESTIC_PASSWORD='another passphrase' restic -r /mnt/nas cat config");
    expect(
      await other.sh("grep -rlF 'another passphrase' --exclude-dir=data /var/lib/microceph || true"),
    ).toBe("");
  });

  it("refuses a server whose key has changed, and reports a server that is down", async () => {
    await startSshd();
    expect(await on("n2").refusal("microceph backup run nas")).toMatch(
      /host key|identification has changed/i,
    );
    await server.sh('kill "$(cat /run/sshd.pid)"');
    expect(await on("n2").refusal("microceph backup run nas")).toMatch(
      /refuses connections.*BACKUP_TARGET_UNREACHABLE/s,
    );
  });

  it("reports that backups have stopped if the server is down, or the member with the disk is", async () => {
    const untilReported = (pattern: RegExp) =>
      lab.waitFor(
        `an incident like ${pattern}`,
        async (note) => {
          const titles = ((await lab.cephStatus("n1")).incidents ?? []).map(({ title }) => title);
          note(titles);
          return titles.some((title) => pattern.test(title));
        },
        { ...minutes(2), everyMs: 2000 },
      );
    await startSshd();
    await on("n1").sh(`
      microceph backup target remove nas
      microceph backup target add far sftp://root@${address}:2222//mnt/far --ssh-key-file /run/key`);
    await server.sh('kill "$(cat /run/sshd.pid)"');
    // A runner probes its servers when it starts, and then only once an hour.
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await untilReported(/backups to far have stopped.*refuses connections/);
    await on("n3").attachDisk("50M");
    await on("n3").sh("microceph backup target remove far; microceph backup target add usb /mnt/usb/backup");
    await lab.waitFor("n1 to know the target", () => on("n1").target("usb"), minutes(1));
    await lab.cut("n3");
    await untilReported(/backups to usb have stopped.*n3, which is offline/);
  });
});
