import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { allKeptFiles } from "#features/access/shares/checks.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { hasName, type KeptFiles } from "#features/storage/share-volumes/kept-files.ts";
import { backupSnapshotName } from "#features/storage/share-volumes/previous-versions.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import { SearchTurns } from "#features/storage/snapshots/search-turns.ts";
import {
  clientTime,
  type FileSource,
  fileSystemSource,
  hasFileSystem,
  shareSource,
} from "#features/storage/snapshots/sources.ts";
import { targetText } from "#features/storage/snapshots/target.ts";
import { counted } from "#ids/counted.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { withDeadline } from "#process/deadline.ts";
import { hostOf, readSecrets, requireDiskOf, useRepository } from "../access.ts";
import { type Entry, matches } from "../catalog.ts";
import { dataBackupEndpoints, type FileSearch, type FileVersion, fileSearch } from "../contract.ts";
import { catalogUnlessDamaged, isListedIn, keyOf, lastCopies, readHistory, sourceIdOf } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import { backupsOf, catalogsOf, type ListedSnapshot, newestCatalogs } from "../restic/tags.ts";
import { presentSource } from "../sources/identity.ts";
import { DiskRotation } from "../targets/rotation.ts";
import { disksOf, type Target, targetNamed } from "../targets/stored-targets.ts";
import { watched } from "../watched.ts";

/** The result is stored with the job, and nobody reads a longer list. */
const mostVersions = 100;
const mostFailures = 20;
/** Linux limits the length of a command line, which names each snapshot. */
const snapshotsPerProgram = 12_000;
/** How far Ceph's recursive change time of a directory may lag behind a change. */
const marginSeconds = 120;
/** A manager that does not answer must not hold back the versions that were already found. */
const listTimeoutMs = 30_000;

const taskResult = z.array(
  z.object({
    path: z.string(),
    bytes: z.number().nullable(),
    seconds: z.number(),
    snapshot: z.string().nullable().default(null),
    taken: z.number().default(0),
  }),
);
type Found = z.output<typeof taskResult>;
const taskProgress = z.object({ names: z.number() });
const listedSnapshots = z.object({ snapshots: z.number() });
const searchedSource = z.object({ versions: taskResult, failure: z.string().nullable() });

/** A copy in a repository, with the snapshot that has its data now. */
interface StoredCopy {
  readonly entry: Entry;
  readonly host: string;
  readonly snapshot: ListedSnapshot;
}

/** A share, a file system, or the files of a removed share. */
interface SearchedFiles extends Pick<FileSource, "fs" | "root"> {
  readonly mirroredFrom?: string | undefined;
  readonly source: string;
  /** Null for a removed share, whose present files are searched too. */
  readonly live: string | null;
  readonly bin: string | null;
}

function searchedFiles({ target, fs, root, live }: FileSource): SearchedFiles {
  return { source: targetText(target), fs, root, live, bin: target.kind === "share" ? recycleBinName : null };
}

function keptSource({ name, id }: KeptFiles): string {
  return `share:${name ?? id}`;
}

function keptFiles(kept: KeptFiles): SearchedFiles {
  return {
    source: keptSource(kept),
    fs: kept.fs,
    root: `${sharesDirectory}/${kept.id}`,
    mirroredFrom: kept.mirroredFrom,
    live: null,
    bin: null,
  };
}

/** One search of the cluster, or of one backup target. What cannot be searched does not stop the rest. */
class Search {
  /** By the identity of the source, the path, the size and the time. */
  readonly versions = new Map<string, FileVersion>();
  readonly unsearched: string[] = [];
  #failures = 0;
  readonly #request: FileSearch;
  readonly #work: CephWork;

  constructor(request: FileSearch, work: CephWork) {
    this.#request = request;
    this.#work = work;
  }

  get isFull(): boolean {
    return this.versions.size >= mostVersions;
  }

  /** The number of failures that `unsearched` leaves out. */
  get furtherFailures(): number {
    return Math.max(0, this.#failures - mostFailures);
  }

  async inCluster(): Promise<void> {
    const { cluster, signal } = this.#work;
    const { source: pattern } = this.#request;
    const fs = /^fs:(.*)/.exec(pattern)?.[1];
    const sources: FileSource[] = sharesOf(cluster.document.view().services).map(shareSource);
    if (fs !== undefined && (await hasFileSystem(cluster.deps.cephNode, fs, signal)))
      sources.push(fileSystemSource(fs));
    const selected = sources.filter(({ target }) => matches(targetText(target), pattern));
    await this.#inSources(selected.map(searchedFiles));
    const isWildcard = pattern.endsWith("*");
    if (selected.length > 0 && !isWildcard) return;
    await this.#attempt("files of removed shares", async () => {
      const list = (stop: AbortSignal): Promise<KeptFiles[]> => allKeptFiles({ ...this.#work, signal: stop });
      const limit = { deadlineMs: listTimeoutMs, signal };
      const kept = fs === undefined ? await withDeadline(limit, "listing the removed shares", list) : [];
      const named = kept.filter(
        (one) => matches(keptSource(one), pattern) || hasName(one, pattern.slice("share:".length)),
      );
      if (named.length === 0 && !isWildcard)
        this.unsearched.push(
          `The cluster has no ${pattern}. To search for several words, put them in quotes.`,
        );
      await this.#inSources(named.map(keptFiles));
    });
  }

  async #inSources(selected: readonly SearchedFiles[]): Promise<void> {
    let done = 0;
    for (const [fs, group] of Map.groupBy(selected, (one) => one.fs)) {
      if (this.isFull) return;
      await this.#inFileSystem(fs, group, (index) => (done + index) / selected.length);
      done += group.length;
    }
  }

  async #inFileSystem(
    fs: string,
    sources: readonly SearchedFiles[],
    fractionAt: (index: number) => number,
  ): Promise<void> {
    const { cluster, signal } = this.#work;
    const names = sources.map(({ source }) => source);
    const placeOf = (index: number): string => `recycle bin and snapshots of ${names[index]}`;
    let index = 0;
    let isMounted = false;
    let onStatus = this.#progress(placeOf(0), fractionAt(0));
    const onProgress = (message: unknown): void => {
      const [files, searched] = [sources[index], searchedSource.safeParse(message).data];
      isMounted = true;
      onStatus(message);
      if (files === undefined || searched === undefined) return;
      const { source, root, live, mirroredFrom } = files;
      const kept = live === null && { kept_in: fs, ...(mirroredFrom && { mirrored_from: mirroredFrom }) };
      for (const found of searched.versions) {
        const { snapshot: id, taken } = found;
        const copy = id === null ? null : { id, at: clientTime(taken) };
        this.#add(`${fs} ${root}`, found, { source, copy, ...kept });
      }
      if (searched.failure !== null) this.#fail(placeOf(index), searched.failure);
      index += 1;
      if (index < names.length) onStatus = this.#progress(placeOf(index), fractionAt(index));
    };
    const request = {
      fs,
      sources: sources.map(({ root, live, bin }) => ({ root, live, bin })),
      hidden: backupSnapshotName.source,
      text: this.#request.text,
      limit: mostVersions - this.versions.size,
      margin: marginSeconds,
    };
    const task = { name: "snapshots.search:in_cluster", request, onProgress };
    try {
      await runAsAdmin(pathsOf(cluster), task, { deadlineMs: Number.POSITIVE_INFINITY, signal });
    } catch (error) {
      if (signal.aborted) throw error;
      // If the task has crashed at one source, another task continues with the next source.
      const failed = isMounted ? Math.min(index + 1, names.length) : names.length;
      for (; index < failed; index += 1) this.#fail(placeOf(index), messageOf(error));
      if (index < names.length && !this.isFull)
        await this.#inFileSystem(fs, sources.slice(index), (later) => fractionAt(index + later));
    }
  }

  async inTarget(target: Target): Promise<void> {
    const work = this.#work;
    const disks = disksOf(target);
    const connected =
      disks.length > 1 ? await work.daemon.resident(DiskRotation).connectedDisks(work, target) : disks;
    for (const disk of disks) {
      const place =
        disks.length > 1 ? `backup disk ${disk.id} of ${target.name}` : `backup target ${target.name}`;
      if (!connected.some(({ id }) => id === disk.id))
        this.unsearched.push(`The ${place} was not searched, because it is not connected.`);
      else
        await this.#attempt(place, async () => {
          await requireDiskOf(work, disk);
          const access = { location: disk, secrets: await readSecrets(work, disk.id) };
          await useRepository(work, access, (repository) =>
            this.#inRepository(repository, target.name, place),
          );
        });
    }
  }

  /** After a rebuild, the older backups belong to the lost cluster, so the copies of all clusters count. */
  async #inRepository(repository: Repository, target: string, disk: string): Promise<void> {
    const { text, source: pattern } = this.#request;
    const snapshots = await repository.snapshots();
    const histories = [];
    for (const { host } of newestCatalogs(snapshots))
      histories.push(await readHistory(repository, snapshots, host));
    const read = histories.flatMap(({ merged }) => merged);
    if (repository.hasUnreadableSnapshots || catalogsOf(snapshots).some(({ id }) => !read.includes(id)))
      this.unsearched.push(`Some backups in the ${disk} were not searched, because they are damaged.`);
    const byKey = new Map(
      snapshots.toReversed().flatMap((one) => [one.id, ...one.tags].map((key) => [key, one])),
    );
    const { services } = this.#work.cluster.document.view();
    const copies = histories
      .flatMap(({ host, copies }) => {
        // A renamed source is also found by its last name, and by its present one.
        const named = lastCopies(copies).filter((last) =>
          [last.source, presentSource(services, last)].some((name) => matches(name, pattern)),
        );
        const ids = new Set(named.map(sourceIdOf));
        return copies.flatMap((entry): StoredCopy[] => {
          const snapshot = byKey.get(entry.snapshot) ?? byKey.get(keyOf(entry));
          const isWanted = ids.has(sourceIdOf(entry)) || matches(entry.source, pattern);
          return snapshot && isWanted ? [{ entry, host, snapshot }] : [];
        });
      })
      .sort((a, b) => b.entry.at.localeCompare(a.entry.at));
    const request = { restic: repository.restic("--no-lock"), text, limit: mostVersions };
    const byTree = await this.#inTrees(repository, request, copies, disk);
    const restorableId = restorableIds(repository, snapshots);
    for (const [index, stored] of copies.entries()) {
      const { entry, host, snapshot } = stored;
      const { source, at, removed } = entry;
      const place = `copy of ${source} from ${at.slice(0, 10)} in the ${disk}`;
      // Only a search of a single snapshot tells why that snapshot cannot be read.
      const searchAlone = async (): Promise<Found> => {
        const task = { name: "snapshots.search:in_backup", request: { ...request, snapshot: snapshot.id } };
        const onMessage = this.#progress(place, index / copies.length);
        return taskResult.parse(await repository.run(task, { onMessage }));
      };
      const searchCopy = async (): Promise<void> => {
        const versions = await byTree.getOrInsertComputed(snapshot.tree, searchAlone);
        if (versions.every((found) => this.versions.has(versionKey(sourceIdOf(entry), found)))) return;
        const former = removed || host !== hostOf(this.#work.cluster);
        const present = presentSource(services, entry);
        const copy = {
          id: await restorableId(stored),
          at,
          target,
          former,
          ...(present !== source && { renamed_to: present }),
        };
        for (const found of versions) this.#add(sourceIdOf(entry), found, { source, copy });
      };
      await this.#attempt(place, searchCopy, concernsTarget);
    }
  }

  /** Searches each distinct tree once. The result lacks the trees that were not read completely. */
  async #inTrees(
    repository: Repository,
    request: object,
    copies: readonly StoredCopy[],
    disk: string,
  ): Promise<Map<string, Promise<Found>>> {
    const distinct = [...Map.groupBy(copies, ({ snapshot }) => snapshot.tree).values()].flatMap(
      ([newest]) => newest?.snapshot ?? [],
    );
    const byTree = new Map<string, Promise<Found>>();
    for (let first = 0; first < distinct.length; first += snapshotsPerProgram) {
      const group = distinct.slice(first, first + snapshotsPerProgram);
      let onStatus = this.#progress(disk, first / distinct.length);
      const onMessage = (message: unknown): void => {
        const count = listedSnapshots.safeParse(message).data?.snapshots;
        if (count === undefined) onStatus(message);
        else onStatus = this.#progress(disk, (first + count) / distinct.length);
      };
      const snapshots = group.map(({ fullId }) => fullId);
      const result = await repository
        .run({ name: "snapshots.search:in_backups", request: { ...request, snapshots } }, { onMessage })
        .catch((error: unknown) => {
          if (this.#work.signal.aborted || concernsTarget(error)) throw error;
          return {};
        });
      const bySnapshot = z.record(z.string(), taskResult).parse(result);
      for (const { fullId, tree } of group) {
        const versions = bySnapshot[fullId];
        if (versions !== undefined) byTree.set(tree, Promise.resolve(versions));
      }
    }
    return byTree;
  }

  /** @param isFatal whether the error would repeat for the remaining places, so that the caller has to report it */
  async #attempt(
    place: string,
    search: () => Promise<void>,
    isFatal?: (error: unknown) => boolean,
  ): Promise<void> {
    if (this.isFull) return;
    try {
      await search();
    } catch (error) {
      if (this.#work.signal.aborted || isFatal?.(error)) throw error;
      this.#fail(place, messageOf(error));
    }
  }

  #fail(place: string, reason: string): void {
    this.#failures += 1;
    if (this.#failures <= mostFailures)
      this.unsearched.push(`The ${place} could not be searched: ${reason.slice(0, 300)}`);
  }

  #progress(place: string, fraction: number): (message: unknown) => void {
    const report = (detail: string): void =>
      this.#work.report(Math.floor(100 * fraction), `searching the ${place}${detail}`);
    report("");
    return (message) => {
      const names = taskProgress.safeParse(message).data?.names;
      if (names !== undefined) report(`: ${names.toLocaleString("en")} names`);
    };
  }

  /** The copies arrive newest first, so each version is listed with the newest copy that has it. */
  #add(
    sourceId: string,
    found: Found[number],
    place: Pick<FileVersion, "source" | "copy" | "kept_in" | "mirrored_from">,
  ): void {
    const key = versionKey(sourceId, found);
    const { path, bytes, seconds } = found;
    if (!this.versions.has(key) && !this.isFull)
      this.versions.set(key, { ...place, path, bytes, modified_at: clientTime(seconds) });
  }
}

function versionKey(sourceId: string, { path, bytes, seconds }: Found[number]): string {
  return JSON.stringify([sourceId, path, bytes, seconds]);
}

/** Returns a function that gives the ID by which a copy is restored. It reads each backup's catalog at most once. */
function restorableIds(
  repository: Repository,
  snapshots: readonly ListedSnapshot[],
): (copy: StoredCopy) => Promise<string> {
  const backups = backupsOf(snapshots);
  const keysByBackup = new Map<string, Promise<Set<string>>>();
  const keysIn = async (id: string): Promise<Set<string>> => {
    const { entries = [] } = (await catalogUnlessDamaged(repository, id)) ?? {};
    return new Set(entries.filter(({ removed }) => !removed).map(keyOf));
  };
  return async ({ entry, host, snapshot }) => {
    const backup = backups.findLast((one) => one.host === host && isListedIn(entry, one));
    const keys = backup && (await keysByBackup.getOrInsertComputed(backup.id, keysIn));
    // A copy that has outlived its backup is restored by its own ID.
    return backup && keys?.has(keyOf(entry)) ? backup.id : snapshot.id;
  };
}

export const searchJob = defineJob({
  kind: "backup.find",
  topic: null,
  request: fileSearch,
  result: dataBackupEndpoints.findFiles.result,
  needs: "ceph",
  cancellable: true,
  run: (request, job) =>
    watched(
      job,
      async () => undefined,
      async (signal) => {
        const search = new Search(request, { ...job, signal });
        const { from } = request;
        await job.daemon.resident(SearchTurns).run(
          () => (from === undefined ? search.inCluster() : search.inTarget(targetNamed(job.cluster, from))),
          (step) => job.report(0, step),
          signal,
        );
        const versions = [...search.versions.values()].sort((a, b) =>
          `${a.source}/${a.path}`.localeCompare(`${b.source}/${b.path}`),
        );
        const rest = `The search of ${from ?? "the cluster"} stopped after ${mostVersions} versions. To see others, type more of the name, or add the name of a folder.`;
        const { unsearched, furtherFailures: further } = search;
        if (further > 0) unsearched.push(`${counted(further, "other place")} could not be searched either.`);
        return { versions, unsearched: [...unsearched, ...(search.isFull ? [rest] : [])] };
      },
    ),
});
