// One host loses its monitor's store several times. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice } from "#test/lab/support/owner/follow-advice.ts";
import { enterPassword, identities, loseMonitors, rebuild } from "#test/lab/support/owner/monitor-rebuild.ts";
import { OwnerCluster } from "#test/lab/support/owner/owner-cluster.ts";
import { addUser } from "#test/lab/support/smb-client.ts";

labSuite("a host whose monitor is rebuilt several times", () => {
  let owner: OwnerCluster;
  const sh = (script: string): Promise<string> => owner.backupHost.sh(script);

  beforeAll(async () => {
    owner = await OwnerCluster.up("rebuilds", {
      disks: { n1: [768, 768, 768] },
      fill: 0.1,
      backupDisk: "600M",
    });
    await addUser(owner.lab, "n1", "bob");
    await sh("microceph connect libvirt laptop; microceph enable rgw --https");
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stdout.write(owner.lab.logs(40));
  });
  afterAll(() => owner?.down());

  // Advice: LOST_IN_REBUILD
  it("reports everything that is lost without a backup, with advice that replaces it", async () => {
    const before = await identities(owner);
    await loseMonitors(owner);
    expect(await sh("microceph cluster recover --monitors-from-osds --dry-run")).toMatch(
      /NOT recovered, unless you add --backup FILE.*passwords of SMB users.*credentials of backup targets/,
    );
    await rebuild(owner, before);
    const acts = [enterPassword(owner, "alice"), enterPassword(owner, "bob")];
    const steps = await followAdvice(owner, { acts, survives: 0, patience: 1.5 });
    expect(steps.map(({ command }) => command)).toEqual(
      expect.arrayContaining([
        "microceph backup target add usb /mnt/usb/backup",
        "microceph connect libvirt laptop",
        "microceph enable rgw --https",
      ]),
    );
    expect(await sh("ceph config get mds mds_early_reply")).toBe("false\n");
  });

  it("gets the backup's records back, except those that were replaced or revoked since", async () => {
    const stored = (): Promise<string> =>
      sh("ceph config-key get microceph/users/alice/nt-hash; ceph auth get-key client.connect-laptop");
    await sh(`for name in stolen leaked reused; do microceph connect libvirt $name; done
      microceph cluster backup /mnt/usb/cluster.backup
      microceph connect remove stolen
      microceph client rekey connect-leaked
      microceph connect remove reused; microceph connect libvirt reused
      echo 'another password' | microceph user set-password bob`);
    const [before, secrets] = [await identities(owner), await stored()];
    await loseMonitors(owner);
    const options = "--backup /mnt/usb/cluster.backup";
    const misspelt = `MICROCEPH_PASSPHRASE='the wrong passphrase' microceph cluster recover --monitors-from-osds ${options} --yes-i-really-mean-it`;
    expect(await owner.backupHost.refusal(misspelt)).toContain("[BACKUP_REFUSED]");
    expect(await rebuild(owner, before, options)).toContain("client.connect-laptop");
    expect(await stored()).toBe(secrets);
    expect(await sh("ceph auth ls")).not.toMatch(/stolen|leaked|reused/);
    const steps = await followAdvice(owner, {
      acts: [enterPassword(owner, "bob")],
      survives: 0,
      patience: 1.5,
    });
    expect(steps.filter(({ code }) => code === "LOST_IN_REBUILD")).toHaveLength(3);
    expect(await sh("ceph auth ls")).toMatch(/connect-leaked.*connect-reused/s);
    await sh("microceph backup run");
  });

  it("accepts the backup after a rebuild without it, but takes no outdated passphrase", async () => {
    const hash = (): Promise<string> => sh("ceph config-key get microceph/users/alice/nt-hash");
    await sh(
      `microceph cluster backup /mnt/usb/later.backup; microceph backup target add usb /mnt/usb/backup`,
    );
    const [before, secret] = [await identities(owner), await hash()];
    await loseMonitors(owner);
    await rebuild(owner, before);
    const command = "microceph cluster recover --monitors-from-osds --backup /mnt/usb/later.backup";
    expect(await owner.backupHost.refusal(command)).toContain("[RECOVERY_REFUSED]");
    expect(await sh(`${command} --yes-i-really-mean-it`)).toContain("client.connect-laptop");
    expect(await hash()).toBe(secret);
    const steps = await followAdvice(owner, { survives: 0, patience: 1.5 });
    expect(steps.filter(({ code }) => code === "LOST_IN_REBUILD")).toMatchObject([
      { command: "microceph backup target add usb /mnt/usb/backup" },
    ]);
  });

  it("has stored every write, as the next metadata server finds when it replays the journal", async () => {
    const { gid } = await identities(owner);
    await owner.cluster.ceph("n1", "mds", "fail", String(gid));
    await identities(owner, gid);
    await owner.compare();
  });
});
