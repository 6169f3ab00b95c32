import { z } from "zod";
import { diskIdentity } from "#ceph/disks/disk-identity.ts";

/** The number of disks that one request may name. */
const maxDisks = 1000;
const path = z.string().max(4096);

/** A device or a partition for an OSD's WAL or database. */
const desiredAux = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("device"), path }),
  z.object({
    kind: z.literal("partition"),
    carrier: path,
    uuid: z.uuid(),
    number: z.int().positive(),
    start: z.int().positive(),
    bytes: z.int().positive(),
  }),
]);
export type DesiredAux = Readonly<z.infer<typeof desiredAux>>;

/** An OSD to create. It is chosen and stored before any part of it exists. */
const desiredOsd = z.object({
  uuid: z.uuid(),
  /** The ID of the destroyed OSD that it replaces; null for a new ID. */
  osd: z.int().min(0).nullable().default(null),
  /** The disk as the user named it, for the report. */
  spec: z.string().max(4200),
  source: z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("loop"), bytes: z.int().positive() }),
    z.object({
      kind: z.literal("device"),
      path,
      bytes: z.int().positive(),
      /** The kernel's name of the whole disk. The jobs of earlier versions did not store it. */
      disk: z.string().max(256).default(""),
      backingFile: path.nullable().default(null),
    }),
  ]),
  wal: desiredAux.nullable().default(null),
  db: desiredAux.nullable().default(null),
});
export type DesiredOsd = Readonly<z.infer<typeof desiredOsd>>;

/** A disk on which this request creates partitions. */
const desiredCarrier = z.object({
  path,
  action: z.enum(["new", "append", "reset"]),
  /**
   * The UUID of the partition table that is written to the disk or appended to. A run after a crash recognises the
   * disk by it.
   */
  table: z.uuid(),
});
export type DesiredCarrier = Readonly<z.infer<typeof desiredCarrier>>;

const refusedDisk = z.object({
  path: z.string(),
  report: z.literal("Failure"),
  error: z.string(),
  cause: z.object({ code: z.string(), message: z.string() }).optional(),
});

/** What a `disk add` job stores: everything that it is going to create, with the IDs. */
export const desiredDisks = z.object({
  wanted: z.array(desiredOsd).max(maxDisks),
  refused: z.array(refusedDisk).max(maxDisks),
  carriers: z.array(desiredCarrier).max(maxDisks).default([]),
  /** The identities of all these disks. The jobs of earlier versions did not store them. */
  disks: z.array(diskIdentity).optional(),
  /** Set if the OSDs inherit the cluster's encryption. A resumed job must not decide that again. */
  encrypt: z.literal(true).optional(),
  /** Deviations from the request. */
  warnings: z.array(z.string()).optional(),
});
export type DesiredDisks = Readonly<z.infer<typeof desiredDisks>>;
