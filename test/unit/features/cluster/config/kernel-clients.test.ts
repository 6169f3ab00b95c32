import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { kernelClients } from "#features/cluster/config/kernel-clients.ts";

const fsid = "5c9f0d3c-9b1e-4c57-8d0b-0e0e3c1f8a11";
const foreign = "11111111-2222-4333-8444-555555555555";
const cluster = { fsid, addresses: ["10.0.0.1", "fd00::1"] };

async function host(files: Readonly<Record<string, string>>): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), "kernel-clients-"));
  onTestFinished(() => rm(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), `${text}\n`);
  }
  return root;
}

it("lists the images and mounts of this cluster only", async () => {
  const root = await host({
    "sys/bus/rbd/devices/0/cluster_fsid": fsid,
    "sys/bus/rbd/devices/0/pool": "images",
    "sys/bus/rbd/devices/0/name": "a",
    "sys/bus/rbd/devices/0/config_info": "10.0.0.1:6789 name=bob,key=client.bob images a -",
    "sys/bus/rbd/devices/1/cluster_fsid": foreign,
    "proc/self/mounts": [
      "/dev/rbd0 /mnt/a ext4 rw 0 0",
      `admin@${fsid}.files=/ /mnt/my\\040files ceph rw,name=admin,secret=<hidden>,acl 0 0`,
      `admin@${foreign}.files=/ /mnt/foreign ceph rw,name=admin 0 0`,
      `[fd00::1]:6789:/volumes/${foreign} /mnt/old ceph rw,name=eve 0 0`,
      "10.0.0.11:6789,10.0.0.12:6789:/ /mnt/other ceph rw,name=admin 0 0",
    ].join("\n"),
  });
  expect(await kernelClients(cluster, root)).toEqual([
    { entity: "client.bob", what: "/dev/rbd0 (images/a)" },
    { entity: "client.admin", what: "the CephFS mount /mnt/my files" },
    { entity: "client.eve", what: "the CephFS mount /mnt/old" },
  ]);
});

it("finds nothing on a host without the rbd module", async () => {
  expect(await kernelClients(cluster, await host({}))).toEqual([]);
});
