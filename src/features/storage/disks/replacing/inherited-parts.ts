import { z } from "zod";
import type { CallOptions, CephCommands, OsdDumpEntry } from "#ceph/command/commands.ts";
import { listLocalOsds, osdWithUuid } from "#ceph/daemons/osd/osd.ts";
import { keyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import { type OsdAux, osdParts } from "#ceph/daemons/osd/osd-parts.ts";
import { isLuksMapping, statDisk } from "#ceph/disks/disks.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { jsonIn } from "#ids/json.ts";
import { osdHosts } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import type { AddRequest, AuxRequest } from "../adding/add-request.ts";
import { isClusterEncrypted } from "../adding/inherited-encryption.ts";

const part = z.object({
  /** The device, or the disk that contains the partition. Null if the record was not made on the OSD's own node. */
  path: z.string().nullable(),
  /** The size of a partition that is deleted together with the OSD; null for a device of the operator's. */
  partitionBytes: z.number().nullable(),
  isEncrypted: z.boolean(),
});
type Part = z.infer<typeof part>;

/** What a replacement inherits from the old OSD. */
const traits = z.object({
  /** The handle of the member on which the record was made. */
  host: z.string(),
  isEncrypted: z.boolean(),
  wal: part.nullable(),
  db: part.nullable(),
});
export type OsdTraits = z.infer<typeof traits>;

/** What the operator says about the new OSD. */
export interface ReplacementOptions {
  readonly osd: number;
  /** The new disk. */
  readonly disk?: string;
  readonly encrypt: boolean;
  readonly withoutEncryption: boolean;
  readonly withoutDb: boolean;
}

type Cluster = KnowsMembers & Pick<MemberContext, "deps">;

/** The traits outlive the old OSD in the monitors' key store, because a replacement may fail and be run again. */
const recordOf = (osd: number): string => `microceph/replaced-osd/${osd}`;

export function storeTraits(
  ceph: CephCommands,
  osd: number,
  value: OsdTraits,
  call: CallOptions,
): Promise<void> {
  return ceph.setSecret(recordOf(osd), JSON.stringify(value), call);
}

/** Null if the OSD was destroyed by an earlier version, or with Ceph's own command. */
export async function storedTraits(
  ceph: CephCommands,
  osd: number,
  call: CallOptions,
): Promise<OsdTraits | null> {
  const value = await ceph.run(["config-key", "dump", recordOf(osd)], call);
  const text = z.record(z.string(), z.string()).safeParse(value).data?.[recordOf(osd)];
  return traits.safeParse(jsonIn(text ?? "")).data ?? null;
}

export function forgetTraits(ceph: CephCommands, osd: number, call: CallOptions): Promise<void> {
  return ceph.removeSecret(recordOf(osd), call);
}

/** The traits of an OSD on any member. An OSD of which nothing is known counts as encrypted if all others are. */
export async function traitsOf(cluster: Cluster, entry: OsdDumpEntry, call: CallOptions): Promise<OsdTraits> {
  const ceph = commandsOf(cluster);
  const host = cluster.handle;
  if (entry.destroyed) {
    const stored = await storedTraits(ceph, entry.id, call);
    return stored ?? { host, isEncrypted: await isClusterEncrypted(cluster, call), wal: null, db: null };
  }
  const { deps } = cluster.deps.cephNode;
  const owner = osdHosts(cluster).get(entry.uuid);
  const published =
    owner && cluster.document.view().nodes[owner]?.osds.find(({ uuid }) => uuid === entry.uuid);
  const deviceOf = (role: string) => published?.devices?.find((device) => device.role === role);
  if (osdWithUuid(await listLocalOsds(deps), entry.uuid) === undefined) {
    // No member has an OSD that a failed replacement has registered but not finished.
    const stored = published ? null : await storedTraits(ceph, entry.id, call);
    if (stored !== null) return stored;
    const isEncrypted =
      published?.encrypted === true ||
      (await ceph.secret(keyPath(entry.uuid), call)) !== undefined ||
      (!published && (await isClusterEncrypted(cluster, call)));
    const remote = (role: string): Part | null =>
      deviceOf(role) === undefined ? null : { path: null, partitionBytes: null, isEncrypted };
    return { host, isEncrypted, wal: remote("wal"), db: remote("db") };
  }
  const parts = await osdParts(deps, entry.id);
  const local = async (aux: OsdAux | null): Promise<Part | null> => {
    if (aux === null) return null;
    const isEncrypted = aux.encrypted === true;
    if (aux.partition === null) return { path: aux.path, partitionBytes: null, isEncrypted };
    const bytes = await sizeOf(aux.path);
    return { path: bytes === null ? null : aux.partition.carrier, partitionBytes: bytes, isEncrypted };
  };
  return {
    host,
    isEncrypted: parts.encrypted != null || parts.external?.includes("osd") === true,
    wal: await local(parts.wal),
    db: await local(parts.db),
  };
}

/** Null if the device is missing. */
async function sizeOf(path: string): Promise<number | null> {
  try {
    return (await statDisk(path)).bytes;
  } catch (error) {
    if (isMicrocephError(error)) return null;
    throw error;
  }
}

/**
 * The fields of `disk add` with which the new OSD equals the old one. The WAL and the DB of an encrypted OSD are always
 * encrypted. Throws DB_DEVICE_NEEDED.
 */
export async function inheritedFields(
  old: OsdTraits | null,
  host: string,
  { osd, disk, encrypt: isRequested, withoutEncryption, withoutDb }: ReplacementOptions,
): Promise<Pick<AddRequest, "encrypt" | "wal" | "db">> {
  const encrypt = isRequested || (old?.isEncrypted === true && !withoutEncryption);
  // Inherited encryption adds no second layer to a LUKS mapping.
  const needsLayer = async (path: string | undefined): Promise<boolean> =>
    isRequested || path === undefined || !(await isLuksMapping(path));
  const auxOf = async (kind: "wal" | "db"): Promise<AuxRequest | null> => {
    const aux = old?.[kind];
    if (aux == null || withoutDb) return null;
    const { path, partitionBytes: bytes } = aux;
    if (path === null || old?.host !== host || (await sizeOf(path)) === null) {
      throw new MicrocephError(
        "DB_DEVICE_NEEDED",
        `osd.${osd} has its ${kind.toUpperCase()} on a separate device, which is not available on ${host}`,
        { data: { osd } },
      );
    }
    const from =
      bytes === null ? ({ kind: "device", path } as const) : ({ kind: "carrier", path, bytes } as const);
    const isEncrypted = encrypt || (aux.isEncrypted && !withoutEncryption);
    return {
      from,
      wipe: false,
      encrypt: isEncrypted && (await needsLayer(bytes === null ? path : undefined)),
    };
  };
  return { encrypt: encrypt && (await needsLayer(disk)), wal: await auxOf("wal"), db: await auxOf("db") };
}
