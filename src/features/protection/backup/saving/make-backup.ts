import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "../../../../errors/microceph-error.ts";
import { formatBytes } from "../../../../ids/byte-size.ts";
import {
  type Catalog,
  carriedEntries,
  catalogFile,
  type Definition,
  type Entry,
  entry,
  matches,
  readCatalog,
  type Stage,
} from "../catalog.ts";
import type { Layout, SourceFailure } from "../contract.ts";
import type { Message, Repository } from "../restic/repository.ts";
import { asFullTarget, concernsTarget, hasCrashed } from "../restic/restic-errors.ts";
import { timeLeftEstimator } from "./estimate.ts";
import { catalogsOf, isInterim, numberOf, type Snapshot, tags } from "./retention.ts";
import { incompleteCopies, unreadableError, withLastBackups } from "./unreadable-files.ts";

/** What a source uses to store its data. */
export interface Saving {
  readonly repository: Repository;
  /** The command line of `restic backup`, to which the source appends what to read. */
  readonly restic: readonly string[];
  /** A source may stop `bytes` after the path `after`. `storedBytes` is the size of a parent that is not a stage. */
  readonly stage: { readonly after: string; readonly bytes: number; readonly storedBytes: number | null };
  /** Takes restic's progress and summary. */
  readonly onMessage: (message: Message) => void;
}

export interface Saved extends Pick<Entry, "path" | "layout" | "samples" | "unreadable" | "bucketRules"> {
  /** The last path in the snapshot, if the snapshot is only a stage. */
  readonly stageEnd?: string;
  /** True if the stage has reached the end of the source, and the next one only tries some objects again. */
  readonly isRepetition?: true;
}

export interface BackupSource extends Pick<Entry, "layout"> {
  readonly source: string;
  readonly definition: Definition;
  /** The expected size, if restic cannot determine it. */
  readonly bytes?: number;
  /** Runs restic. Throws if data is missing, unless the result lists it as unreadable or ends a stage. */
  save(saving: Saving): Promise<Saved>;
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
  /** The plan's layout, which is recorded too. */
  readonly layout: Layout;
  readonly inventory: () => Promise<Inventory>;
  readonly resumed: BackupProgress | null;
  readonly remember: (progress: BackupProgress) => void;
  /** The time of the backup that this one retries. The sources that succeeded in that backup are not read again. */
  readonly retried: string | null;
  /** A snapshot with wrong contents, which its successor must not take over unread. */
  readonly wrongSnapshot?: string | undefined;
  /** False if a source with unreadable files has to fail, because a member would misread its entry. */
  readonly mayLackFiles: boolean;
  /** The size of the first stage of a large source. */
  readonly stageBytes: number;
  /** After this time, the other sources are backed up again between two stages of a large source. */
  readonly intervalMs?: number | undefined;
  /** Receives each catalog that is stored in the middle of the backup. */
  readonly onInterim: (catalog: Catalog) => void;
  /** `bytes` counts the finished sources, and what has been read of the current source. */
  readonly report: (percent: number, step: string, bytes?: number) => void;
  /** Throws if this member may no longer write to the target. */
  readonly confirm: () => Promise<void>;
  readonly now: () => number;
  readonly signal: AbortSignal;
}

export interface StoredBackup {
  readonly id: string;
  readonly catalog: Catalog;
  readonly addedBytes: number;
  /** True if some sources were taken from an earlier attempt. */
  readonly isContinued: boolean;
  /** All snapshots of the repository, including the new ones. */
  readonly snapshots: readonly Snapshot[];
}

const summary = z.object({
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
  data_added: z.number(),
});
const status = z.object({ bytes_done: z.number().default(0), total_bytes: z.number().default(0) });

/** Finished sources get an interim catalog after this time, and before a source of this size. */
const interimIntervalMs = 600_000;
const largeSourceBytes = 10 * 1024 ** 3;
/** Each stage lists the files of all earlier stages again, so the next stage is twice as large after a shorter one. */
const shortStageMs = 3 * 3_600_000;
/** A source fails if restic crashes this often in a row. */
const mostAttempts = 5;

interface StoredCatalog {
  readonly snapshot: Snapshot;
  readonly catalog: Catalog;
}

/**
 * Stores the cluster's keys, every other source, and then the catalog. A source that fails does not stop the others: the
 * catalog lists the failure and repeats the source's last good copy. Throws if the target itself fails.
 */
export async function makeBackup(work: BackupWork): Promise<StoredBackup> {
  let outcome = await runOnce(work, true);
  while ("next" in outcome) {
    work.remember(outcome.next);
    outcome = await runOnce({ ...work, resumed: outcome.next }, false);
  }
  return outcome;
}

/** A run that has lasted for the plan's interval gives way to another, which begins with the other sources. */
type RunOutcome = StoredBackup | { readonly next: BackupProgress };

function newProgress(at: string, addedBytes: number): BackupProgress {
  return { run: randomBytes(4).toString("hex"), at, saved: [], addedBytes };
}

/** @param mayReuse false if the sources that earlier runs have finished are to be backed up again */
async function runOnce(work: BackupWork, mayReuse: boolean): Promise<RunOutcome> {
  const { repository, report } = work;
  report(0, `opening ${repository.url}`);
  const open = async () => {
    const listed = await repository.snapshots();
    return { snapshots: listed, previous: await previousCatalog(listed, work) };
  };
  const [{ snapshots, previous }, inventory] = await Promise.all([open(), work.inventory()]);
  const { resumed } = work;
  const committed = catalogsOf(snapshots).find(
    (one) => resumed !== null && one.tags.includes(tags.run(resumed.run)) && !isInterim(one),
  );
  const reusable = mayReuse ? reusableEntries(previous?.catalog, snapshots, work) : [];
  if (committed === undefined) return new BackupRun(work, inventory, snapshots, previous, reusable).finish();
  const { id } = committed;
  const catalog = await readCatalog(repository, id);
  return { id, catalog, addedBytes: resumed?.addedBytes ?? 0, isContinued: false, snapshots };
}

async function previousCatalog(
  snapshots: readonly Snapshot[],
  { repository, host, signal }: BackupWork,
): Promise<StoredCatalog | null> {
  const own = catalogsOf(snapshots).filter((one) => one.host === host);
  for (const snapshot of own) {
    try {
      return { snapshot, catalog: await readCatalog(repository, snapshot.id) };
    } catch (error) {
      signal.throwIfAborted();
      // One damaged catalog must not prevent all further backups, so the one before it is used.
      if (concernsTarget(error)) throw error;
    }
  }
  return null;
}

/** The previous catalog's entries that need not be read again, because this run retries it or completes a first backup. */
function reusableEntries(
  previous: Catalog | undefined,
  snapshots: readonly Snapshot[],
  { host, retried, wrongSnapshot }: BackupWork,
): Entry[] {
  const isFirst = catalogsOf(snapshots).every((one) => one.host !== host || isInterim(one));
  if (previous === undefined || !(isFirst || previous.at === retried)) return [];
  // The keys are small, and they or the passphrase that seals them may have changed since.
  return previous.entries
    .filter(({ definition, snapshot }) => definition.kind !== "cluster" && snapshot !== wrongSnapshot)
    .filter((one) => !one.removed && !previous.failures.some(({ source }) => matches(one.source, source)));
}

type Show = (fraction: number, detail: string, bytes?: number) => void;

/** One backup, from its first unfinished source to its last catalog. */
class BackupRun {
  readonly #work: BackupWork;
  readonly #inventory: Inventory;
  readonly #snapshots: Snapshot[];
  readonly #previous: StoredCatalog | null;
  readonly #entries: Entry[] = [];
  readonly #failures: SourceFailure[];
  /** The sources that have neither succeeded nor failed yet. */
  readonly #pending: BackupSource[] = [];
  readonly #stages: Map<string, Stage>;
  readonly #isContinued: boolean;
  #progress: BackupProgress;
  #catalogStoredAt: number;

  constructor(
    work: BackupWork,
    inventory: Inventory,
    snapshots: Snapshot[],
    previous: StoredCatalog | null,
    reusableIfPresent: readonly Entry[],
  ) {
    this.#work = work;
    this.#inventory = inventory;
    this.#snapshots = snapshots;
    this.#previous = previous;
    this.#catalogStoredAt = work.now();
    const exists = ({ snapshot }: Pick<Entry, "snapshot">): boolean =>
      snapshots.some(({ id }) => id === snapshot);
    const wasIncluded = ({ source }: SourceFailure): boolean =>
      this.#previousEntry(source)?.removed === false;
    this.#failures = [...inventory.failures, ...(inventory.absent ?? []).filter(wasIncluded)];
    this.#stages = new Map(previous?.catalog.stages?.filter(exists).map((one) => [one.source, one]));
    const reusable = reusableIfPresent.filter(exists);
    const finished = [...(work.resumed?.saved.filter(exists) ?? []), ...reusable];
    // The keys come first, and the sources that may take weeks come last.
    const rank = ({ definition, source }: BackupSource): number => {
      if (definition.kind === "cluster") return 0;
      if (this.#stages.has(source)) return 3;
      return this.#previousEntry(source) === undefined ? 2 : 1;
    };
    for (const one of inventory.sources.toSorted((a, b) => rank(a) - rank(b))) {
      const saved = finished.find(({ source }) => source === one.source);
      if (saved === undefined) this.#pending.push(one);
      else this.#entries.push({ ...saved, definition: one.definition });
    }
    this.#isContinued = reusable.length > 0;
    const at = (this.#isContinued ? previous?.catalog.at : undefined) ?? new Date(work.now()).toISOString();
    this.#progress = work.resumed ?? newProgress(at, 0);
  }

  async finish(): Promise<RunOutcome> {
    const { report, repository, signal, now } = this.#work;
    const count = this.#inventory.sources.length;
    for (const one of [...this.#pending]) {
      const { source } = one;
      const index = count - this.#pending.length;
      const finished = this.#entries.reduce((sum, { bytes }) => sum + bytes, 0);
      const show: Show = (fraction, detail, done = 0) =>
        report(
          Math.floor((95 * (index + fraction)) / count),
          `backing up ${source}${detail}`,
          finished + done,
        );
      let isSaved = false;
      try {
        show(0, "");
        isSaved = await this.#saveInStages(one, show);
        if (!isSaved) return { next: newProgress(new Date(now()).toISOString(), this.#progress.addedBytes) };
      } catch (thrown) {
        signal.throwIfAborted();
        const error = asFullTarget(thrown, repository.url);
        if (concernsTarget(error) || isMicrocephError(error, "LEASE_LOST")) throw error;
        const namesFiles = isMicrocephError(error) && error.data.namesFiles === true;
        this.#failures.push({ source, error: messageOf(error), ...(namesFiles && { names_files: true }) });
      }
      this.#pending.shift();
      if (isSaved && this.#needsInterimAfter(one)) await this.#storeCatalog();
    }
    report(95, "storing the catalog");
    const { addedBytes } = this.#progress;
    const stored = await this.#storeCatalog();
    return { ...stored, addedBytes, isContinued: this.#isContinued, snapshots: this.#snapshots };
  }

  #previousEntry(source: string): Entry | undefined {
    return this.#previous?.catalog.entries.find((one) => one.source === source);
  }

  /** Each catalog makes restic load its whole index, so sources that are quick share one. */
  #needsInterimAfter(saved: BackupSource): boolean {
    const [next] = this.#pending;
    if (next === undefined) return false;
    return (
      [saved, next].some(({ source }) => this.#previousEntry(source) === undefined) ||
      (next.bytes ?? 0) >= largeSourceBytes ||
      this.#work.now() - this.#catalogStoredAt >= interimIntervalMs
    );
  }

  /** Returns false if it has stopped after a stage, because the other sources are due again. */
  async #saveInStages(one: BackupSource, show: Show): Promise<boolean> {
    const { source, definition } = one;
    const { now, host, confirm, remember } = this.#work;
    const old = this.#previousEntry(source);
    // restic copies unchanged files from the parent unread, so only a snapshot that a catalog names may be one.
    const isParent = old?.layout === one.layout && this.#snapshots.some(({ id }) => id === old?.snapshot);
    const good = isParent && old?.snapshot !== this.#work.wrongSnapshot ? old : undefined;
    for (let bytes = this.#work.stageBytes; ; ) {
      const last = this.#stages.get(source);
      const stage = {
        after: last?.end ?? "",
        bytes,
        storedBytes: last === undefined ? (good?.bytes ?? null) : null,
      };
      const request = { parent: (last ?? good)?.snapshot, stage, run: this.#progress.run, show };
      const startedAt = now();
      const { addedBytes, stageEnd, isRepetition, ...stored } = await repeatingAfterCrashes(() =>
        saveSource(one, request, this.#work),
      );
      await confirm();
      this.#snapshots.push({ id: stored.snapshot, time: now(), host, tags: [tags.run(this.#progress.run)] });
      this.#progress = { ...this.#progress, addedBytes: this.#progress.addedBytes + addedBytes };
      if (stageEnd === undefined) {
        const saved = this.#withLastBackups(stored);
        this.#entries.push({ ...saved, definition });
        const others = this.#progress.saved.filter((other) => other.source !== source);
        this.#progress = { ...this.#progress, saved: [...others, saved] };
        remember(this.#progress);
        return true;
      }
      this.#stages.set(source, {
        source,
        snapshot: stored.snapshot,
        identity: stored.identity,
        end: stageEnd,
      });
      await this.#storeCatalog();
      const isDue =
        now() - Date.parse(this.#progress.at) >= (this.#work.intervalMs ?? Number.POSITIVE_INFINITY);
      // A new run would forget that it is repeating the source, and could do so forever.
      if (isDue && !isRepetition) return false;
      if (now() - startedAt < shortStageMs) bytes *= 2;
    }
  }

  #withLastBackups(saved: Omit<Entry, "definition">): Omit<Entry, "definition"> {
    if (saved.unreadable === undefined) return saved;
    if (!this.#work.mayLackFiles) throw unreadableError(saved.unreadable);
    const entry = this.#previousEntry(saved.source);
    const previous = this.#previous && entry ? { catalog: this.#previous.snapshot, entry } : null;
    return { ...saved, unreadable: withLastBackups(saved.unreadable, previous) };
  }

  /** The catalog is an interim one while any source is pending. */
  async #storeCatalog(): Promise<Pick<StoredBackup, "id" | "catalog">> {
    const work = this.#work;
    const { host } = work;
    const snapshots = this.#snapshots;
    const previous = this.#previous?.catalog;
    const { run, at, saved } = this.#progress;
    const unsaved = [
      ...this.#failures,
      ...this.#pending.map(({ source }) => ({
        source,
        error: "the backup had not finished this source yet",
      })),
    ];
    const failures = [...unsaved, ...incompleteCopies(this.#entries)];
    const carried = carriedEntries(previous?.entries ?? [], { saved: this.#entries, failures, snapshots });
    const entries = [...this.#entries, ...carried];
    const stages = [...this.#stages.values()].filter((one) =>
      unsaved.some(({ source }) => matches(one.source, source)),
    );
    const catalog: Catalog = {
      v: entries.some(({ layout }) => layout !== undefined) ? 2 : 1,
      cluster: work.clusterName,
      at,
      users: this.#inventory.users ?? previous?.users ?? [],
      s3Users: this.#inventory.s3Users ?? previous?.s3Users ?? [],
      entries,
      failures,
      ...(stages.length > 0 && { stages }),
    };
    const older = entries.filter((one) => !saved.some(({ snapshot }) => snapshot === one.snapshot));
    const used = new Set([
      ...[...older, ...stages].map(({ identity, snapshot }) => identity ?? snapshot),
      ...entries.flatMap(({ unreadable = [] }) => unreadable.flatMap(({ keeps }) => keeps ?? [])),
    ]);
    const marks = [
      tags.catalog,
      tags.number(1 + Math.max(0, ...snapshots.filter((one) => one.host === host).map(numberOf))),
      tags.run(run),
      tags.began(at),
      tags.keep(work.keep),
      ...(work.layout === "parts" ? [tags.parts] : []),
      ...(failures.length > 0 ? [tags.incomplete] : []),
      ...(this.#pending.length > 0 ? [tags.interim] : []),
      ...[...used].map(tags.uses),
    ];
    await work.confirm();
    const id = await saveCatalog(catalog, marks, work);
    this.#catalogStoredAt = work.now();
    snapshots.push({ id, time: work.now(), host, tags: marks });
    if (this.#pending.length > 0) work.onInterim(catalog);
    return { id, catalog };
  }
}

/**
 * After a read error in the middle of a file, restic 0.19 does not wait for the upload of that file's first chunks. If
 * the snapshot is finished before that upload, restic crashes. This is a race, so another attempt usually succeeds.
 */
async function repeatingAfterCrashes<T>(save: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await save();
    } catch (error) {
      if (!hasCrashed(error) || attempt === mostAttempts) throw error;
    }
  }
}

async function saveSource(
  one: BackupSource,
  {
    parent,
    stage,
    run,
    show,
  }: { parent: string | undefined; stage: Saving["stage"]; run: string; show: Show },
  { repository, host, now }: BackupWork,
): Promise<Omit<Entry, "definition"> & Saved & { identity: string; addedBytes: number }> {
  const tag = tags.source(one.source);
  const at = new Date(now()).toISOString();
  const identity = tags.identity(randomBytes(6).toString("hex"));
  const marks = [`--host=${host}`, `--tag=${tag}`, `--tag=${tags.run(run)}`, `--tag=${identity}`];
  const timeLeft = timeLeftEstimator(now);
  let last: unknown;
  let shown = "";
  const saved = await one.save({
    repository,
    restic: repository.restic("backup", ...marks, parent === undefined ? "--force" : `--parent=${parent}`),
    stage,
    onMessage: (message) => {
      if (message.message_type === "summary") last = message;
      const counts = message.message_type === "status" ? status.safeParse(message).data : undefined;
      // A report means that the backup has advanced.
      if (counts === undefined || JSON.stringify(counts) === shown) return;
      shown = JSON.stringify(counts);
      const done = counts.bytes_done;
      const total = Math.max(one.bytes ?? counts.total_bytes, done, 1);
      show(done / total, `: ${formatBytes(done)} of ${formatBytes(total)}${timeLeft(done, total)}`, done);
    },
  });
  const { snapshot_id: id, total_bytes_processed: bytes, data_added: addedBytes } = summaryOf(last);
  return {
    ...saved,
    source: one.source,
    at,
    snapshot: id.slice(0, 8),
    identity,
    bytes,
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
