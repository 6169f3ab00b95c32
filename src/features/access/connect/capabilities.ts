import type { ClientKind } from "./contract.ts";

/** The RADOS objects of one RBD image. */
export interface ImageObjects {
  readonly name: string;
  readonly id: string;
  /** `block_name_prefix` of `rbd info`. */
  readonly dataPrefix: string;
  readonly dataPool: string;
  /** The pools of a clone's ancestors. */
  readonly parentPools: readonly string[];
}

export interface Grants {
  readonly files: {
    readonly fs: string;
    readonly path: string;
    readonly metadataPool: string;
    /** The RADOS namespace that holds the data below `path`. Without it, the key reaches all data of the file system. */
    readonly namespace?: string | undefined;
  } | null;
  /** Without an image, the client may use the whole pool. */
  readonly blocks: {
    readonly pool: string;
    /** The erasure-coded pool that holds the data of the pool's new images. */
    readonly dataPool?: string | undefined;
    readonly image: ImageObjects | null;
  } | null;
}

type Grant = readonly [service: "mon" | "mgr" | "mds" | "osd", capability: string];

/** The manager commands with which ceph-csi manages the subvolumes of one group (its `internal/cephfs/core`). */
const subvolumeCommands = [
  "fs subvolume create",
  "fs subvolume getpath",
  "fs subvolume info",
  "fs subvolume ls",
  "fs subvolume resize",
  "fs subvolume rm",
  "fs subvolume metadata ls",
  "fs subvolume metadata rm",
  "fs subvolume metadata set",
  "fs subvolume snapshot create",
  "fs subvolume snapshot getpath",
  "fs subvolume snapshot info",
  "fs subvolume snapshot ls",
  "fs subvolume snapshot rm",
  "fs subvolume snapshot metadata ls",
  "fs subvolume snapshot metadata rm",
  "fs subvolume snapshot metadata set",
  "fs clone cancel",
  "fs clone status",
];

/** The smallest cephx capabilities with which this kind of client can use the storage, by service. */
export function capabilitiesFor(kind: ClientKind, { files, blocks }: Grants): Record<string, string> {
  const caps: Record<string, string> = {};
  const grants = [...(blocks ? blockGrants(kind, blocks) : []), ...(files ? fileGrants(kind, files) : [])];
  for (const [service, capability] of grants) {
    caps[service] = service in caps ? `${caps[service]}, ${capability}` : capability;
  }
  return caps;
}

function blockGrants(kind: ClientKind, { pool, dataPool, image }: NonNullable<Grants["blocks"]>): Grant[] {
  // The monitor profile lets a client fence the dead owner of an image's lock.
  const monitor: Grant = ["mon", "profile rbd"];
  if (image === null) {
    // ceph-csi hands flattening and deletion to the manager's task queue.
    const manager: Grant[] = kind === "kubernetes" ? [["mgr", `profile rbd pool=${pool}`]] : [];
    const data: Grant[] = dataPool === undefined ? [] : [["osd", `profile rbd pool=${dataPool}`]];
    return [monitor, ["osd", `profile rbd pool=${pool}`], ...data, ...manager];
  }
  const objects = [
    `allow rx pool=${pool} object_prefix rbd_id.${image.name}`,
    `allow rx pool=${pool} object_prefix rbd_info`,
    // `rbd info` reads whether the image is mirrored.
    `allow rx pool=${pool} object_prefix rbd_mirroring`,
    `allow rwx pool=${pool} object_prefix rbd_header.${image.id}`,
    `allow rwx pool=${pool} object_prefix rbd_object_map.${image.id}`,
    `allow rwx pool=${image.dataPool} object_prefix ${image.dataPrefix}.`,
    ...image.parentPools.map((parent) => `profile rbd-read-only pool=${parent}`),
  ];
  return [monitor, ...objects.map((capability): Grant => ["osd", capability])];
}

function fileGrants(
  kind: ClientKind,
  { fs, path, metadataPool, namespace }: NonNullable<Grants["files"]>,
): Grant[] {
  const common: Grant[] = [
    ["mon", `allow r fsname=${fs}`],
    ["osd", `allow rw ${namespace === undefined ? "" : `namespace=${namespace} `}tag cephfs data=${fs}`],
  ];
  if (kind === "incus") {
    // Incus mounts the root to create a storage pool. It sets quotas (p) and takes snapshots (s).
    return [...common, ["mds", `allow r fsname=${fs}`], ["mds", `allow rwps fsname=${fs} path=${path}`]];
  }
  if (kind !== "kubernetes") {
    return [...common, ["mds", `allow rw fsname=${fs}${path === "/" ? "" : ` path=${path}`}`]];
  }
  const group = path.slice(path.lastIndexOf("/") + 1);
  const scope = `with vol_name=${fs} group_name=${group}`;
  return [
    ...common,
    ["mds", `allow rws fsname=${fs} path=${path}`],
    // ceph-csi keeps its journal of volumes in this namespace of the metadata pool.
    ["osd", `allow rwx pool=${metadataPool} namespace=csi`],
    ...subvolumeCommands.map((command): Grant => ["mgr", `allow command "${command}" ${scope}`]),
    ["mgr", `allow command "fs subvolume snapshot clone" ${scope} target_group_name=${group}`],
  ];
}
