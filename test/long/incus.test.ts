// Debian 13's Incus and LXD follow docs/advanced/clients.md. They run in the lab's virtual machine, whose kernel has RBD and
// CephFS, and Ceph runs on n1. What a container writes is read back on n1, without the virtual machine.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import type { ImageRecipe } from "#scripts/vm/image.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { shownLines } from "#test/lab/support/manual.ts";
import { builtPackage } from "#test/package/support/stock-tree.ts";

/** The package is installed, but its tools are off the PATH until the machine poses as a member. */
const recipe = (): ImageRecipe => ({
  name: "incus",
  packages: ["incus-base", "lxd", "ceph-common"],
  files: { "/root/package.deb": builtPackage() },
  setup: `apt-get update; apt-get install --yes --no-install-recommends /root/package.deb busybox-static
    rm /root/package.deb; systemctl mask microcephd incus-startup lxd-containers
    find /usr/local/bin /usr/sbin /etc/ceph -lname '*/microceph*' | tar -cf /root/links.tar --remove-files -T -
    mkdir -p /tmp/image; cd /tmp/image; mkdir -p rootfs/bin rootfs/sbin rootfs/etc
    cp /usr/bin/busybox rootfs/bin/; chroot rootfs /bin/busybox --install -s /bin; ln -s /bin/busybox rootfs/sbin/init
    : >rootfs/etc/inittab; printf 'architecture: x86_64\\ncreation_date: 1\\n' >metadata.yaml; tar -cf /root/image.tar *`,
});

const lines = (heading: string): string[] =>
  shownLines("advanced/clients.md", heading).map(({ text }) => text);
const [connectRbd = "", connectCephfs = "", createVolume = ""] = lines("Incus");
const [createAsAdmin = ""] = lines("Incus on a member, without `connect`");
const { deadlineMs } = minutes(15);

kernelSuite("Incus and LXD", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let guest: DebianMachine;
  let fsid: string;

  const onNode = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(4));
  const onGuest = (script: string): Promise<string> => guest.ok(`set -e; ${script}`, deadlineMs);
  const paste = async (line: string): Promise<string> => onGuest(await onNode(line));
  const undo = (name: string): Promise<string> => paste(`microceph connect remove ${name} --dry-run`);

  /** Reads a file from the ext4 of an image. A copy is read, because its journal must be replayed. */
  const readImage = (image: string, path: string): Promise<string> =>
    onNode(`copy=$(mktemp -u); trap 'rm -f $copy' EXIT; rbd export --no-progress ${image} $copy
      e2fsck -y -E journal_only $copy >&2; debugfs -R 'cat ${path}' $copy`);
  const readFile = (path: string): Promise<string> =>
    onNode(`python3 -c 'import cephfs
with cephfs.LibCephFS(conffile="${nodeStateDir}/conf/ceph.conf") as fs:
    print(fs.read(fs.open("${path}", "r"), 0, 100).decode(), end="")'`);

  /** Creates the manual's volume in a pool, writes to it in a container, compares what Ceph has, and deletes it. */
  async function useVolume(cli: string, pool: string, read: () => Promise<string>): Promise<void> {
    const text = `${cli} wrote to ${pool} at ${Date.now()}`;
    await onGuest(`${createVolume.replace(/^incus/, cli).replace("lab-1a2b3c4d-rbd", pool)}
      ${cli} storage volume attach ${pool} data writer data /data
      ${cli} exec writer -- sh -c 'echo ${text} >/data/file'; sync
      ${cli} storage volume detach ${pool} data writer`);
    expect(await read()).toBe(`${text}\n`);
    await onGuest(`${cli} storage volume delete ${pool} data`);
  }

  async function useRbd(cli: string): Promise<void> {
    await paste(connectRbd);
    await useVolume(cli, `lab-${fsid}-rbd`, () => readImage("incus-lab/custom_default_data", "/file"));
    await undo("lab");
    await onNode(`rbd rm --no-progress incus-lab/${cli === "lxc" ? "lxd" : cli}_incus-lab`);
  }

  async function useCephfs(cli: string): Promise<void> {
    await paste(connectCephfs);
    const read = (): Promise<string> => readFile("/volumes/incus/pool/custom/default_data/file");
    await useVolume(cli, `shared-${fsid}-cephfs`, read);
    await undo("shared");
    expect(await onGuest("ls /etc/ceph /usr/libexec/incus")).not.toMatch(/^ceph$|shared-/m);
  }

  /** The setup script prefers Incus, so Incus does not answer while LXD is tested. */
  const choose = (cli: string): Promise<string> =>
    onGuest(`chmod ${cli === "incus" ? "+" : "-"}x /usr/bin/incus`);

  beforeAll(async () => {
    lab = await Lab.up("incus", { nodes: 1 });
    cluster = new LabCluster(lab);
    await onNode("microceph cluster bootstrap; microceph disk add loop,4G,1; microceph waitready --storage");
    fsid = (await cluster.ceph("n1", "fsid")).slice(0, 8);
    guest = await lab.client(recipe());
    expect(await onGuest("incus --version; lxc --version")).toMatch(/^6\.0\.4$.*^5\.0\.2$/ms);
    for (const cli of ["incus", "lxc"]) {
      await onGuest(`${cli} storage create local dir; ${cli} image import /root/image.tar --alias busybox
        ${cli} launch busybox writer --storage local`);
    }
  }, minutes(60).deadlineMs);
  afterAll(() => lab?.down());

  describe.each(["incus", "lxc"])(
    "%s outside the cluster, with Debian's Ceph 18",
    { timeout: deadlineMs },
    (cli) => {
      beforeAll(() => choose(cli).then(() => undefined));
      it("stores a volume in RBD", () => useRbd(cli));
      it("stores a volume in CephFS", () => useCephfs(cli));
    },
  );

  // The machine has a member's package, links and configuration. Its microcephd does not run, as during a boot.
  describe("on a member", { timeout: deadlineMs }, () => {
    beforeAll(async () => {
      // n1 chooses the key's type for its own kernel, which may be newer than the machine's.
      await onNode(`user=$(microceph client kernel-key rbd); microceph client rekey $user --older
        ceph -c ${nodeStateDir}/conf/ceph.conf auth get client.$user >${nodeStateDir}/conf/ceph.client.$user.keyring`);
      const files = await onNode(`tar -czC ${nodeStateDir} conf | base64 -w0`);
      await onGuest(`tar -xf /root/links.tar -C /; mkdir -p /var/lib/microceph
        echo ${files} | base64 -d | tar -xzC /var/lib/microceph`);
    });

    it("Debian's Ceph 18 cannot read the key of client.admin", async () => {
      const { code, output } = await guest.run("/usr/bin/rados lspools");
      expect([code === 0, output]).toEqual([false, expect.stringMatching(/malformed|parsing/i)]);
    });

    it("Incus runs a container in RBD as client.admin", async () => {
      await choose("incus");
      await onGuest(`${createAsAdmin}; incus launch busybox remote --storage remote
        incus exec remote -- sh -c 'echo root disk >/file'; sync`);
      expect(await readImage("remote/container_remote", "/rootfs/file")).toBe("root disk\n");
    });

    it("LXD stores a volume in RBD as client.admin", async () => {
      await onGuest(createAsAdmin.replace("incus", "lxc").replace("remote", "lxd"));
      await useVolume("lxc", "lxd", () => readImage("lxd/custom_default_data", "/file"));
    });

    describe("of a cluster with strict encryption", () => {
      beforeAll(async () => {
        await onGuest("incus stop --force remote");
        await lab.run("n1", ["microceph", "cluster", "encryption", "set", "strict", "--force"], minutes(10));
      });

      it("Incus stores a volume in RBD", () => useRbd("incus"));
      it("Incus stores a volume in CephFS", () => useCephfs("incus"));
      it("LXD is refused CephFS", async () => {
        await choose("lxc");
        await expect(paste(connectCephfs)).rejects.toThrow(/^Error: This version of lxc mounts CephFS only/m);
      });
    });
  });
});
