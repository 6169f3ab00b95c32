import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { KernelClient } from "#ceph/plan/key-users.ts";

/** Identifies this cluster among those that a host's kernel may use. */
export interface ClusterIdentity {
  readonly fsid: string;
  /** The IP addresses of all members. */
  readonly addresses: readonly string[];
}

const fsidPattern = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/;

/** Lists the images of this cluster that the kernel has mapped, and the file systems that it has mounted. */
export async function kernelClients(cluster: ClusterIdentity, root = "/"): Promise<KernelClient[]> {
  const devices = join(root, "sys/bus/rbd/devices");
  const ids = await readdir(devices).catch(() => []);
  const images = await Promise.all(
    ids.map(async (id): Promise<KernelClient[]> => {
      const [fsid, pool, name, options = ""] = await Promise.all(
        ["cluster_fsid", "pool", "name", "config_info"].map((file) => readText(join(devices, id, file))),
      );
      if (fsid !== cluster.fsid) return [];
      return [{ entity: entityIn(options), what: `/dev/rbd${id} (${pool}/${name})` }];
    }),
  );
  const mounts = (await readText(join(root, "proc/self/mounts"))).split("\n").flatMap((line) => {
    const [source = "", path = "", type, options = ""] = line.split(" ");
    if (type !== "ceph" || !isOfCluster(source, cluster)) return [];
    return [{ entity: entityIn(options), what: `the CephFS mount ${path.replaceAll("\\040", " ")}` }];
  });
  return [...images.flat(), ...mounts];
}

/** A device can be unmapped while it is read, and a confined daemon may not be allowed to read it. */
async function readText(path: string): Promise<string> {
  return (await readFile(path, "utf8").catch(() => "")).trim();
}

/** If the options cannot be read, the default identity of `rbd map` is assumed. */
function entityIn(options: string): string {
  return `client.${/(?:^|[ ,])name=([^ ,]+)/.exec(options)?.[1] ?? "admin"}`;
}

/** The source of a mount is either `NAME@FSID.FS=/PATH` or `MONITOR,MONITOR:/PATH`. */
function isOfCluster(source: string, { fsid, addresses }: ClusterIdentity): boolean {
  const named = fsidPattern.exec(source.split("/")[0] ?? "")?.[0];
  if (named !== undefined) return named === fsid;
  return (source.split(":/")[0] ?? "")
    .split(",")
    .some((monitor) => addresses.includes(/^\[(.*)\]/.exec(monitor)?.[1] ?? monitor.split(":")[0] ?? ""));
}
