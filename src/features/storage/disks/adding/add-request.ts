import { z } from "zod";
import { diskIdentity } from "#ceph/disks/disk-identity.ts";

const path = z.string().max(4096);
const spec = z.discriminatedUnion("kind", [
  z.object({
    kind: z.literal("loop"),
    spec: z.string().max(4200),
    bytes: z.int().positive(),
    count: z.int().positive(),
  }),
  z.object({ kind: z.literal("device"), spec: z.string().max(4200), path }),
]);

/**
 * Where an OSD's WAL or database goes: on one named device, or on a new partition of the disks that match an
 * expression.
 */
const aux = z.object({
  from: z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("device"), path }),
    z.object({ kind: z.literal("match"), expression: z.string().max(10_240), bytes: z.int().positive() }),
    /** A new partition on the disk that had the partition of a replaced OSD. */
    z.object({ kind: z.literal("carrier"), path, bytes: z.int().positive() }),
  ]),
  wipe: z.boolean(),
  encrypt: z.boolean(),
});
export type AuxRequest = Readonly<z.infer<typeof aux>>;

/** The stored request of a `disk add` job. The defaults apply to the jobs of earlier versions. */
export const addRequest = z.object({
  specs: z.array(spec).max(1000).default([]),
  allAvailable: z.boolean().default(false),
  osdMatch: z.string().max(10_240).nullable().default(null),
  wipe: z.boolean().default(false),
  /** Encrypts the WAL and the DB too. */
  encrypt: z.boolean().default(false),
  /** Whether the OSDs are encrypted if all others are, although `encrypt` is false. */
  inheritsEncryption: z.boolean().default(false),
  wal: aux.nullable().default(null),
  db: aux.nullable().default(null),
  dryRun: z.boolean().default(false),
  /** Absent if Ceph guesses the class. */
  deviceClass: z.string().max(64).optional(),
  /** The ID of the destroyed OSD that the request's single device replaces. */
  replaces: z.int().min(0).nullable().default(null),
  /** The disks as they were when the request was accepted. Absent if any empty disk may be chosen. */
  disks: z.array(diskIdentity).readonly().optional(),
});
export type AddRequest = Readonly<z.infer<typeof addRequest>>;
/** The request as a caller writes it. Every field is optional. */
export type AddRequestDraft = Readonly<z.input<typeof addRequest>>;
