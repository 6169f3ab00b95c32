// Debian 13's libvirt, QEMU and Glance's store use the cluster with the keys and scripts of `microceph connect`.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { connect } from "#test/lab/support/connected-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

/** A host without microcephd. */
const host = "n9";
const root = "/run/hypervisor/root";

const mountTree = `mkdir -p ${root}; cd ${root}/..; mkdir upper work
mount -t overlay -o lowerdir=$0,upperdir=upper,workdir=work overlay root
for directory in proc sys dev; do mount --rbind /$directory root/$directory; done
cp /etc/hosts /etc/resolv.conf /etc/machine-id root/etc`;

// A lab host has no control groups, and cannot raise its limits.
const startLibvirt = `printf '%s\\n' 'cgroup_controllers = []' 'namespaces = []' 'max_core = 0' >>/etc/libvirt/qemu.conf
virtlogd --daemon; libvirtd --daemon`;

const guest = (disk: string): string => `<domain type='qemu'>
  <name>guest</name><memory unit='MiB'>32</memory><os><type arch='x86_64'>hvm</type></os>
  <devices>${disk}</devices>
</domain>`;

/** Uploads /tmp/image, and downloads it to /tmp/copy. A second image is deleted again. */
const glance = `
import glance_store, io, os
from oslo_config import cfg
glance_store.register_opts(cfg.CONF)
cfg.CONF(["--config-file", "/tmp/glance.conf"])
glance_store.create_stores(cfg.CONF)
location = glance_store.add_to_backend_with_multihash(cfg.CONF, "kept", open("/tmp/image", "rb"), os.path.getsize("/tmp/image"), "sha256")[0]
with open("/tmp/copy", "wb") as copy:
    copy.writelines(glance_store.get_from_backend(location)[0])
glance_store.delete_from_backend(glance_store.add_to_backend_with_multihash(cfg.CONF, "deleted", io.BytesIO(b"x"), 1, "sha256")[0])`;

rootSuite("a hypervisor", "mounts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const paste = (input: string): Promise<string> =>
    lab.run(host, ["chroot", root, "sh", "-e"], { input, ...minutes(3) });
  const write = (path: string, input: string): Promise<string> =>
    lab.run(host, ["tee", root + path], { input });
  const onMember = (line: string): Promise<string> => lab.run("n1", ["sh", "-ec", line], minutes(1));

  beforeAll(async () => {
    const tree = (await run("sh", [join(checkout, "scripts/lab/hypervisor.sh")], minutes(15))).trim();
    lab = await Lab.up("hypervisor", { nodes: 1 });
    await lab.add(host, { bare: true });
    await lab.run(host, ["sh", "-ec", mountTree, tree]);
    await paste(startLibvirt);
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "waitready", "--storage");
    await cluster.run("n1", "pool", "create", "other", "--pg-num", "4");
  }, 1_200_000);
  afterAll(() => lab?.down());

  it("writes to a guest's disk with the printed XML, and undoes the setup only without such a disk", async () => {
    const script = (await connect(cluster, "n1", "libvirt", "kvm")).script.join("\n");
    const output = await paste(script);
    const printed = (pattern: RegExp): string => pattern.exec(output)?.[0] ?? expect.fail(output);
    await paste(printed(/virsh vol-create-as .*/).replace("20G", "4M"));
    await write("/tmp/guest.xml", guest(printed(/<disk .*<\/disk>/s)));
    await paste("virsh define /tmp/guest.xml; virsh start --paused guest");
    await paste(script);
    for (const request of ["write -q -P 0x61 0 4M", "flush"]) {
      const command = `qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend "${request}"`;
      expect.soft((await paste(`virsh qemu-monitor-command guest --hmp '${command}'`)).trim()).toBe("");
    }
    const written = await onMember("head -c 4M /dev/zero | tr '\\0' a | sha256sum");

    await expect(paste("rbd --conf /etc/ceph/kvm-*.conf --id connect-kvm ls other")).rejects.toThrow(
      "not permitted",
    );

    const undo = await cluster.run("n1", "connect", "remove", "kvm", "--dry-run");
    const refusal = "The guest guest still has a disk";
    await expect(paste(undo)).rejects.toThrow(refusal);
    await paste("virsh destroy guest");
    await expect(paste(undo)).rejects.toThrow(refusal);
    await paste("virsh undefine guest");
    await paste(undo);
    expect.soft(await paste("virsh pool-list --all; virsh secret-list; ls /etc/ceph")).not.toContain("kvm");
    expect(await onMember("rbd export libvirt-kvm/disk1 - | sha256sum")).toBe(written);
  });

  it("uploads, downloads and deletes images with Glance's store", async () => {
    const { script, fsid } = await connect(cluster, "n1", "libvirt", "glance");
    await paste(script.join("\n"));
    await write(
      "/tmp/glance.conf",
      `[glance_store]
stores = rbd
default_store = rbd
rbd_store_pool = libvirt-glance
rbd_store_user = connect-glance
rbd_store_ceph_conf = /etc/ceph/glance-${fsid.slice(0, 8)}.conf`,
    );
    const checksum = await paste("head -c 20000000 /dev/urandom | tee /tmp/image | sha256sum");
    await paste(`python3 -c '${glance}'`);
    expect(await paste("sha256sum </tmp/copy")).toBe(checksum);
    expect(await onMember("rbd export libvirt-glance/kept@snap - | sha256sum")).toBe(checksum);
    expect((await onMember("rbd ls libvirt-glance")).trim()).toBe("kept");
  });
});
