// The only monitor's host is rolled back across a revocation, and then its etcd is rolled back across a key rotation.
import { randomBytes } from "node:crypto";
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { keyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import { makeLuksKey } from "#ceph/disks/luks.ts";
import {
  conditionCleared,
  conditionText,
  restoreHost,
  snapshotHost,
} from "#test/lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the keys after a rollback", () => {
  const hosts = ["n1", "n2"];
  let lab: Lab;
  let cluster: LabCluster;
  let formerAdminKey: string;
  const recover = ["cluster", "recover", "--rolled-back", "--yes-i-really-mean-it"];
  const etcd = (): string => join(lab.hosts.node("n1").files.state, "etcd");
  const etcdCopy = (): string => join(lab.hosts.node("n1").files.dir, "etcd-copy");

  const adminKey = (): Promise<string> => cluster.ceph("n1", "auth", "get-key", "client.admin");

  async function usersOfN3(): Promise<string[]> {
    const users = await cluster.cephJson<{ auth_dump: { entity: string }[] }>("n1", "auth", "ls");
    return users.auth_dump.map(({ entity }) => entity).filter((entity) => entity.endsWith("n3"));
  }

  beforeAll(async () => {
    lab = await Lab.up("keys-back", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(hosts);
    await cluster.run("n1", "mesh", "setting", "set", "voters", "n1");
    await Promise.all([
      lab.add("n3"),
      ...hosts.map(async (host) => {
        await cluster.run(host, "waitready", "--timeout", "120");
        await cluster.run(host, "disk", "add", "loop,1G,1");
      }),
    ]);
    await cluster.formed([...hosts, "n3"]);
    await cluster.run("n3", "waitready", "--timeout", "120");
    await cluster.ceph("n1", "auth", "get-or-create", "client.kernel-rbd-n3", "mon", "profile rbd");
    await cluster.settled("n1");
    formerAdminKey = await adminKey();

    for (const program of ["ceph-osd", "ceph-mon", undefined]) await lab.pause("n1", program);
    const image = await snapshotHost(lab, "n1").finally(() => lab.resume("n1"));
    await cluster.formed([...hosts, "n3"]);
    await cluster.run("n1", "cluster", "remove", "n3", "--revoke");
    await lab.kill("n3", "all");
    expect(await usersOfN3()).toEqual([]);
    expect(await adminKey()).not.toBe(formerAdminKey);
    const changes = "osd set noscrub\nosd unset noscrub\n".repeat(3);
    await lab.run("n1", ["ceph"], { ...minutes(2), input: changes });
    await conditionCleared(lab, "n2", "REVOCATION_INCOMPLETE");

    await lab.kill("n1", "all");
    await restoreHost(lab, "n1", image, "n1");
    await lab.start("n1");
    await conditionText(lab, "n1", "MONITOR_ROLLED_BACK");
    await cluster.run("n1", ...recover);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("deletes the revoked member's own keys again, and warns about the other keys", async () => {
    expect(await usersOfN3()).toEqual([]);
    expect(await adminKey()).toBe(formerAdminKey);
    for (const host of hosts) {
      expect(await conditionText(lab, host, "REVOCATION_INCOMPLETE"), host).toContain("n3");
    }
  });

  it("has the signing key that the revocation created", async () => {
    const list =
      "ETCDCTL_API=3 etcdctl --endpoints unix://client:1 get --prefix --keys-only /microceph/secret/";
    const secrets = (): Promise<string> =>
      lab.run("n1", ["sh", "-c", `cd /var/lib/microceph/etcd && ${list}`]);
    await expect.poll(secrets, { timeout: 60_000, interval: 1_000 }).toContain("cluster-key-after-");
  });

  it("ends the warning with a key rotation", async () => {
    await lab.pause("n1", "etcd");
    cpSync(etcd(), etcdCopy(), { recursive: true, filter: (path) => !statSync(path).isSocket() });
    await lab.resume("n1", "etcd");
    await cluster.run("n1", "cluster", "rotate-keys", "--force");
    expect(await adminKey()).not.toBe(formerAdminKey);
    for (const host of hosts) await conditionCleared(lab, host, "REVOCATION_INCOMPLETE");
  });

  // A lab cannot map encrypted devices, so the OSD of n2 only claims to use this file. Its LUKS header is real.
  const device = "/var/lib/microceph/encrypted-device";
  let osd: string;

  async function encryptWith(key: string): Promise<void> {
    const format =
      "cryptsetup luksFormat --batch-mode --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --key-file -";
    await lab.run("n2", ["sh", "-c", `truncate -s 32M ${device} && ${format} ${device}`], { input: key });
  }

  it("gives the monitor a disk's newer key back, without any command", async () => {
    const osds = join(lab.hosts.node("n2").files.state, "data", "osd");
    const [directory = ""] = readdirSync(osds);
    osd = directory.replace("ceph-", "osd.");
    const name = keyPath(readFileSync(join(osds, directory, "fsid"), "utf8").trim());
    const storedKey = async (): Promise<string> =>
      (await cluster.ceph("n1", "config-key", "get", name)).trim();
    const firstKey = makeLuksKey(randomBytes);
    await encryptWith(firstKey);
    await cluster.ceph("n1", "config-key", "set", name, firstKey);
    const wal = { path: device, partition: null, backingFile: null, encrypted: true };
    writeFileSync(
      join(osds, directory, "parts.json"),
      JSON.stringify({ v: 1, backingFile: null, wal, db: null }),
    );
    await cluster.run("n2", "disk", "rotate-key", osd);
    const rotatedKey = await storedKey();
    expect(rotatedKey).not.toBe(firstKey);

    // This is all that a rollback across `disk rotate-key` changes. The same restart rolls etcd back for the next test.
    await cluster.ceph("n1", "config-key", "set", name, firstKey);
    await lab.kill("n1", "all");
    rmSync(etcd(), { recursive: true });
    cpSync(etcdCopy(), etcd(), { recursive: true });
    await lab.start("n1");
    await lab.waitFor("the newer key", async () => (await storedKey()) === rotatedKey, {
      ...minutes(1),
      everyMs: 2_000,
    });
  });

  it("does not report success if no host has a disk's key", async () => {
    await conditionText(lab, "n1", "VOTER_ROLLED_BACK");
    await encryptWith(makeLuksKey(randomBytes));
    const { stderr } = await cluster.cli("n1", ...recover);
    expect(stderr).toContain("[DISK_KEY_LOST]");
    expect(stderr).toContain(`Replace ${osd} before n2 restarts`);
    for (const host of hosts) await conditionText(lab, host, "DISK_KEY_LOST");
    await conditionCleared(lab, "n1", "VOTER_ROLLED_BACK");
  });

  it("gives members the admin key that works, after only etcd was rolled back across a rotation", async () => {
    // The revocation has ended automatic admission.
    await cluster.run("n1", "mesh", "admission", "auto");
    await lab.add("n4");
    const keyring = await lab.waitFor(
      "n4 to get the admin key",
      () => lab.run("n4", ["sh", "-c", "cat /var/lib/microceph/conf/*.keyring"]),
      { ...minutes(1), everyMs: 1000 },
    );
    expect(keyring).toContain((await adminKey()).trim());
  });
});
