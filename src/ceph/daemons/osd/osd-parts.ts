import { join } from "node:path";
import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import type { OsdId } from "#ids/ids.ts";
import { jsonIn } from "#ids/json.ts";
import { type LuksRole, luksRoles, luksUuidOf } from "../../disks/luks.ts";
import type { OwnStore } from "../../disks/store-identity.ts";
import type { DaemonDeps } from "../deps.ts";
import type { EncryptedDevice } from "./osd-encryption.ts";

/** A separate device for an OSD's write-ahead log or database. */
export const auxSchema = z.object({
  path: z.string().min(1).max(4096),
  /**
   * Set if the device is a partition that was created for this OSD and is deleted with it. `carrier` is the
   * partition's disk.
   */
  partition: z.object({ carrier: z.string().min(1).max(4096), uuid: z.uuid() }).nullable(),
  /** The backing file, if the device is a loop device or a partition of one. It is attached again after a reboot. */
  backingFile: z.string().max(4096).nullable(),
  /**
   * Whether the device is encrypted, in which case the OSD uses the device's dm-crypt mapping. Absent in files that
   * earlier versions wrote.
   */
  encrypted: z.boolean().optional(),
});
export type OsdAux = Readonly<z.infer<typeof auxSchema>>;

const partsSchema = z.object({
  v: z.literal(1),
  /** The backing file, if the main device is a loop device. */
  backingFile: z.string().max(4096).nullable(),
  wal: auxSchema.nullable(),
  db: auxSchema.nullable(),
  /** The path of the main device if it is encrypted. The link `block` then points to the mapping. */
  encrypted: z.string().max(4096).nullish(),
  /**
   * The UUIDs of LUKS headers that an earlier version of microcephd chose at random. All other headers have the UUID
   * that `luksUuidOf` computes, and are not listed.
   */
  luks: z.partialRecord(z.enum(luksRoles), z.uuid()).optional(),
  /** The devices that are LUKS mappings of another tool, which holds their keys and opens them. */
  external: z.array(z.enum(luksRoles)).optional(),
});
/** The devices of a finished OSD, which are needed to start, replace or remove it. */
export type OsdParts = Readonly<z.infer<typeof partsSchema>>;

/** Name of the file in the OSD's data directory. */
export const partsFile = "parts.json";

const none: OsdParts = { v: 1, backingFile: null, wal: null, db: null };

/**
 * Creates `parts.json` in an OSD's data directory if the file is missing. Otherwise the unprivileged OSD process could
 * create the file itself, and so choose which paths root opens.
 */
export async function reserveParts(home: string): Promise<void> {
  const path = join(home, partsFile);
  if (!(await exists(path))) await writeFileAtomic(path, `${JSON.stringify(none)}\n`);
}

/**
 * The devices that an OSD's `parts.json` records. An OSD that an earlier version created without that file has only a
 * main device. Throws STATE_CORRUPT.
 */
export function osdParts(deps: Pick<DaemonDeps, "paths">, osd: OsdId): Promise<OsdParts> {
  return partsIn(deps.paths.dataDir("osd", osd));
}

/** Like `osdParts`, but takes the OSD's data directory. */
export async function partsIn(home: string): Promise<OsdParts> {
  const path = join(home, partsFile);
  const text = await readOsdFile(path);
  const parts = text === undefined ? none : partsSchema.safeParse(jsonIn(text)).data;
  if (parts === undefined) throw unreadableError(`${path} is damaged`);
  return parts;
}

/** Undefined if the file does not exist. Throws STATE_CORRUPT. */
export function readOsdFile(path: string): Promise<string | undefined> {
  return readFileIfPresent(path).catch((error: unknown) => {
    throw unreadableError(`${path} cannot be read: ${messageOf(error)}`);
  });
}

export function unreadableError(problem: string): MicrocephError {
  return new MicrocephError("STATE_CORRUPT", problem, {
    hint: "Run `dmesg` on that node to check its system disk. Then restart microcephd, which restores a damaged file from its spare copy.",
  });
}

/** The encrypted devices of an OSD, with the main device first. */
export function encryptedDevices(
  uuid: string,
  { encrypted, wal, db, luks }: Pick<OsdParts, "wal" | "db" | "encrypted" | "luks">,
): EncryptedDevice[] {
  const device = (role: LuksRole, path: string): EncryptedDevice => ({
    ...{ role, path },
    header: luks?.[role] ?? luksUuidOf(uuid, role),
  });
  return [
    ...(encrypted ? [device("osd", encrypted)] : []),
    ...(wal?.encrypted ? [device("osd.wal", wal.path)] : []),
    ...(db?.encrypted ? [device("osd.db", db.path)] : []),
  ];
}

/** The UUIDs that identify a device as belonging to this OSD. */
export function ownStore(uuid: string, parts: Parameters<typeof encryptedDevices>[1]): OwnStore {
  return { uuid, luks: encryptedDevices(uuid, parts).map(({ header }) => header) };
}
