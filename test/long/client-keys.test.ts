// Older keys, and keys that clients are using. Real Ceph 20.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { kernelClients } from "#features/cluster/config/kernel-clients.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const hasClient = !isRootless() && process.arch === "x64";
const trio = ["n1", "n2", "n3"];
/** Holds an image open, as a virtual machine does, until the file /run/holding is removed. */
const holdImage = `
import os, rados, rbd, sys, time
cluster = rados.Rados(conffile=os.environ["CEPH_CONF"], name=sys.argv[1], conf={"key": sys.argv[2]})
cluster.connect()
image = rbd.Image(cluster.open_ioctx("data"), "disk")
open("/run/holding", "w").close()
while os.path.exists("/run/holding"): time.sleep(0.1)
image.close()
cluster.shutdown()
`;

interface Health {
  readonly status: string;
  readonly mutes: readonly { readonly code: string; readonly sticky: boolean; readonly ttl?: string }[];
}

labSuite("client keys", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let booting: Promise<DebianMachine>;
  const poll = <T>(read: () => Promise<T>) =>
    expect.poll(read, { timeout: minutes(2).deadlineMs, interval: 1000 });
  const health = (): Promise<Health> => cluster.cephJson<Health>("n1", "health");
  const keyOf = (entity: string): Promise<string> => cluster.ceph("n1", "auth", "get-key", entity);
  const shown = async (): Promise<string[]> => {
    const report = await lab.cephStatus("n3");
    const codes = report.conditions.map(({ code }) => code).filter((code) => code.startsWith("OLDER_KEYS"));
    return [(await health()).status, report.health?.status ?? "", ...codes];
  };
  const notice = ["HEALTH_OK", "HEALTH_OK", "OLDER_KEYS_CHOSEN"];

  /** Runs `during` while a program on n2 has the image open with this key. */
  async function whileInUse(entity: string, during: () => Promise<void>): Promise<void> {
    const holder = lab.exec("n2", ["python3", "-c", holdImage, entity, await keyOf(entity)], minutes(5));
    await poll(async () => (await lab.exec("n2", ["test", "-e", "/run/holding"])).exitCode).toBe(0);
    try {
      await during();
    } finally {
      await lab.run("n2", ["rm", "/run/holding"]);
      await holder;
    }
  }

  beforeAll(async () => {
    lab = await Lab.up("client-keys", { nodes: 3 });
    cluster = new LabCluster(lab);
    if (hasClient) {
      booting = lab.client();
      // The test that needs the client reports a failed boot.
      booting.catch(() => undefined);
    }
    await cluster.holding(trio, "text");
    await lab.run("n1", ["rbd", "create", "--size", "8M", "data/disk"]);
    await cluster.ceph(
      "n1",
      "auth",
      "get-or-create",
      "client.laptop",
      "mon",
      "profile rbd",
      "osd",
      "profile rbd",
    );
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("shows a chosen older key as a notice", async () => {
    expect(await cluster.run("n2", "client", "rekey", "laptop", "--older")).toContain("key = AQ");
    await poll(async () => (await health()).mutes.map(({ sticky }) => sticky)).toEqual([false, false, false]);
    await poll(shown).toEqual(notice);
  });

  it("warns about an older key that nobody chose, until the operator keeps it", async () => {
    await cluster.ceph("n1", "auth", "get-or-create", "client.stray", "--key-type=aes");
    await poll(shown).toEqual(["HEALTH_WARN", "HEALTH_WARN", "OLDER_KEYS", "OLDER_KEYS_CHOSEN"]);
    await poll(async () => (await health()).mutes).toEqual([]);
    const key = await keyOf("client.stray");
    await cluster.run("n3", "client", "keep-older", "stray");
    await poll(shown).toEqual(notice);
    expect(await keyOf("client.stray")).toBe(key);
  });

  it("keeps chosen keys through an upgrade and a power failure", async () => {
    const key = await keyOf("client.laptop");
    await cluster.run("n1", "cluster", "upgrade", "run", "--replace-client-keys");
    expect(await keyOf("client.laptop")).toBe(key);
    await Promise.all(trio.map((node) => lab.kill(node, "all")));
    await Promise.all(trio.map((node) => lab.start(node)));
    await cluster.healthy("n1", minutes(3));
    await poll(shown).toEqual(notice);
  });

  it("replaces client.admin under a connected client only with consent", async () => {
    const key = await keyOf("client.admin");
    await whileInUse("client.admin", async () => {
      for (const command of ["cluster rotate-keys", "cluster remove n3 --revoke"]) {
        const { stderr } = await cluster.cli("n1", ...command.split(" "));
        expect(stderr, command).toMatch(/client\.admin is in use by a client on n2\..*\[CLIENT_CONNECTED\]/);
      }
      const plan = await cluster.cli(
        "n1",
        "cluster",
        "remove",
        "n3",
        "--revoke",
        "--disconnect-clients",
        "--dry-run",
      );
      expect(plan.stdout).toContain("The removal disconnects these clients.");
      expect(plan.stderr).not.toContain("CLIENT_CONNECTED");
      // The check also works through Ceph alone.
      await lab.kill("n2", "daemon");
      // The command first asks the leader whether a rolling restart is running.
      await cluster.holder("n1", ({ name }) => name !== "n2");
      expect((await cluster.cli("n1", "cluster", "rotate-keys")).stderr).toContain("a client on n2");
      await lab.start("n2");
    });
    expect(await keyOf("client.admin")).toBe(key);
  });

  it("replaces a connected client's key only with consent", async () => {
    await whileInUse("client.laptop", async () => {
      expect((await cluster.cli("n1", "client", "rekey", "laptop")).stderr).toContain("[CLIENT_CONNECTED]");
      expect(await keyOf("client.laptop")).toMatch(/^AQ/);
      expect(await cluster.run("n1", "client", "rekey", "laptop", "--disconnect-clients")).toContain(
        "key = Ag",
      );
    });
  });

  it("turns the older type off with the last key, and leaves an operator's mute in place", async () => {
    const code = "AUTH_INSECURE_KEYS_ALLOWED";
    // Ceph cannot set a mute conditionally, so a member that is still adjusting our mutes would replace the operator's.
    type Detail = { checks: Record<string, { summary: { count: number } }> };
    const olderKeys = async () =>
      (await cluster.cephJson<Detail>("n1", "health")).checks.AUTH_INSECURE_CLIENT_KEY_TYPE?.summary.count;
    await poll(olderKeys).toBe(1);
    await poll(async () => (await health()).mutes.map(({ sticky }) => sticky)).toEqual([false, false, false]);
    await poll(shown).toEqual(notice);
    await cluster.ceph("n1", "health", "mute", code, "--sticky");
    await cluster.run("n1", "client", "rekey", "stray");
    await poll(shown).toEqual(["HEALTH_OK", "HEALTH_OK"]);
    await poll(async () => (await health()).mutes).toMatchObject([{ code, sticky: true }]);
    expect(await cluster.ceph("n1", "mon", "dump")).toMatch(/^auth_allowed_ciphers aes256k$/m);
  });

  // The virtual machine gets a member's files and the package's dispatcher, like a member whose microcephd is stopped.
  it.runIf(hasClient)("lets Linux 6.12 map and mount with a member's kernel keys", async () => {
    await cluster.run("n1", "pool", "create", "images");
    await lab.run("n1", ["rbd", "create", "--size", "16M", "images/a"], minutes(1));
    await cluster.run("n1", "fs", "create", "files");
    for (const use of ["rbd", "cephfs"]) {
      const id = (await cluster.run("n1", "client", "kernel-key", use)).trim();
      // The lab's hosts have this machine's kernel, which may be new enough to get a key of the newer type.
      await cluster.run("n1", "client", "rekey", id, "--older");
      await cluster.run("n1", "client", "kernel-key", use);
    }
    const files = await lab.run("n1", ["sh", "-c", "tar -C /var/lib/microceph -c conf | base64"]);
    const client = await booting;
    await client.ok(`set -e
      mkdir -p /var/lib/microceph/runtime/bin /etc/ceph /mnt/files
      echo '${files}' | base64 -d | tar -C /var/lib/microceph -x
      ln -sf /var/lib/microceph/conf/ceph.conf /etc/ceph/ceph.conf
      echo '${readFileSync(join(checkout, "packaging/deb/ceph-tool"), "base64")}' | base64 -d >/usr/local/bin/rbd
      chmod +x /usr/local/bin/rbd
      ln -s /usr/bin/rbd /var/lib/microceph/runtime/bin/rbd
      mv /usr/sbin/mount.ceph /var/lib/microceph/runtime/bin/
      ln -s /usr/local/bin/rbd /usr/sbin/mount.ceph`);
    const output = await client.ok(
      `set -e
      /usr/local/bin/rbd map images/a
      echo block | dd of=/dev/rbd0 conv=fsync status=none
      mount -t ceph admin@.files=/ /mnt/files
      echo file | dd of=/mnt/files/note conv=fsync status=none
      mkdir /mnt/files/.snap/first`,
      minutes(4).deadlineMs,
    );
    expect(output).toContain("/dev/rbd0");
    expect(await lab.run("n2", ["sh", "-c", "rbd export --no-progress images/a - | head -c 5"])).toBe(
      "block",
    );

    const root = mkdtempSync(join(tmpdir(), "client-kernel-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const kernelFiles = await client.ok(`set -e
      cp --parents --no-preserve=mode /proc/self/mounts /sys/bus/rbd/devices/0/{cluster_fsid,pool,name,config_info} /tmp
      tar -C /tmp -c proc sys | base64`);
    execFileSync("tar", ["-C", root, "-x"], { input: Buffer.from(kernelFiles, "base64") });
    const fsid = (await cluster.ceph("n1", "fsid")).trim();
    expect(await kernelClients({ fsid, addresses: [] }, root)).toEqual([
      { entity: "client.kernel-rbd-n1", what: "/dev/rbd0 (images/a)" },
      { entity: "client.kernel-cephfs-n1", what: "the CephFS mount /mnt/files" },
    ]);

    const otherPool = await lab.exec("n1", [
      "rados",
      "--id",
      "kernel-rbd-n1",
      "-p",
      "data",
      "get",
      "kept",
      "-",
    ]);
    expect(otherPool.stderr).toContain("Operation not permitted");
    const refused = await cluster.cli("n1", "client", "kernel-key", "rbd", "--remove");
    expect(refused.stderr).toMatch(/is in use by 10\.77\.\d+\.9\./);
    await client.ok("umount /mnt/files && rbd unmap /dev/rbd0");
    for (const use of ["rbd", "cephfs"]) await cluster.run("n1", "client", "kernel-key", use, "--remove");
    await poll(shown).toEqual(["HEALTH_OK", "HEALTH_OK"]);
  });

  it("names the way out when asked for an older client.admin", async () => {
    expect((await cluster.cli("n1", "client", "rekey", "client.admin", "--older")).stderr).toContain(
      "microceph client kernel-key rbd",
    );
  });
});
