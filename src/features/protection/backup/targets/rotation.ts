import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "#errors/microceph-error.ts";
import { ignoring, listIfPresent } from "#files/if-present.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { requireDiskOf, useRepository } from "../access.ts";
import { fileSystemIn } from "../disks/disk-mounts.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import { dueOperation } from "../schedule.ts";
import { BackupTurns, turnOf } from "../turns.ts";
import {
  changePassphrase,
  type DiskWork,
  ignoreWrongPassphrase,
  publishPassphrases,
  secretsOfDisks,
} from "./passphrase.ts";
import {
  disksIn,
  disksOf,
  faultOf,
  runnerEntry,
  settingsEntry,
  stateEntry,
  switchDisk,
  type Target,
  targetNamed,
  targetsIn,
} from "./stored-targets.ts";
import { forgetDisk } from "./targets.ts";

const pollIntervalMs = 10_000;

/** Chooses a disk that has work due. An interrupted operation comes first, and then the oldest backup. */
function longestDue(disks: readonly Target[], now: number): Target | undefined {
  const rank = ({ state }: Target): string => (state.running === null ? `1 ${state.attemptedAt ?? ""}` : "0");
  const due = disks.filter((disk) => dueOperation(disk, now) !== null);
  return due.sort((a, b) => rank(a).localeCompare(rank(b)))[0];
}

/** On a target's runner: uses whichever of the target's disks is connected. */
export class DiskRotation implements Resident {
  readonly #node: NodeContext;
  readonly #task: PeriodicTask;
  /** The repository last seen at each mount point. restic needs half a second to read its ID, and wakes the disk. */
  readonly #identified = new Map<string, { readonly key: string; readonly id: string | undefined }>();
  /** By target, which disks were known and connected when their passphrases were last reconciled. */
  readonly #reconciled = new Map<string, string>();

  constructor(node: NodeContext) {
    this.#node = node;
    this.#task = new PeriodicTask(
      (signal) => this.reconcile(signal),
      (error) => node.log.warn({ error: messageOf(error) }, "could not check for a swap of backup disks"),
    ).start(pollIntervalMs);
  }

  async follow(): Promise<void> {}

  stop(): Promise<void> {
    return this.#task.stop();
  }

  async reconcile(signal: AbortSignal): Promise<void> {
    const daemon = this.#node;
    const { cluster } = daemon;
    if (cluster === null || cluster.document.refetching) return;
    const work = (): DiskWork => ({ cluster, daemon, ceph: commandsOf(cluster), signal });
    const turns = daemon.resident(BackupTurns);
    for (const { name, runner, otherDisks = [], state } of targetsIn(cluster)) {
      const hasWork = otherDisks.length > 0 || state.passphrase === "old";
      if (runner === cluster.self && hasWork && !turns.isHeld(turnOf(name)))
        await turns.run([turnOf(name)], () => this.#reconcileTarget(work(), name));
    }
    // When an earlier version removes a target, it deletes only the credentials of the disk in use.
    const { services } = cluster.document.view();
    for (const [id, state] of stateEntry.all(services)) {
      if (state.disk === undefined || runnerEntry.get(services, id)?.node !== cluster.self) continue;
      const { name } = state.disk;
      const isUnreadable = services[settingsEntry.keyOf(name)] != null && !settingsEntry.get(services, name);
      if (!isUnreadable && !disksIn(cluster).some((one) => one.id === id))
        await forgetDisk(work(), { ...state.disk, state });
    }
  }

  async #reconcileTarget(work: DiskWork, name: string): Promise<void> {
    const target = targetNamed(work.cluster, name);
    const connected = await this.connectedDisks(work, target);
    this.#switchTo(work, target, longestDue(connected, work.daemon.now()) ?? connected[0]);
    const key = JSON.stringify([disksOf(target), connected].map((disks) => disks.map(({ id }) => id).sort()));
    if (this.#reconciled.get(name) !== key && (await this.finishUnlessRestoring(work, name)))
      this.#reconciled.set(name, key);
  }

  /**
   * Switches to a connected disk if the disk in use is absent. A backup also goes to the disk that has waited longest,
   * because no poll may fall between two long backups, or else to a disk that has failed. The caller holds the target's turn.
   */
  async useConnectedDisk(
    work: DiskWork,
    { name, id, skipped }: Pick<Target, "name" | "id"> & { readonly skipped?: string | undefined },
    isForBackup = false,
  ): Promise<Target> {
    const target = targetNamed(work.cluster, name, id);
    const all = target.otherDisks?.length ? await this.connectedDisks(work, target) : [];
    const connected = all.filter((disk) => disk.id !== skipped);
    const due = longestDue(connected, work.daemon.now()) ?? connected.find(faultOf);
    this.#switchTo(work, target, (isForBackup ? due : undefined) ?? connected[0]);
    return targetNamed(work.cluster, name, id);
  }

  #switchTo({ cluster, daemon }: DiskWork, { name, id }: Target, chosen: Target | undefined): void {
    // The owner may have changed the target while its disks were being identified.
    const target = targetNamed(cluster, name);
    const disk = target.otherDisks?.find((one) => one.id === chosen?.id);
    if (disk !== undefined && target.id === id) switchDisk(cluster, target, disk, daemon.now());
  }

  /** The connected disk that has this restic snapshot, or else the newest backup. Damaged disks come last. */
  async diskToRead(work: DiskWork, target: Target, snapshot?: string): Promise<Target> {
    if (!target.otherDisks?.length) return target;
    const rank = ({ state }: Target): string =>
      `${Number(state.damage === null)} ${state.lastSuccessAt ?? ""}`;
    const disks = (await this.connectedDisks(work, target)).sort((a, b) => rank(b).localeCompare(rank(a)));
    for (const disk of disks) {
      if (snapshot === undefined) break;
      if ((await listIfPresent(join(disk.url, "snapshots"))).some((file) => file.startsWith(snapshot)))
        return disk;
    }
    return disks[0] ?? target;
  }

  /** Returns false if a restore is running, which may be using an old passphrase. The caller holds the target's turn. */
  async finishUnlessRestoring(work: DiskWork, name: string): Promise<boolean> {
    const turns = work.daemon.resident(BackupTurns);
    if (turns.isHeld("restore")) return false;
    await turns.run(["restore"], () => this.finishPassphraseChanges(work, name));
    return true;
  }

  /** A disk on which the change fails stays usable and marked, and its next operation tries again. */
  async finishPassphraseChanges(work: DiskWork, name: string): Promise<void> {
    const target = targetNamed(work.cluster, name);
    for (const [id, { next_passphrase: next }] of await secretsOfDisks(work, disksOf(target))) {
      if (next === undefined) continue;
      const disk = (await this.connectedDisks(work, target)).find((one) => one.id === id);
      if (disk === undefined) continue;
      await changePassphrase(work, disk, next).catch((error: unknown) => {
        work.signal.throwIfAborted();
        work.daemon.log.warn({ error: messageOf(error) }, "could not change the passphrase of a backup disk");
      });
    }
    await publishPassphrases(work, name);
  }

  /** The disk in use comes first, if it is connected. */
  async connectedDisks(work: DiskWork, target: Target): Promise<Target[]> {
    const connected: Target[] = [];
    for (const disk of target.runner === work.cluster.self ? disksOf(target) : []) {
      try {
        await requireDiskOf(work, disk);
        if (fileSystemIn(disk.url) !== null || disk.repositoryId === (await this.#repositoryAt(work, target)))
          connected.push(disk);
      } catch (error) {
        if (!concernsTarget(error)) throw error;
      }
    }
    return connected;
  }

  /** The ID of the repository at the owner's mount point; undefined if no stored passphrase opens one. */
  async #repositoryAt(work: DiskWork, target: Target): Promise<string | undefined> {
    // The mount of an unplugged disk answers with EIO.
    const config = await readFile(join(target.url, "config"), "base64").catch(ignoring("ENOENT", "EIO"));
    if (config === undefined) return undefined;
    const key = [config, ...disksOf(target).map(({ id }) => id)].join();
    const last = this.#identified.get(target.url);
    if (last?.key === key) return last.id;
    let id: string | undefined;
    for (const secrets of (await secretsOfDisks(work, disksOf(target))).values())
      id ??= await useRepository(work, { location: target, secrets }, (one) => one.id()).catch(
        ignoreWrongPassphrase,
      );
    this.#identified.set(target.url, { key, id });
    return id;
  }
}
