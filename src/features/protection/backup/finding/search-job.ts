import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { backupSnapshotName } from "#features/storage/share-volumes/previous-versions.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import {
  clientTime,
  type FileSource,
  fileSystemSource,
  hasFileSystem,
  shareSource,
} from "#features/storage/snapshots/sources.ts";
import { targetText } from "#features/storage/snapshots/target.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { hostOf, readSecrets, requireDiskOf, useRepository } from "../access.ts";
import { currentSnapshotId, matches } from "../catalog.ts";
import { dataBackupEndpoints, type FileSearch, type FileVersion, fileSearch } from "../contract.ts";
import { catalogUnlessDamaged, isListedIn, keyOf, readHistory, sourceIdOf } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import { backupsOf, catalogsOf, newestCatalogs } from "../restic/tags.ts";
import { DiskRotation } from "../targets/rotation.ts";
import { disksOf, type Target, targetNamed } from "../targets/stored-targets.ts";
import { watched } from "../watched.ts";

/** The result is stored with the job, and nobody reads a longer list. */
const mostVersions = 100;
/** How far Ceph's recursive change time of a directory may lag behind a change. */
const marginSeconds = 120;

const taskResult = z.array(
  z.object({
    path: z.string(),
    bytes: z.number().nullable(),
    seconds: z.number(),
    snapshot: z.string().nullable().default(null),
    taken: z.number().default(0),
  }),
);
const taskProgress = z.object({ names: z.number() });

/** One search of the cluster, or of one backup target. What cannot be searched does not stop the rest. */
class Search {
  /** By the identity of the source, the path, the size and the time. */
  readonly versions = new Map<string, FileVersion>();
  readonly unsearched: string[] = [];
  readonly #request: FileSearch;
  readonly #work: CephWork;

  constructor(request: FileSearch, work: CephWork) {
    this.#request = request;
    this.#work = work;
  }

  get isFull(): boolean {
    return this.versions.size >= mostVersions;
  }

  async inCluster(): Promise<void> {
    const { cluster, signal } = this.#work;
    const { text, source: pattern } = this.#request;
    const fs = /^fs:(.*)/.exec(pattern)?.[1];
    const sources: FileSource[] = sharesOf(cluster.document.view().services).map(shareSource);
    if (fs !== undefined && (await hasFileSystem(cluster.deps.cephNode, fs, signal)))
      sources.push(fileSystemSource(fs));
    const selected = sources.filter(({ target }) => matches(targetText(target), pattern));
    if (selected.length === 0 && !pattern.endsWith("*"))
      this.unsearched.push(`The cluster has no ${pattern}. To search for several words, put them in quotes.`);
    for (const [index, { target, fs, root, live }] of selected.entries()) {
      const source = targetText(target);
      const bin = target.kind === "share" ? recycleBinName : null;
      await this.#attempt(`recycle bin and snapshots of ${source}`, async (place) => {
        const task = {
          name: "snapshots.search:in_cluster",
          request: {
            fs,
            root,
            live,
            bin,
            hidden: backupSnapshotName.source,
            text,
            limit: mostVersions,
            margin: marginSeconds,
          },
          onProgress: this.#progress(place, index / selected.length),
        };
        const call = { deadlineMs: Number.POSITIVE_INFINITY, signal };
        for (const found of taskResult.parse(await runAsAdmin(pathsOf(cluster), task, call))) {
          const { snapshot: id, taken } = found;
          this.#add(source, found, { source, copy: id === null ? null : { id, at: clientTime(taken) } });
        }
      });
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
    const copies = histories
      .flatMap(({ host, copies }) => copies.map((entry) => ({ entry, host })))
      .filter(({ entry }) => matches(entry.source, pattern))
      .sort((a, b) => b.entry.at.localeCompare(a.entry.at));
    for (const [index, { entry, host }] of copies.entries()) {
      const { source, at, path: root, removed } = entry;
      const id = currentSnapshotId(entry, snapshots);
      if (id === undefined) continue;
      const place = `copy of ${source} from ${at.slice(0, 10)} in the ${disk}`;
      const searchCopy = async (): Promise<void> => {
        const request = {
          restic: repository.restic("--no-lock"),
          snapshot: id,
          root,
          text,
          limit: mostVersions,
        };
        const onMessage = this.#progress(place, index / copies.length);
        const result = await repository.run({ name: "snapshots.search:in_backup", request }, { onMessage });
        const versions = taskResult.parse(result);
        if (versions.length === 0) return;
        const backup = backupsOf(snapshots).findLast((one) => one.host === host && isListedIn(entry, one));
        const catalog = backup && (await catalogUnlessDamaged(repository, backup.id));
        // A copy that has outlived its backup is restored by its own ID.
        const isListed = catalog?.entries.some((one) => keyOf(one) === keyOf(entry) && !one.removed);
        const former = removed || host !== hostOf(this.#work.cluster);
        const copy = { id: backup && isListed ? backup.id : id, at, target, former };
        for (const found of versions) this.#add(sourceIdOf(entry), found, { source, copy });
      };
      await this.#attempt(place, searchCopy, concernsTarget);
    }
  }

  /** @param isFatal whether the error would repeat for the remaining places, so that the caller has to report it */
  async #attempt(
    place: string,
    search: (place: string) => Promise<void>,
    isFatal?: (error: unknown) => boolean,
  ): Promise<void> {
    if (this.isFull) return;
    try {
      await search(place);
    } catch (error) {
      if (this.#work.signal.aborted || isFatal?.(error)) throw error;
      this.unsearched.push(`The ${place} could not be searched: ${messageOf(error).slice(0, 300)}`);
    }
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
    { path, bytes, seconds }: z.output<typeof taskResult>[number],
    place: Pick<FileVersion, "source" | "copy">,
  ): void {
    const key = JSON.stringify([sourceId, path, bytes, seconds]);
    if (!this.versions.has(key) && !this.isFull)
      this.versions.set(key, { ...place, path, bytes, modified_at: clientTime(seconds) });
  }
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
        await (from === undefined ? search.inCluster() : search.inTarget(targetNamed(job.cluster, from)));
        const versions = [...search.versions.values()].sort((a, b) =>
          `${a.source}/${a.path}`.localeCompare(`${b.source}/${b.path}`),
        );
        const rest = `The search of ${from ?? "the cluster"} stopped after ${mostVersions} versions. To see others, type more of the name, or add the name of a folder.`;
        return { versions, unsearched: [...search.unsearched, ...(search.isFull ? [rest] : [])] };
      },
    ),
});
