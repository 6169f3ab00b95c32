import { join } from "node:path";
import { z } from "zod";
import { readFileIfPresent, writeFileAtomic } from "../../files/atomic-file.ts";
import { exists } from "../../files/exists.ts";
import type { OsdId } from "../../ids/ids.ts";
import { type LuksRole, luksRoles, luksUuidOf } from "../disks/luks.ts";
import type { OwnStore } from "../disks/store-identity.ts";
import type { DaemonDeps } from "./deps.ts";
import type { EncryptedDevice } from "./osd-encryption.ts";

/** A device of an OSD beside its own: for its write-ahead log or its database. */
export const auxSchema = z.object({
  path: z.string().min(1).max(4096),
  /** Set when it is a partition that was made for this OSD, and goes with it. */
  partition: z.object({ carrier: z.string().min(1).max(4096), uuid: z.uuid() }).nullable(),
  /** The file behind the loop device that it is, or lies on: it is attached again after a boot. */
  backingFile: z.string().max(4096).nullable(),
  /** What it holds is encrypted: the OSD uses its mapping. Absent in what an earlier version wrote. */
  encrypted: z.boolean().optional(),
});
export type OsdAux = Readonly<z.infer<typeof auxSchema>>;

const partsSchema = z.object({
  v: z.literal(1),
  /** The file behind the loop device that it is on. */
  backingFile: z.string().max(4096).nullable(),
  wal: auxSchema.nullable(),
  db: auxSchema.nullable(),
  /** The device itself, where what it holds is encrypted and `block` leads to the mapping. */
  encrypted: z.string().max(4096).nullish(),
  /** UUIDs of LUKS headers that are not `luksUuidOf` the OSD: an earlier version left them to chance. */
  luks: z.partialRecord(z.enum(luksRoles), z.uuid()).optional(),
});
/** What a finished OSD is made of, for whoever starts it, replaces it or takes it away. */
export type OsdParts = Readonly<z.infer<typeof partsSchema>>;

/** Name of the file in the OSD's data directory. */
export const partsFile = "parts.json";

const none: OsdParts = { v: 1, backingFile: null, wal: null, db: null };

/** Creates the file for an OSD that has none. Otherwise the OSD could create it, and so choose which files root opens. */
export async function reserveParts(home: string): Promise<void> {
  const path = join(home, partsFile);
  if (!(await exists(path))) await writeFileAtomic(path, `${JSON.stringify(none)}\n`);
}

/** Of an OSD that was made before there was such a file: nothing beside its own device. */
export function osdParts(deps: Pick<DaemonDeps, "paths">, osd: OsdId): Promise<OsdParts> {
  return partsIn(deps.paths.dataDir("osd", osd));
}

/** The same by the OSD's data directory. */
export async function partsIn(home: string): Promise<OsdParts> {
  const text = await readFileIfPresent(join(home, partsFile));
  if (text === undefined) return none;
  try {
    return partsSchema.parse(JSON.parse(text));
  } catch {
    // It is started without: what it lacks then it says itself.
    return none;
  }
}

/** The devices of an OSD that are encrypted; its own first. */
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

/** By what the devices of an OSD are known for its. */
export function ownStore(uuid: string, parts: Parameters<typeof encryptedDevices>[1]): OwnStore {
  return { uuid, luks: encryptedDevices(uuid, parts).map(({ header }) => header) };
}
