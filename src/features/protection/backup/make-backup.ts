import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { formatBytes } from "../../../ids/byte-size.ts";
import {
  type Catalog,
  carriedEntries,
  catalogFile,
  type Definition,
  type Entry,
  entry,
  readCatalog,
  type Sample,
} from "./catalog.ts";
import type { SourceFailure } from "./contract.ts";
import type { Message, Repository } from "./repository.ts";
import { asFullTarget, concernsTarget } from "./restic-errors.ts";
import { catalogsOf, expiredSnapshots, numberOf, type Retention, type Snapshot, tags } from "./retention.ts";

/** What a source uses to store its data. */
export interface Saving {
  readonly repository: Repository;
  /** The command line of `restic backup`, to which the source appends what to read. */
  readonly restic: readonly string[];
  /** Takes restic's progress and summary. */
  readonly onMessage: (message: Message) => void;
}

export interface BackupSource {
  readonly source: string;
  readonly definition: Definition;
  /** The expected size, if restic cannot determine it. */
  readonly bytes?: number;
  /** Runs restic, and throws unless everything was read. */
  save(saving: Saving): Promise<{ readonly path: string; readonly samples: Sample[] }>;
}

/** What a cluster has. Users that could not be read are null, and the previous backup's are repeated. */
export interface Inventory {
  readonly sources: readonly BackupSource[];
  readonly users: Catalog["users"] | null;
  readonly s3Users: Catalog["s3Users"] | null;
  /** What could not be listed, as patterns of sources. */
  readonly failures: readonly SourceFailure[];
  /** Sources that are absent, but whose data still exists. Each is a failure if the previous backup included it. */
  readonly absent?: readonly SourceFailure[];
}

/** What a backup has finished so far. After a crash, it continues from there. */
export const backupProgress = z.object({
  run: z.string(),
  at: z.string(),
  saved: z.array(entry.omit({ definition: true })),
  addedBytes: z.number(),
});
export type BackupProgress = z.output<typeof backupProgress>;

export interface BackupWork {
  readonly repository: Repository;
  /** restic's name for this cluster. It is the same on every member. */
  readonly host: string;
  readonly clusterName: string;
  /** The plan's retention rule, which is recorded with the backup. */
  readonly keep: string;
  readonly inventory: () => Promise<Inventory>;
  readonly resumed: BackupProgress | null;
  readonly remember: (progress: BackupProgress) => void;
  readonly report: (percent: number, step: string) => void;
  /** Throws if this member may no longer write to the target. */
  readonly confirm: () => Promise<void>;
  readonly now: () => number;
  readonly signal: AbortSignal;
}

export interface StoredBackup {
  readonly id: string;
  readonly catalog: Catalog;
  readonly addedBytes: number;
  /** All snapshots of the repository, including the new ones. */
  readonly snapshots: readonly Snapshot[];
}

const summary = z.object({
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
  data_added: z.number(),
});
const status = z.object({ bytes_done: z.number().default(0), total_bytes: z.number().default(0) });

/**
 * Stores every source, and then the catalog. A source that fails does not stop the others: the catalog lists the failure
 * and repeats the source's last good copy. Throws if the target itself fails.
 */
export async function makeBackup(work: BackupWork): Promise<StoredBackup> {
  const { repository, host, report, signal } = work;
  report(0, `opening ${repository.url}`);
  const open = async () => {
    const listed = await repository.snapshots();
    return { snapshots: listed, previous: await previousCatalog(listed, work) };
  };
  const [{ snapshots, previous }, inventory] = await Promise.all([open(), work.inventory()]);
  const fresh = { run: randomBytes(4).toString("hex"), at: new Date(work.now()).toISOString() };
  let progress: BackupProgress = work.resumed ?? { ...fresh, saved: [], addedBytes: 0 };
  const committed = catalogsOf(snapshots).find((one) => one.tags.includes(tags.run(progress.run)));
  if (committed !== undefined) {
    const { id } = committed;
    return { id, catalog: await readCatalog(repository, id), addedBytes: progress.addedBytes, snapshots };
  }
  const wasIncluded = ({ source }: SourceFailure): boolean =>
    previous?.entries.some((old) => old.source === source && !old.removed) ?? false;
  const failures = [...inventory.failures, ...(inventory.absent ?? []).filter(wasIncluded)];
  const entries: Entry[] = [];

  for (const [index, one] of inventory.sources.entries()) {
    const { source, definition } = one;
    const finished = progress.saved.find((saved) => saved.source === source);
    if (finished !== undefined && snapshots.some(({ id }) => id === finished.snapshot)) {
      entries.push({ ...finished, definition });
      continue;
    }
    const show = (fraction: number, detail: string): void =>
      report(
        Math.floor((95 * (index + fraction)) / inventory.sources.length),
        `backing up ${source}${detail}`,
      );
    try {
      show(0, "");
      // restic copies unchanged files from the parent unread, so only a snapshot that is known to be good may be one.
      const good = previous?.entries.find((old) => old.source === source)?.snapshot;
      const parent = snapshots.find(({ id }) => id === good);
      const { addedBytes, ...saved } = await saveSource(one, { parent, run: progress.run, show }, work);
      await work.confirm();
      entries.push({ ...saved, definition });
      snapshots.push({ id: saved.snapshot, time: work.now(), host, tags: [tags.run(progress.run)] });
      const others = progress.saved.filter((other) => other.source !== source);
      progress = { ...progress, saved: [...others, saved], addedBytes: progress.addedBytes + addedBytes };
      work.remember(progress);
    } catch (thrown) {
      signal.throwIfAborted();
      const error = asFullTarget(thrown, repository.url);
      if (concernsTarget(error) || isMicrocephError(error, "LEASE_LOST")) throw error;
      failures.push({ source, error: messageOf(error) });
    }
  }

  report(95, "storing the catalog");
  const carried = carriedEntries(previous?.entries ?? [], { saved: entries, failures, snapshots });
  const catalog: Catalog = {
    v: 1,
    cluster: work.clusterName,
    at: progress.at,
    users: inventory.users ?? previous?.users ?? [],
    s3Users: inventory.s3Users ?? previous?.s3Users ?? [],
    entries: [...entries, ...carried],
    failures,
  };
  const catalogTags = [
    tags.catalog,
    tags.number(1 + Math.max(0, ...snapshots.filter((one) => one.host === host).map(numberOf))),
    tags.run(progress.run),
    tags.began(progress.at),
    tags.keep(work.keep),
    ...(failures.length > 0 ? [tags.incomplete] : []),
    ...carried.map(({ identity, snapshot }) => tags.uses(identity ?? snapshot)),
  ];
  await work.confirm();
  const id = await saveCatalog(catalog, catalogTags, work);
  snapshots.push({ id, time: work.now(), host, tags: catalogTags });
  return { id, catalog, addedBytes: progress.addedBytes, snapshots };
}

async function previousCatalog(
  snapshots: readonly Snapshot[],
  { repository, host, signal }: BackupWork,
): Promise<Catalog | null> {
  const own = catalogsOf(snapshots).filter((one) => one.host === host);
  for (const { id } of own) {
    try {
      return await readCatalog(repository, id);
    } catch (error) {
      signal.throwIfAborted();
      // One damaged catalog must not prevent all further backups, so the one before it is used.
      if (concernsTarget(error)) throw error;
    }
  }
  return null;
}

async function saveSource(
  one: BackupSource,
  {
    parent,
    run,
    show,
  }: { parent: Snapshot | undefined; run: string; show(part: number, text: string): void },
  { repository, host, now }: BackupWork,
): Promise<Omit<Entry, "definition"> & { addedBytes: number }> {
  const tag = tags.source(one.source);
  const at = new Date(now()).toISOString();
  const identity = tags.identity(randomBytes(6).toString("hex"));
  const marks = [`--host=${host}`, `--tag=${tag}`, `--tag=${tags.run(run)}`, `--tag=${identity}`];
  let last: unknown;
  const { path, samples } = await one.save({
    repository,
    restic: repository.restic("backup", ...marks, parent === undefined ? "--force" : `--parent=${parent.id}`),
    onMessage: (message) => {
      if (message.message_type === "summary") last = message;
      const counts = message.message_type === "status" ? status.safeParse(message).data : undefined;
      if (counts === undefined) return;
      const total = Math.max(one.bytes ?? counts.total_bytes, counts.bytes_done, 1);
      show(counts.bytes_done / total, `: ${formatBytes(counts.bytes_done)} of ${formatBytes(total)}`);
    },
  });
  const { snapshot_id: id, total_bytes_processed: bytes, data_added: addedBytes } = summaryOf(last);
  return {
    source: one.source,
    at,
    snapshot: id.slice(0, 8),
    identity,
    path,
    bytes,
    samples,
    removed: false,
    addedBytes,
  };
}

async function saveCatalog(
  catalog: Catalog,
  marks: readonly string[],
  { repository, host }: BackupWork,
): Promise<string> {
  const cwd = repository.workDirectory;
  await writeFile(join(cwd, catalogFile), `${JSON.stringify(catalog, null, 2)}\n`, { mode: 0o600 });
  let last: unknown;
  const argv = repository.restic(
    "backup",
    "--force",
    `--host=${host}`,
    `--tag=${marks.join(",")}`,
    catalogFile,
  );
  const onMessage = (message: Message): void => {
    if (message.message_type === "summary") last = message;
  };
  await repository.run({ argv }, { cwd, onMessage }).catch((error: unknown) => {
    throw asFullTarget(error, repository.url);
  });
  return summaryOf(last).snapshot_id.slice(0, 8);
}

function summaryOf(message: unknown): z.output<typeof summary> {
  const parsed = summary.safeParse(message).data;
  if (parsed === undefined)
    throw new MicrocephError("PROGRAM_FAILED", "restic did not report a new snapshot");
  return parsed;
}

/**
 * Deletes the backups that the plan no longer keeps. Returns why that was postponed, or null.
 * @param isFull whether the target lacks the space that repacking needs
 */
export async function deleteExpired(
  repository: Repository,
  snapshots: readonly Snapshot[],
  { isFull, ...retention }: Retention & { readonly isFull: boolean },
): Promise<string | null> {
  const expired = expiredSnapshots(snapshots, retention);
  if (expired.length === 0 && !isFull) return null;
  // The data of a catalog that restic could not list would look unused.
  if (repository.hasUnreadableSnapshots) return "restic cannot read one of the snapshots";
  const catalogs = catalogsOf(expired);
  const data = expired.filter((one) => !catalogs.includes(one));
  const forget = (doomed: readonly Snapshot[], ...flags: string[]): Promise<void> =>
    repository.run({ argv: repository.restic("forget", ...flags, ...doomed.map(({ id }) => id)) });
  try {
    // Catalogs go first, so that an interruption never leaves a backup without its data.
    if (catalogs.length > 0) await forget(catalogs);
    if (data.length > 0) await forget(data, ...(isFull ? [] : ["--prune"]));
    // Even if nothing has expired, an earlier prune may have failed for lack of space.
    if (isFull) await repository.run({ argv: repository.restic("prune", "--max-repack-size=0") });
    return null;
  } catch (error) {
    if (!isMicrocephError(error, "BACKUP_TARGET_LOCKED")) throw asFullTarget(error, repository.url);
    return messageOf(error);
  }
}
