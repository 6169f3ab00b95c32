// What MicroCeph prints with `--json` of remote sites and of what is mirrored (its api/types).

import type { RemoteRow, ReplicatedFileSystem, ReplicatedImage, ReplicatedPool } from "./contract.ts";

/** `remote list --json`: there, only what was imported is a remote. */
export function remoteData(rows: readonly RemoteRow[]): object[] {
  return rows
    .filter(({ imported }) => imported)
    .map(({ name, local_name }, index) => ({ id: index + 1, name, local_name: local_name ?? "" }));
}

const brief = ({ image, is_primary, last_update }: ReplicatedImage): object => ({
  name: image,
  is_primary,
  last_local_update: last_update,
});
const typeOf = ({ type }: ReplicatedImage): string => (type === "journal" ? "journaling" : type);

/** `replication list rbd --json` */
export function poolsData(pools: readonly ReplicatedPool[]): object[] {
  return pools.map(({ pool, images }) => ({
    name: pool,
    Images: images.map((one) => ({ ...brief(one), Type: typeOf(one) })),
  }));
}

/** `replication status rbd POOL --json` */
export function poolData({ pool, mode, health, images, peers }: ReplicatedPool): object {
  return {
    ...{ name: pool, type: mode },
    ...{ rep_health: health.replication, daemon_health: health.daemons, image_health: health.images },
    image_count: images.length,
    images: images.map(brief),
    remotes: peers,
  };
}

/** `replication status rbd POOL/IMAGE --json` */
export function imageData(one: ReplicatedImage): object {
  return {
    ...{ ...brief(one), name: `${one.pool}/${one.image}` },
    ...{ id: one.global_id, type: typeOf(one), status: one.state },
    remotes: one.peers.map(({ name, state, last_update }) => ({
      name,
      status: state,
      last_remote_update: last_update,
    })),
  };
}

/** Subvolumes lie so in a file system (Ceph doc: FS volumes and subvolumes). */
const subvolume = /^\/volumes\/[^/]+\/[^/]+(?:\/[^/]+)?\/?$/;

/** `replication list cephfs --json` */
export function foldersData(volumes: readonly ReplicatedFileSystem[]): object {
  const mirrored = volumes.filter(({ folders }) => folders.length > 0);
  return Object.fromEntries(
    mirrored.map(({ volume, folders }) => [
      volume,
      folders.map(({ path }) => ({
        resource_path: path,
        resource_type: subvolume.test(path) ? "subvolume" : "directory",
      })),
    ]),
  );
}

/** `replication status cephfs VOLUME --json` */
export function volumeData({ volume, folders, peers }: ReplicatedFileSystem): object {
  const status = Object.fromEntries(
    folders.map(({ path, state, synced, deleted, renamed }) => [
      path,
      { state, snaps_synced: synced, snaps_deleted: deleted, snaps_renamed: renamed },
    ]),
  );
  return {
    ...{ volume, mirror_path_count: folders.length },
    peers: Object.fromEntries(peers.map(({ name, uuid }) => [uuid, { name, mirror_status: status }])),
  };
}
