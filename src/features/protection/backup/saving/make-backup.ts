import { randomBytes } from "node:crypto";
import { z } from "zod";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { RecordedLoss } from "#features/storage/snapshots/lost-data.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { type Catalog, type Entry, type Listing, matches, type Stage } from "../catalog.ts";
import type { SourceFailure } from "../contract.ts";
import {
  assignCopies,
  type History,
  type PresentSource,
  readHistory,
  sourceIdOf,
  storedCopies,
} from "../history.ts";
import type { Message, Repository } from "../restic/repository.ts";
import { asFullTarget, concernsTarget, exitCodeOf, exitCodes, hasCrashed } from "../restic/restic-errors.ts";
import { tags } from "../restic/tags.ts";
import { timeLeftEstimator } from "./estimate.ts";
import { type CatalogWork, saveCatalog } from "./save-catalog.ts";
import { summaryOf } from "./summary.ts";
import { incompleteCopies, withLastBackups, withLosses } from "./unreadable-files.ts";

/** What a source uses to store its data. */
export interface Saving {
  readonly repository: Repository;
  /** The command line of `restic backup`, to which the source appends what to read. */
  readonly restic: readonly string[];
  /** A source may stop `bytes` after the path `after`. `storedBytes` is the size of a parent that is not a stage. */
  readonly stage: { readonly after: string; readonly bytes: number; readonly storedBytes: number | null };
  /** Set if no file of the parent has a doubtful time. An unchanged copy may then be allowed to use the parent's checksums. */
  readonly listedParent?: { readonly listing: Listing; readonly sharesChecksums: boolean } | undefined;
  /** Takes restic's progress and summary. */
  readonly onMessage: (message: Message) => void;
}

export interface Saved
  extends Pick<
    Entry,
    "path" | "layout" | "samples" | "unreadable" | "bucketRules" | "settings" | "sourceId" | "listing"
  > {
  /** The last path in the snapshot, if the snapshot is only a stage. */
  readonly stageEnd?: string;
  /** True if the stage has reached the end of the source, and the next one only tries some objects again. */
  readonly isRepetition?: true;
}

export interface BackupSource extends PresentSource, Pick<Entry, "layout" | "definition"> {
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
  /** Gets the sources whose new copies the next catalog would list. The copy of a source that it fails is not listed. */
  readonly approve?: (
    sources: readonly BackupSource[],
    onStep: (step: string) => void,
  ) => Promise<SourceFailure[]>;
}

/** The run that a job continues after a crash. The repository shows which sources that run has finished. */
export const backupProgress = z.object({ run: z.string(), at: z.string(), addedBytes: z.number() });
export type BackupProgress = z.output<typeof backupProgress>;

export interface BackupWork extends CatalogWork {
  /** restic's name for this cluster. It is the same on every member. */
  readonly host: string;
  readonly clusterName: string;
  readonly inventory: (previous: Catalog | undefined) => Promise<Inventory>;
  readonly resumed: BackupProgress | null;
  readonly remember: (progress: BackupProgress) => void;
  /** A source is not read again if it has a whole copy from this time or later. Null if every source is due. */
  readonly dueSince: string | null;
  /** A snapshot with wrong contents, which its successor must not take over unread. */
  readonly wrongSnapshot?: string | undefined;
  /** Whether the format allows `formatFor.sharedChecksums`. */
  readonly sharesChecksums?: boolean;
  /** The data that the owner has given up. */
  readonly losses?: () => readonly RecordedLoss[];
  /** The size of the first stage of a large source. */
  readonly stageBytes: number;
  /** After this time, the other sources are backed up again between two stages of a large source. */
  readonly intervalMs?: number | undefined;
  /** Each share's backup can add a hold. */
  readonly readHolds?: () => NonNullable<Catalog["holds"]>;
  readonly onCatalog: (catalog: Catalog) => void;
  /** `bytes` counts the finished sources, and what has been read of the current source. */
  readonly report: (percent: number, step: string, bytes?: number) => void;
  /** Throws if this member may no longer write to the target. */
  readonly confirm: () => Promise<void>;
  readonly signal: AbortSignal;
}

export interface StoredBackup {
  readonly id: string;
  readonly catalog: Catalog;
  readonly addedBytes: number;
  /** True if some sources were taken from an earlier attempt. */
  readonly isContinued: boolean;
  readonly history: History;
}

const status = z.object({ bytes_done: z.number().default(0), total_bytes: z.number().default(0) });

/** Finished sources get a catalog after this time, and before a source of this size. */
const catalogIntervalMs = 600_000;
const largeSourceBytes = 10 * 1024 ** 3;
/** Each catalog lists all sources. After this many in one run, the catalogs are spaced by a minute, and by a multiple of their duration. */
const promptCatalogs = 6;
const shortestCatalogGapMs = 60_000;
const gapPerCatalogTime = 20;
/** The position in the order of a run from which on the sources may hang or take weeks. */
const slowRank = 3;
/** Each stage lists the files of all earlier stages again, so the next stage is twice as large after a shorter one. */
const shortStageMs = 3 * 3_600_000;
/** A source fails if restic crashes this often in a row. */
const mostAttempts = 5;
const unfinishedText = "the backup had not finished this source yet";

/**
 * Stores a copy of each source that is due. A source that fails does not stop the others: the catalog lists the failure,
 * and the source's last good copy. Throws if the target itself fails.
 */
export async function makeBackup(work: BackupWork): Promise<StoredBackup> {
  const { repository, host, now } = work;
  const newRun = (addedBytes: number): BackupProgress => ({
    run: randomBytes(4).toString("hex"),
    at: new Date(now()).toISOString(),
    addedBytes,
  });
  let dueSince = work.resumed?.at ?? work.dueSince;
  for (let progress = work.resumed ?? newRun(0); ; dueSince = null) {
    work.report(0, `opening ${repository.url}`);
    const history = await readHistory(repository, await repository.snapshots(), host);
    const inventory = await work.inventory(history.newest?.catalog);
    const outcome = await new BackupRun({ ...work, dueSince }, inventory, history, progress).finish();
    if ("id" in outcome) return outcome;
    progress = newRun(outcome.addedBytes);
  }
}

type Show = (fraction: number, detail: string, bytes?: number) => void;

/** One backup, from its first source that is due to its last catalog. */
class BackupRun {
  readonly #work: BackupWork;
  readonly #inventory: Inventory;
  #latestInventory: Inventory;
  readonly #previous: History["newest"];
  /** The newest copy that each source, or else its name, had before this run. */
  readonly #lastCopies = new Map<BackupSource, Entry | undefined>();
  #finished: Entry[] = [];
  /** The finished sources whose copies no catalog lists yet. */
  readonly #unlisted = new Map<BackupSource, Entry>();
  readonly #ranks: ReadonlyMap<BackupSource, number>;
  readonly #failures: SourceFailure[];
  /** The sources that have neither succeeded nor failed yet. */
  readonly #pending: BackupSource[] = [];
  readonly #stages: Map<string, Stage>;
  readonly #isContinued: boolean;
  #history: History;
  #progress: BackupProgress;
  #catalogStoredAt: number;
  #catalogs = 0;
  #catalogGapMs = 0;

  constructor(work: BackupWork, inventory: Inventory, history: History, progress: BackupProgress) {
    this.#work = work;
    this.#inventory = inventory;
    this.#latestInventory = inventory;
    this.#previous = history.newest;
    this.#catalogStoredAt = work.now();
    const { entries = [], stages = [], failures = [] } = history.newest?.catalog ?? {};
    const wasIncluded = ({ source }: SourceFailure): boolean =>
      entries.some((one) => one.source === source && !one.removed);
    this.#failures = [...inventory.failures, ...(inventory.absent ?? []).filter(wasIncluded)];
    this.#history = { ...history, copies: assignCopies(history.copies, inventory.sources, this.#failures) };
    this.#stages = new Map(stages.filter((one) => this.#isIntact(one)).map((one) => [one.source, one]));
    const copies = storedCopies(this.#history.copies, history.snapshots);
    const byId = Map.groupBy<string | undefined, Entry>(copies, sourceIdOf);
    const byName = Map.groupBy(copies, ({ source }) => source);
    for (const one of inventory.sources) {
      const own = byId.get(one.sourceId)?.[0];
      const last = own ?? byName.get(one.source)?.[0];
      this.#lastCopies.set(one, last);
      const isSame = last?.source === one.source && (own !== undefined || one.sourceId === undefined);
      if (isSame && this.#isFresh(last)) this.#finished.push(last);
      else this.#pending.push(one);
    }
    // The keys come first, and the sources that may hang or take weeks come last.
    const rank = (one: BackupSource): number => {
      if (one.definition.kind === "cluster") return 0;
      if (this.#stages.has(one.source)) return slowRank + 1;
      if (failures.some(({ source, error }) => source === one.source && error !== unfinishedText))
        return slowRank;
      return this.#lastCopies.get(one) === undefined ? 2 : 1;
    };
    this.#ranks = new Map(this.#pending.map((one) => [one, rank(one)]));
    this.#pending.sort((a, b) => this.#rankOf(a) - this.#rankOf(b));
    const at = this.#finished.length > 0 ? work.dueSince : null;
    this.#isContinued = at !== null && work.resumed === null;
    this.#progress = { ...progress, at: at ?? progress.at };
    work.remember(this.#progress);
  }

  /** A run that has lasted for the plan's interval ends early, and the next run begins with the other sources. */
  async finish(): Promise<StoredBackup | BackupProgress> {
    const { report, repository, signal } = this.#work;
    const count = this.#inventory.sources.length;
    for (const one of [...this.#pending]) {
      const { source } = one;
      const index = count - this.#pending.length;
      const finished = this.#finished.reduce((sum, { bytes }) => sum + bytes, 0);
      const show: Show = (fraction, detail, done = 0) =>
        report(
          Math.floor((95 * (index + fraction)) / count),
          `backing up ${source}${detail}`,
          finished + done,
        );
      try {
        show(0, "");
        if (!(await this.#saveInStages(one, show))) return this.#progress;
      } catch (thrown) {
        signal.throwIfAborted();
        const error = asFullTarget(thrown, repository.url);
        if (concernsTarget(error) || isMicrocephError(error, "LEASE_LOST")) throw error;
        const { namesFiles, mayBeDeleted } = isMicrocephError(error) ? error.data : {};
        const failure: SourceFailure = {
          source,
          error: messageOf(error),
          ...(namesFiles === true && { names_files: true }),
        };
        if (mayBeDeleted === true && (await this.#isDeleted(one))) this.#markDeleted(one);
        else this.#failures.push(failure);
      }
      this.#pending.shift();
      if (this.#needsCatalogAfter(one)) await this.#storeCatalog();
    }
    await this.#dropUnapproved();
    report(95, "storing the catalog");
    const { addedBytes } = this.#progress;
    return { ...(await this.#storeCatalog()), addedBytes, isContinued: this.#isContinued };
  }

  /** True if a backup that began now would find the source under no name, and no other source under its name. */
  async #isDeleted({ source, sourceId }: BackupSource): Promise<boolean> {
    const listed = new Set(this.#inventory.sources.map((one) => one.source));
    // Without both IDs, any source that has appeared since the first listing may be this source under a new name.
    const mayBeSame = (one: BackupSource): boolean =>
      sourceId === undefined || one.sourceId === undefined
        ? !listed.has(one.source)
        : one.sourceId === sourceId;
    const isAbsentFrom = ({ sources, failures }: Inventory): boolean =>
      !failures.some((failure) => matches(source, failure.source)) &&
      !sources.some((one) => one.source === source || mayBeSame(one));
    // One listing serves all sources that were deleted together.
    if (!isAbsentFrom(this.#latestInventory))
      this.#latestInventory = await this.#work.inventory(this.#previous?.catalog);
    return isAbsentFrom(this.#latestInventory);
  }

  #markDeleted({ source, sourceId }: BackupSource): void {
    const isOwn = (copy: Entry): boolean =>
      sourceId === undefined
        ? copy.source === source && !this.#inventory.sources.some((one) => one.sourceId === sourceIdOf(copy))
        : copy.sourceId === sourceId;
    const copies = this.#history.copies.map((copy) =>
      isOwn(copy) ? { ...copy, sourceId: sourceIdOf(copy), removed: true } : copy,
    );
    this.#history = { ...this.#history, copies };
  }

  #rankOf(one: BackupSource): number {
    return this.#ranks.get(one) ?? 0;
  }

  /** A snapshot that has got another ID may have lost data in a repair. */
  #isIntact({ snapshot }: Pick<Entry, "snapshot">): boolean {
    return snapshot !== this.#work.wrongSnapshot && this.#history.snapshots.some(({ id }) => id === snapshot);
  }

  #isFresh(copy: Entry): boolean {
    const { dueSince, now } = this.#work;
    // The keys are small, and they or the passphrase that seals them may have changed since.
    if (dueSince === null || copy.definition.kind === "cluster" || copy.removed) return false;
    return copy.at >= dueSince && Date.parse(copy.at) <= now() && !copy.unreadable && this.#isIntact(copy);
  }

  /** Each catalog makes restic load its whole index, so sources that are quick share one. */
  #needsCatalogAfter(done: BackupSource): boolean {
    const [next] = this.#pending;
    if (next === undefined || this.#unlisted.size === 0) return false;
    if (this.#rankOf(next) >= slowRank && this.#rankOf(next) > this.#rankOf(done)) return true;
    const elapsedMs = this.#work.now() - this.#catalogStoredAt;
    if (elapsedMs >= catalogIntervalMs) return true;
    if (this.#catalogs >= promptCatalogs && elapsedMs < this.#catalogGapMs) return false;
    const last = this.#lastCopies.get(next);
    return (
      this.#lastCopies.get(done) === undefined ||
      last === undefined ||
      last.at < (this.#previous?.catalog.at ?? "") ||
      (next.bytes ?? last.bytes) >= largeSourceBytes
    );
  }

  /** Returns false if it has stopped after a stage, because the other sources are due again. */
  async #saveInStages(one: BackupSource, show: Show): Promise<boolean> {
    const { source } = one;
    const { now, host, confirm, remember } = this.#work;
    const old = this.#lastCopies.get(one);
    // restic copies unchanged files from the parent unread, so only a snapshot that a catalog names may be one.
    const good = old !== undefined && old.layout === one.layout && this.#isIntact(old) ? old : undefined;
    for (let bytes = this.#work.stageBytes; ;) {
      const last = this.#stages.get(source);
      const stage = {
        after: last?.end ?? "",
        bytes,
        storedBytes: last === undefined ? (good?.bytes ?? null) : null,
      };
      const listedParent = last === undefined ? this.#listedParent(good) : undefined;
      const request = { parent: (last ?? good)?.snapshot, listedParent, stage, show };
      const startedAt = now();
      const { addedBytes, stageEnd, isRepetition, ...stored } = await repeatingAfterCrashes(() =>
        saveDespiteDamagedParent(one, request, this.#work),
      );
      await confirm();
      const { snapshot, identity } = stored;
      const added = { id: snapshot, time: startedAt, host, tags: [identity] };
      this.#history = { ...this.#history, snapshots: [...this.#history.snapshots, added] };
      this.#progress = { ...this.#progress, addedBytes: this.#progress.addedBytes + addedBytes };
      remember(this.#progress);
      if (stageEnd === undefined) {
        const copy = this.#withLastBackups(stored, old);
        this.#finished.push(copy);
        this.#unlisted.set(one, copy);
        this.#history = { ...this.#history, copies: [copy, ...this.#history.copies] };
        return true;
      }
      this.#stages.set(source, { source, snapshot, identity, end: stageEnd });
      await this.#storeCatalog();
      const isDue =
        now() - Date.parse(this.#progress.at) >= (this.#work.intervalMs ?? Number.POSITIVE_INFINITY);
      // A new run would forget that it is repeating the source, and could do so forever.
      if (isDue && !isRepetition) return false;
      if (now() - startedAt < shortStageMs) bytes *= 2;
    }
  }

  #listedParent(parent: Entry | undefined): Saving["listedParent"] {
    const listing = parent?.unreadable === undefined ? parent?.listing : undefined;
    // The times of files are compared with the system's clock, which may have been set back.
    if (listing === undefined || 1000 * listing.newestFile >= Date.now()) return undefined;
    // A repair gives the checksums another snapshot, and may leave the damaged one.
    const tag = tags.checksums(listing.identity);
    const [stored, ...others] = this.#history.snapshots.filter((one) => one.tags.includes(tag));
    const isIntact = stored?.id === listing.snapshot && others.length === 0;
    return { listing, sharesChecksums: isIntact && this.#work.sharesChecksums === true };
  }

  async #dropUnapproved(): Promise<void> {
    if (this.#unlisted.size === 0) return;
    const count = this.#inventory.sources.length;
    const bytes = this.#finished.reduce((sum, copy) => sum + copy.bytes, 0);
    const percent = Math.floor((95 * (count - this.#pending.length)) / count);
    const onStep = (step: string): void => this.#work.report(percent, step, bytes);
    const failures = (await this.#inventory.approve?.([...this.#unlisted.keys()], onStep)) ?? [];
    const failed = new Set(failures.map(({ source }) => source));
    const dropped = new Set(this.#unlisted.values().filter(({ source }) => failed.has(source)));
    this.#unlisted.clear();
    this.#failures.push(...failures);
    this.#finished = this.#finished.filter((copy) => !dropped.has(copy));
    this.#history = { ...this.#history, copies: this.#history.copies.filter((copy) => !dropped.has(copy)) };
  }

  #withLastBackups(saved: Entry, entry: Entry | undefined): Entry {
    if (saved.unreadable === undefined) return saved;
    const previous = this.#previous && entry ? { catalog: this.#previous.snapshot, entry } : null;
    return { ...saved, unreadable: withLastBackups(saved.unreadable, previous) };
  }

  async #storeCatalog(): Promise<Pick<StoredBackup, "id" | "catalog" | "history">> {
    const work = this.#work;
    await this.#dropUnapproved();
    const startedAt = work.now();
    const previous = this.#previous?.catalog;
    const unsaved = [
      ...this.#failures,
      ...this.#pending.map(({ source }) => ({ source, error: unfinishedText })),
    ];
    const stages = [...this.#stages.values()].filter((one) =>
      unsaved.some(({ source }) => matches(one.source, source)),
    );
    const holds = work.readHolds?.() ?? [];
    const header = {
      run: this.#progress.run,
      cluster: work.clusterName,
      at: this.#progress.at,
      users: this.#inventory.users ?? previous?.users ?? [],
      s3Users: this.#inventory.s3Users ?? previous?.s3Users ?? [],
      failures: [...unsaved, ...incompleteCopies(this.#finished)],
      ...(stages.length > 0 && { stages }),
      ...(holds.length > 0 && { holds }),
    };
    await work.confirm();
    const stored = await saveCatalog(this.#history, header, work);
    this.#history = stored.history;
    this.#catalogStoredAt = work.now();
    this.#catalogs += 1;
    this.#catalogGapMs = Math.max(
      shortestCatalogGapMs,
      gapPerCatalogTime * (this.#catalogStoredAt - startedAt),
    );
    work.onCatalog(stored.catalog);
    return stored;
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

interface SourceRequest extends Pick<Saving, "stage" | "listedParent"> {
  readonly parent: string | undefined;
  readonly show: Show;
}

/** restic reports a damaged directory of the parent as unreadable. Only listing the parent reveals that cause. */
async function saveDespiteDamagedParent(
  one: BackupSource,
  request: SourceRequest,
  work: BackupWork,
): ReturnType<typeof saveSource> {
  if (request.listedParent !== undefined) {
    const saved = await saveSource(one, request, work).catch((error: unknown) => {
      if (exitCodeOf(error) !== exitCodes.incomplete) throw error;
      return null;
    });
    if (saved !== null && saved.unreadable === undefined) return saved;
  }
  return saveSource(one, { ...request, listedParent: undefined }, work);
}

async function saveSource(
  one: BackupSource,
  { parent, listedParent, stage, show }: SourceRequest,
  { repository, host, now, losses = () => [] }: BackupWork,
): Promise<Entry & Saved & { identity: string; addedBytes: number }> {
  const { source, definition, sourceId, partOf } = one;
  const at = new Date(now()).toISOString();
  const identity = tags.identity(randomBytes(6).toString("hex"));
  const options = [`--host=${host}`, ...[tags.source(source), identity].map((tag) => `--tag=${tag}`)];
  const timeLeft = timeLeftEstimator(now);
  let last: unknown;
  let shown = "";
  const earlierLosses = losses();
  const read = await one.save({
    repository,
    restic: repository.restic("backup", ...options, parent === undefined ? "--force" : `--parent=${parent}`),
    stage,
    listedParent,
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
  const saved = withLosses(read, one, earlierLosses, losses());
  const ids = { ...(sourceId && { sourceId }), ...(partOf && { partOf }) };
  return { source, ...ids, definition, at, ...saved, ...summaryOf(last), identity, removed: false };
}
