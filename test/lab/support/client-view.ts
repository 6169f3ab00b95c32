// The comparison of a restored source with its original. It reads both with Ceph's own clients.
import type { ShareRow } from "#features/access/shares/contract.ts";
import type { BackupHost } from "./backup-data.ts";
import { DataKinds, type Place } from "./data-kinds.ts";

/** What the comparison ignores: the words with which a backup announces each omission, and the reason. */
export const ignored = {
  files: {
    inodes: ["inode numbers", "Ceph assigns them, and no client can set them"],
    otherTimes: [
      "access and change times",
      "CephFS maintains no access time, and no client can set a change time",
    ],
    sockets: ["sockets", "restic skips them, and a server creates its socket when it starts"],
    snapshots: ["snapshots", "the earlier backups are the history"],
    quotas: ["quotas", "Ceph does not list them, so reading them would cost a request for each directory"],
    layouts: ["layouts", "they name pools that a new cluster may lack"],
  },
  image: {
    snapshots: ["snapshots", "the earlier backups are the history"],
    features: [
      "features",
      "the pool's defaults suit the present clients, and journaling belongs to a mirror",
    ],
    striping: ["striping", "it affects only the speed"],
    dataPool: ["data pool", "a new cluster may lack that pool"],
    mirroring: ["mirroring", "the other site knows only the original"],
    parent: ["link to a template", "the copy must not depend on another image"],
    isSparse: ["allocation of zeros", "a restore does not write blocks of zeros"],
  },
  bucket: {
    versions: ["earlier versions", "the earlier backups are the history"],
    lock: ["object lock", "nobody could delete the copy after a trial restore"],
    acls: ["ACLs", "they only grant access, and a listing does not show that one was revoked"],
    tags: ["tags", "a listing does not show that they have changed"],
    stamps: ["owners, times and ETags", "the gateway assigns them"],
    services: ["encryption, website, notification", "they need servers or options outside the backup"],
    enabledRules: ["restored as disabled", "an expiry rule could delete the restored objects"],
  },
} as const satisfies Record<Place["type"], Record<string, readonly [announcement: string, reason: string]>>;

/**
 * Everything else that a client can observe of a source, which is named as in `backup restore`. The name is left out,
 * and so are a share's addresses and usage, which belong to the cluster.
 */
export async function clientView(host: BackupHost, source: string): Promise<Record<string, unknown>> {
  const [kind, name = ""] = source.split(":");
  if (source === "fs:shares") return { files: await host.describeFiles(null) };
  if (kind === "share") {
    const shown = await host.json<ShareRow>(`share show ${name}`);
    const settings = without(shown, [
      "name",
      "path",
      "used_bytes",
      "endpoints",
      "gateways_fail_over",
      "failover_needs",
    ]);
    // A restore starts the recycle bin's grace period again, and the bin is measured later.
    return {
      settings: { ...settings, recycle_bin: shown.recycle_bin?.seconds },
      files: await host.describeFiles(name),
    };
  }
  const slash = name.lastIndexOf("/");
  const last = name.slice(slash + 1);
  const ownerOf = async () => (await host.json<{ owner: string }>(`s3 bucket show ${name}`)).owner;
  const place: Place =
    kind === "image"
      ? { type: "image", pool: name.slice(0, slash), name: last }
      : { type: "bucket", owner: await ownerOf(), name: last };
  const { place: found } = await new DataKinds(host.lab, host.node).read({ place });
  if (found?.data === undefined) throw new Error(`could not read ${source}: ${JSON.stringify(found)}`);
  return without(found, Object.keys(ignored[place.type]));
}

function without(properties: object, keys: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(properties).filter(([key]) => !keys.includes(key)));
}
