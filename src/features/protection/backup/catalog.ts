import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { storageName } from "#features/access/connect/contract.ts";
import { account } from "#features/access/users/accounts.ts";
import { changeSchema } from "#features/storage/share-volumes/change-holds.ts";
import { fileSystemName } from "#features/storage/share-volumes/names.ts";
import { shareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { toSee } from "#health/text.ts";
import { jsonIn } from "#ids/json.ts";
import { sourceFailure, unreadableFile } from "./contract.ts";
import type { Repository } from "./restic/repository.ts";
import { beganAt, catalogsOf, newestCatalogs, type Snapshot } from "./restic/tags.ts";

// Each copy of a source is one restic snapshot. A catalog is a further snapshot that lists all finished copies, and
// describes how to create each source again. Data that no catalog names does not count as backed up.

export const catalogFile = "catalog.json";

/** An S3 user as `radosgw-admin metadata get` prints it, with its keys. */
const s3UserRecord = z.object({
  name: z.string(),
  metadata: z.json(),
  /** A digest of the S3 user's RADOS object. If it is unchanged, the next backup does not read the user again. */
  digest: z.string().exactOptional(),
});
export type S3UserRecord = z.output<typeof s3UserRecord>;

const definition = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("share"), settings: shareSettings }),
  z.object({
    kind: z.literal("fs"),
    name: fileSystemName,
    /** The folders whose data is in a RADOS namespace of its own, for a confined key. */
    confinedFolders: z.array(storageName).exactOptional(),
  }),
  z.object({ kind: z.literal("image"), pool: z.string(), namespace: z.string(), name: z.string() }),
  z.object({
    kind: z.literal("bucket"),
    name: z.string(),
    tenant: z.string(),
    owner: s3UserRecord,
    versioning: z.boolean(),
    quotaBytes: z.number().nullable(),
    quotaObjects: z.number().nullable(),
  }),
  z.object({ kind: z.literal("cluster") }),
]);
export type Definition = z.output<typeof definition>;
export type DefinitionOf<Kind extends Definition["kind"]> = Extract<Definition, { kind: Kind }>;

/** The checksum of the beginning of a file, as it was read from the source without restic. */
export const sample = z.object({ path: z.string().startsWith("/"), bytes: z.int(), sha256: z.string() });
export type Sample = z.output<typeof sample>;

/** The documents that S3 returns for a bucket's policy, CORS rules and lifecycle rules, if the bucket has them. */
export const bucketRules = z.partialRecord(z.enum(["policy", "cors", "lifecycle"]), z.string());
/** An image's metadata, or further documents of a bucket. Earlier versions refuse other keys in `bucketRules`. */
export const sourceSettings = z.record(z.string(), z.string());

/** What was learnt from listing a copy of files. It is absent if any file was unreadable or had a doubtful time. */
const listing = z.object({
  /** The identity tag that the checksums are stored for. An unchanged copy repeats its parent's (`formatFor.sharedChecksums`). */
  identity: z.string(),
  /** The ID of the snapshot with the checksums. */
  snapshot: z.string(),
  /** The latest time of any file, in seconds since 1970. */
  newestFile: z.number(),
});
export type Listing = z.output<typeof listing>;

/** One finished copy of one source. */
export const entry = z.object({
  /** The name that the source had. */
  source: z.string(),
  /** Distinguishes the source from others with that name, and survives a renaming. */
  sourceId: z.string().exactOptional(),
  /** If a partial restore has created the source, the ID of the source that has the rest. */
  partOf: z.string().exactOptional(),
  /** The numbers of the first and last catalog that a restore takes this copy from. */
  listed: z.object({ first: z.int(), last: z.int() }).exactOptional(),
  definition,
  at: time,
  snapshot: z.string().regex(/^[0-9a-f]{8}$/),
  /** The snapshot's identity tag. */
  identity: z.string().exactOptional(),
  /** The file or directory in the snapshot. */
  path: z.string().regex(/^\/\w[\w.-]*$/),
  /** Absent if the source is a directory tree or a single file. */
  layout: z.literal("parts").exactOptional(),
  bytes: z.number(),
  samples: z.array(sample),
  listing: listing.exactOptional(),
  bucketRules: bucketRules.exactOptional(),
  settings: sourceSettings.exactOptional(),
  /** True once the source has been deleted or excluded. Its last copy is kept. */
  removed: z.boolean(),
  /** What the snapshot lacks. `keeps` is the tag by which retention finds the file's `backup`. */
  unreadable: z.array(unreadableFile.extend({ keeps: z.string().exactOptional() })).exactOptional(),
});
export type Entry = z.output<typeof entry>;

/** A snapshot with the files of a large source up to the path `end`. It is only the parent of the source's next snapshot. */
const stage = entry.pick({ source: true, snapshot: true, identity: true }).extend({ end: z.string() });
export type Stage = z.output<typeof stage>;

const userRecord = z.object({ account, hash: z.string() });
export type UserRecord = z.output<typeof userRecord>;

const catalog = z.object({
  /**
   * Version 2 has an entry with a layout, and version 3 a share with denied users. Earlier versions refuse such a
   * catalog, which they would restore as wrong data, or with more access.
   */
  v: z.literal([1, 2, 3]),
  cluster: z.string(),
  at: time,
  users: z.array(userRecord),
  s3Users: z.array(s3UserRecord),
  /** For each name, the last copy of its newest source. */
  entries: z.array(entry),
  /** All other copies, newest first. */
  earlier: z.array(entry).exactOptional(),
  /** The IDs of the catalogs whose copies this catalog includes. */
  merged: z.array(z.string()).exactOptional(),
  failures: z.array(sourceFailure),
  stages: z.array(stage).exactOptional(),
  /** The mass changes whose holds the owner had not released, so that they survive the loss of the cluster. */
  holds: z.array(changeSchema).exactOptional(),
});
export type Catalog = z.output<typeof catalog>;

/** Throws BACKUP_DAMAGED. */
export async function readCatalog(repository: Pick<Repository, "read">, id: string): Promise<Catalog> {
  const parsed = catalog.safeParse(jsonIn(await repository.read(["dump", id, `/${catalogFile}`]))).data;
  if (parsed !== undefined) return parsed;
  throw new MicrocephError(
    "BACKUP_DAMAGED",
    `the catalog of the backup ${id} is invalid, or was written by a later version of MicroCeph Mesh`,
  );
}

/**
 * The present ID of an entry's snapshot; undefined if the snapshot is gone. If it differs from the ID in the entry,
 * restic has copied or repaired the snapshot, and a repair leaves out damaged data.
 */
export function currentSnapshotId(
  { snapshot, identity }: Pick<Entry, "snapshot" | "identity">,
  snapshots: readonly Snapshot[],
): string | undefined {
  if (snapshots.some(({ id }) => id === snapshot)) return snapshot;
  return snapshots.find((one) => identity !== undefined && one.tags.includes(identity))?.id;
}

/** The catalog with the present IDs of its snapshots. */
export function withCurrentIds(stored: Catalog, snapshots: readonly Snapshot[]): Catalog {
  const entries = stored.entries.map((one) => ({
    ...one,
    snapshot: currentSnapshotId(one, snapshots) ?? one.snapshot,
  }));
  return { ...stored, entries };
}

/** Whether a source matches a pattern, in which a final `*` stands for any text. */
export function matches(source: string, pattern: string): boolean {
  return pattern.endsWith("*") ? source.startsWith(pattern.slice(0, -1)) : source === pattern;
}

/**
 * The backup to restore from. A cluster that is being rebuilt may already have stored backups of its empty self, so a
 * choice between clusters is left to the user. Throws NOT_FOUND, USAGE.
 */
export function chooseBackup(
  snapshots: readonly Snapshot[],
  wanted: { readonly id: string | undefined; readonly ownHost: string; readonly isEverything: boolean },
): Snapshot {
  const catalogs = catalogsOf(snapshots);
  const newest = newestCatalogs(snapshots);
  const own = newest.find(({ host }) => host === wanted.ownHost);
  if (wanted.id === undefined && newest.length > 1) {
    if (own !== undefined && !wanted.isEverything) return own;
    const choices = newest.map(
      (one) =>
        `${one.id} (${one.host === wanted.ownHost ? "this cluster" : one.host}, ${beganAt(one).slice(0, 16).replace("T", " ")} UTC)`,
    );
    throw new MicrocephError(
      "USAGE",
      `the repository has backups of several clusters; choose one with --backup. The newest are ${choices.join(" and ")}`,
    );
  }
  const found = catalogs.find(({ id }) => wanted.id === undefined || id === wanted.id);
  if (found !== undefined) return found;
  throw new MicrocephError(
    "NOT_FOUND",
    `the repository has no backup${wanted.id ? ` ${wanted.id}` : " yet"}`,
    {
      hint: toSee("the backups", "listBackups"),
    },
  );
}
