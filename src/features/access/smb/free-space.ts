import { readdir, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { writeIfChanged } from "#ceph/config/write-conf.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { readShares } from "#features/storage/share-volumes/readings.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { smbKind } from "./kind.ts";
import { workDirectory } from "./samba.ts";
import { spaceFile } from "./samba-config.ts";
import { desiredOf } from "./served.ts";
import { spaceFunction, spaceFunctionText } from "./space-function.ts";

const intervalMs = 10_000;
const callTimeoutMs = 20_000;
/** A share's pool changes rarely, and reading it costs a request to the metadata server. */
const poolAgeMs = 300_000;

/** Stores a correction for each share on this node's gateway. Samba applies it to the free space that CephFS reports. */
export class FreeSpace implements Resident {
  readonly #node: NodeContext;
  readonly #task: PeriodicTask;
  /** What the files were last computed from. */
  #applied: { readonly snapshot: unknown; readonly inputs: string } | null = null;
  /** By the share's directory and the data pools of its file system. */
  readonly #pools = new Map<string, string | undefined>();
  #poolsSince = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#task = new PeriodicTask(
      (signal) => this.#update(signal),
      (error) => node.log.debug({ error: messageOf(error) }, "could not update the shares' free space"),
    );
  }

  async follow(): Promise<void> {
    const isHere = this.#node.cluster?.deps.cephNode.daemons.of(smbKind).isHere;
    if (this.#isStopped || !isHere) return void this.#task.stop();
    if (!this.#task.isStarted) this.#task.start(intervalMs);
    this.#task.trigger();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#task.stop();
  }

  async #update(signal: AbortSignal): Promise<void> {
    const { cluster } = this.#node;
    if (cluster === null) return;
    const watch = memberWatchOf(this.#node);
    // In a large cluster, a member keeps its reading current only while somebody asks for it.
    watch.headroom();
    const { snapshot } = watch;
    const { shares } = desiredOf(cluster.document.view().services);
    if (snapshot === null || shares[0] === undefined) return;
    const work = workDirectory({ paths: pathsOf(cluster), handle: cluster.handle });
    const directory = dirname(spaceFile(work, shares[0]));
    const { pools } = watch.assessment().report;
    const figures = [shares.map(({ path }) => path), pools.map(({ writableBytes }) => writableBytes)];
    // Each start of the gateway deletes the files.
    const inputsNow = async (): Promise<string> => JSON.stringify([figures, await readdir(directory)]);
    if (this.#applied?.snapshot === snapshot && this.#applied.inputs === (await inputsNow())) return;

    const ceph = commandsOf(cluster);
    const call = { deadlineMs: callTimeoutMs, signal };
    const fileSystems = await fileSystemsOf(ceph, call);
    if (cluster.deps.steadyNow() - this.#poolsSince > poolAgeMs) this.#pools.clear();
    if (this.#pools.size === 0) this.#poolsSince = cluster.deps.steadyNow();
    const dataOf = ({ fs }: Share): readonly number[] =>
      fileSystems.find(({ name }) => name === fs)?.data ?? [];
    const keyOf = (share: Share): string => `${share.path} ${dataOf(share)}`;
    const unread = shares.filter((share) => dataOf(share).length > 1 && !this.#pools.has(keyOf(share)));
    const readings = await readShares(cluster.deps.cephNode, unread, call);
    for (const [at, share] of unread.entries())
      if (readings[at] !== undefined) this.#pools.set(keyOf(share), readings[at]?.pool);
    for (const share of shares) {
      const data = dataOf(share);
      const name =
        data.length < 2
          ? snapshot.pools.find(({ id }) => id === data[0])?.name
          : this.#pools.get(keyOf(share));
      const writable = pools.find(({ pool }) => pool === name)?.writableBytes ?? null;
      const correction = spaceFunction(snapshot, name, writable, data.length);
      if (correction !== null)
        await writeIfChanged(spaceFile(work, share), spaceFunctionText(correction), 0o644);
    }
    const used = new Set(shares.map((share) => basename(spaceFile(work, share))));
    for (const file of await readdir(directory)) if (!used.has(file)) await rm(join(directory, file));
    if (!readings.includes(undefined)) this.#applied = { snapshot, inputs: await inputsNow() };
  }
}
