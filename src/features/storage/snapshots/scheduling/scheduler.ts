import { isDeepStrictEqual } from "node:util";
import type { CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { heldSnapshots } from "#features/storage/share-volumes/change-holds.ts";
import { idOfShare, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { subvolumeDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import type { HasClocks, WritesDocument, WritesLog } from "#node/member/member-roles.ts";
import type { QuorumView } from "#node/member/voting/quorum-view.ts";
import { withDeadline } from "#process/deadline.ts";
import { isRunning, type KnowsHolds, pruningHolds } from "../holds.ts";
import { originOf } from "../names.ts";
import { storedTarget } from "../share-targets.ts";
import { areSchedulesBlocked, dataPoolsOf, fullPools, type KnowsPools } from "../source-pools.ts";
import { cephOf, hasFileSystem, resolveSource, type Source } from "../sources.ts";
import { snapshotStore } from "../store.ts";
import { parseTarget, poolOf, type Target } from "../target.ts";
import { applySchedule, removeSchedule, scheduleFor } from "./ceph-schedule.ts";
import { CheckRound, type CheckUnchanged, type JoinRound, turnMs } from "./check-round.ts";
import { followRenames } from "./follow-renames.ts";
import { OutageWatch } from "./outage-watch.ts";
import { retainedByOthers } from "./policy-checks.ts";
import { futureSnapshots, parseKeep, totalRetained } from "./retention.ts";
import { dueSlot, dueSnapshot, runSlot, type Schedule } from "./slots.ts";
import { slowedTo } from "./stored-outage.ts";
import {
  findFuture,
  findPolicy,
  findProblem,
  futureEntry,
  keepInEffect,
  type Policy,
  type Problem,
  policiesOf,
  policyEntry,
  problemEntry,
  sharesToCheck,
  targetId,
} from "./stored-policies.ts";

export type SchedulerDeps = KnowsPools &
  WritesDocument &
  KnowsHolds &
  HasClocks &
  WritesLog & {
    readonly quorum: Pick<QuorumView, "report">;
    readonly cephView: { readonly answers: boolean; readonly stamp: string; readonly isResting?: boolean };
  };

/** Checks a share for a mass change, and records the holds that follow. */
type CheckShare = (id: string, signal: AbortSignal) => Promise<void>;

const retryMs = 30_000;
/** While snapshots from the future exist, the cluster checks this often whether the owner has removed them. */
const futureCheckMs = 5 * 60_000;
/** A failover of the manager or a metadata server is no reason for an incident. */
const patienceMs = 5 * 60_000;
/** These failures do not pass by themselves. */
const lastingCodes = ["NOT_FOUND", "SNAPSHOT_LIMIT", "SNAPSHOT_SCHEDULE_CONFLICT"] as const;
/** Nothing is pruned during a restore. The rest of Ceph's 100 snapshots is left for backups and safety snapshots. */
const mostDuringRestore = 90;

class PausedByRestore extends Error {}

interface Attempt {
  /** The policy, its holds, its slot, its image's pool and the full pools. Nothing is left to do until one of them changes. */
  readonly inputs: string;
  readonly failure?: { readonly since: number; readonly at: number };
}

/** Runs the snapshot policies on the leader. It keeps only a cache, so any member can take over at any moment. */
export class Scheduler {
  readonly #cluster: SchedulerDeps;
  readonly #attempts = new Map<string, Attempt>();
  /** For each ended or paused policy whose file system is missing, the stamp of Ceph's maps at the last check. */
  readonly #awaitedChanges = new Map<string, string>();
  /** The targets whose policies are being run. */
  readonly #running = new Set<string>();
  readonly #outages: OutageWatch;
  readonly #checkShare: CheckShare;
  readonly #round: CheckRound;
  /** When Ceph was last seen not to rest. */
  #activeAt = 0;

  constructor(cluster: SchedulerDeps, checkShare: CheckShare, checkUnchanged: CheckUnchanged) {
    this.#round = new CheckRound((names, signal) =>
      checkUnchanged(names, signal).catch((error: unknown) => {
        if (!signal.aborted)
          cluster.deps.log.warn({ error: messageOf(error) }, "could not check all shares at once");
        return new Set<string>();
      }),
    );
    this.#checkShare = checkShare;
    this.#cluster = cluster;
    this.#outages = new OutageWatch(cluster);
  }

  async run(signal: AbortSignal): Promise<void> {
    try {
      if (!this.#isLeader()) return this.#attempts.clear();
      for (const policy of policiesOf(this.#cluster.document.view().services)) {
        if (this.#isLeader() && this.#cluster.cephView.answers)
          await this.#takeTurn(storedTarget(this.#cluster.document.view().services, policy), signal);
        if (this.#isLeader() && this.#round.isOverdue) await this.#round.finish(signal);
      }
      if (this.#isLeader()) await this.#round.finish(signal);
    } finally {
      if (signal.aborted || !this.#isLeader()) this.#round.cancel();
    }
  }

  /** A policy of shares that outlasts its turn continues beside the others, until it ends or the signal aborts it. */
  async #takeTurn(target: Target, signal: AbortSignal): Promise<void> {
    const key = targetId(target);
    if (this.#running.has(key)) return;
    if (this.#sharesIn(target).length === 0) return this.#check(target, async (names) => [...names], signal);
    this.#running.add(key);
    await this.#round.takeTurn((join) =>
      this.#check(target, join, signal).finally(() => this.#running.delete(key)),
    );
  }

  async watchOutages(ceph: CephCommands | null, signal: AbortSignal): Promise<void> {
    if (!this.#isLeader()) return this.#outages.forget();
    if (ceph !== null && this.#cluster.cephView.answers) await this.#outages.run(ceph, signal);
  }

  #isLeader(): boolean {
    const { ok, holder } = this.#cluster.quorum.report();
    return ok && holder === this.#cluster.self;
  }

  #policy(target: Target): Policy | undefined {
    return findPolicy(this.#cluster.document.view().services, target);
  }

  #held(target: Target): string[] {
    return heldSnapshots(this.#cluster.document.view().services, target);
  }

  #sharesIn(target: Target): string[] {
    return sharesToCheck(this.#cluster.document.view().services, target);
  }

  async #check(target: Target, join: JoinRound, signal: AbortSignal): Promise<void> {
    const { document, deps } = this.#cluster;
    const policy = this.#policy(target);
    if (policy === undefined) return;
    const { services } = document.view();
    const text = keepInEffect(services, policy);
    const keep = text === null ? null : parseKeep(text);
    const schedule = keep && {
      keep,
      notBefore: policy.notBefore,
      isRunByCeph: policy.fs !== null,
      slowedTo: slowedTo(services, policy, keep),
    };
    const now = deps.now();
    if (!this.#cluster.cephView.isResting) this.#activeAt = now;
    // Unless that wakes the disks, a daily schedule is also checked every hour, so that its failure is noticed soon.
    const slot = schedule && [
      dueSlot(schedule, now),
      dueSlot({ ...schedule, keep: { h: 1 }, slowedTo: null }, this.#activeAt),
      findFuture(services, target) && Math.floor(now / futureCheckMs),
    ];
    const full = fullPools(this.#cluster).map(({ id }) => id);
    const { maps, stamp } = this.#cluster.cephView;
    const pool = target.kind === "image" && maps.pools.find(({ name }) => name === poolOf(target))?.id;
    const holds = [pruningHolds(this.#cluster, target), this.#held(target).length > 0];
    const inputs = JSON.stringify([policy, holds, slot, schedule, pool, full]);
    const key = targetId(target);
    const { inputs: before, failure } = this.#attempts.get(key) ?? {};
    const isCurrent = before === inputs && (this.#awaitedChanges.get(key) ?? stamp) === stamp;
    if (isCurrent && (failure === undefined || deps.steadyNow() - failure.at < retryMs)) return;
    this.#awaitedChanges.delete(key);
    try {
      if (schedule !== null && (await this.#followRenames(policy, signal))) {
        this.#attempts.delete(key);
        return await this.#check(target, join, signal);
      }
      await this.#apply(target, policy, schedule, join, signal);
      this.#attempts.set(key, { inputs });
      this.#report(target, undefined);
    } catch (error) {
      signal.throwIfAborted();
      const at = deps.steadyNow();
      const since = failure?.since ?? at;
      this.#attempts.set(key, { inputs, failure: { since, at } });
      if (failure === undefined)
        deps.log.warn({ target: policy.target, error: messageOf(error) }, "could not run a snapshot policy");
      if (at - since < patienceMs && !lastingCodes.some((code) => isMicrocephError(error, code))) return;
      this.#report(target, {
        reason: messageOf(error).slice(0, 300),
        isMissing: isMicrocephError(error, "NOT_FOUND"),
        isPaused: error instanceof PausedByRestore,
      });
    }
  }

  /** Returns true if a policy has changed. */
  async #followRenames(policy: Policy, signal: AbortSignal): Promise<boolean> {
    const { document } = this.#cluster;
    const before = policiesOf(document.view().services);
    const changes = await followRenames(this.#cluster, policy, signal);
    if (changes.length === 0) return false;
    if (!this.#isLeader()) throw new Error("this member is no longer the leader");
    // If the owner has changed a policy meanwhile, the changes are computed again.
    if (!isDeepStrictEqual(policiesOf(document.view().services), before)) return true;
    for (const one of changes) policyEntry.put(document, one, targetId(parseTarget(one.target)));
    return true;
  }

  /** The document keeps every change, so a reason that varies between attempts is written only once. */
  #report(target: Target, problem: Problem | undefined): void {
    const { document } = this.#cluster;
    const known = findProblem(document.view().services, target);
    if (known?.isMissing !== problem?.isMissing || known?.isPaused !== problem?.isPaused)
      problemEntry.put(document, problem ?? null, targetId(target));
  }

  #reportFuture(target: Target, names: readonly string[]): void {
    const { document } = this.#cluster;
    const newest = names.at(-1);
    const future = newest === undefined ? undefined : { count: names.length, newest };
    if (!isDeepStrictEqual(findFuture(document.view().services, target), future))
      futureEntry.put(document, future ?? null, targetId(target));
  }

  async #apply(
    target: Target,
    policy: Policy,
    schedule: Schedule | null,
    join: JoinRound,
    signal: AbortSignal,
  ): Promise<void> {
    const cluster = this.#cluster;
    const node = cluster.deps.cephNode;
    const isUnchanged = (): boolean => isDeepStrictEqual(this.#policy(target), policy);
    // Storage can be missing for a while, so its absence never ends a policy. `endPoliciesOn` does that after a removal.
    const lacksFileSystem = async (): Promise<boolean> =>
      policy.fs !== null && !(await hasFileSystem(node, policy.fs, signal));
    if (schedule === null && (await lacksFileSystem())) {
      // The file system could return with Ceph's schedule, which must then be removed.
      this.#awaitedChanges.set(targetId(target), cluster.cephView.stamp);
      return;
    }
    const isBlocked = policy.fs !== null && (await areSchedulesBlocked(cluster, policy.fs, signal));
    if (schedule === null) {
      this.#reportFuture(target, []);
      const root = target.kind === "share" ? subvolumeDirectory(target) : "/";
      if (policy.fs !== null && !isBlocked)
        await removeSchedule(cephOf(node), { fs: policy.fs, root }, signal);
      // The check of a removed share deletes its sample.
      if (
        target.kind === "share" &&
        shareWithId(cluster.document.view().services, idOfShare(target)) === undefined
      )
        await this.#checkShare(idOfShare(target), signal);
      return;
    }
    const source = await resolveSource(cluster, target, signal);
    const holds = pruningHolds(cluster, target);
    const store = snapshotStore(node, source);
    // A failed listing must not keep a restore's hold or a longer retention from reaching Ceph. `slot` reports it.
    const listed = await store.names(signal).catch(() => null);
    if (listed !== null) this.#reportFuture(target, futureSnapshots(listed, cluster.deps.now()));
    else if (await lacksFileSystem())
      throw new MicrocephError("NOT_FOUND", `there is no file system ${policy.fs}`);
    const hasFuture = findFuture(cluster.document.view().services, target) !== undefined;
    const slot = async (canPrune: boolean): Promise<void> => {
      const now = cluster.deps.now();
      if (holds.length > 0) {
        const names = await store.names(signal);
        if (dueSnapshot(schedule, names, now) === null) return;
        const reason = this.#pauseReason(source, names.length);
        if (reason !== null) throw new PausedByRestore(reason);
      }
      const mayPrune = (): boolean =>
        canPrune && this.#isLeader() && isUnchanged() && pruningHolds(cluster, target).length === 0;
      const unchecked = this.#sharesIn(target);
      const readHeld = async (): Promise<string[]> => {
        const isUrgent = canPrune && source.kind !== "image" && "min" in schedule.keep;
        const checks = this.#checkShares(unchecked.splice(0), (ids) => join(ids, isUrgent), signal);
        if (isUrgent) {
          // Ceph could prune the last good snapshot before a slow check holds it. The next slot resumes Ceph's schedule.
          await withDeadline({ deadlineMs: turnMs }, "the check for a mass change", () => checks)
            // Only a leader would resume it.
            .catch(() => (this.#isLeader() ? applySchedule(cephOf(node), source, null, signal) : undefined))
            .finally(() => checks);
        }
        await checks;
        return this.#held(target);
      };
      const isTakenByCeph =
        schedule.isRunByCeph && listed !== null && dueSnapshot(schedule, listed, now) === null;
      if (!isTakenByCeph) await runSlot(store, schedule, { now, mayPrune, readHeld, signal });
      // If Ceph has taken the snapshot, a hold must suspend Ceph's schedule before the next slot.
      if (listed?.some((name) => originOf(name) === "scheduled") ?? true) await readHeld();
    };
    if (source.kind === "image") {
      await this.#refuseFullPool(source, schedule, signal);
      return slot(true);
    }
    if (isBlocked) {
      // Some snapshots may belong to an operator's own schedule, which cannot be read now.
      if (this.#pauseReason(source, (await store.names(signal)).length) === null) return slot(false);
      throw new Error(
        "the snapshot limit is almost reached, and no snapshot is pruned while the cluster is full",
      );
    }
    try {
      // Ceph would prune the last good snapshot of a share before the check for a mass change could hold it.
      const isTooShort =
        this.#sharesIn(target).length > 0 && totalRetained(schedule.keep) <= ("min" in schedule.keep ? 2 : 1);
      const isHeld = holds.length > 0 || this.#held(target).length > 0;
      // An active schedule prunes even if it has no retention. It would keep snapshots from the future instead of new ones.
      const isSuspended = isHeld || isTooShort || schedule.slowedTo || hasFuture;
      const desired = isSuspended ? null : await scheduleFor(cephOf(node), schedule.keep, signal);
      await applySchedule(cephOf(node), source, desired, signal);
    } catch (error) {
      // The files are still protected while the manager's module is broken.
      if (!isMicrocephError(error, "SNAPSHOT_SCHEDULE_CONFLICT")) await slot(false);
      throw error;
    }
    await slot(true);
  }

  async #checkShares(ids: readonly string[], join: JoinRound, signal: AbortSignal): Promise<void> {
    if (ids.length > 0) for (const id of await join(ids)) await this.#checkShare(id, signal);
  }

  /** RBD would wait for free space before it takes a snapshot, and delay all other policies meanwhile. */
  async #refuseFullPool(image: Source, schedule: Schedule, signal: AbortSignal): Promise<void> {
    const cluster = this.#cluster;
    if (fullPools(cluster).length === 0) return;
    const full = (await dataPoolsOf(cluster, image, signal)).find(({ isFull }) => isFull);
    if (full === undefined) return;
    const names = await snapshotStore(cluster.deps.cephNode, image).names(signal);
    if (dueSnapshot(schedule, names, cluster.deps.now()) !== null)
      throw new Error(`the pool ${full.name} is full`);
  }

  /** Why a source that is being restored must not get another scheduled snapshot; null if it may. */
  #pauseReason(source: Source, snapshotCount: number): string | null {
    const cluster = this.#cluster;
    if (source.kind === "image") {
      // A snapshot of an image that is being rolled back would hold a mixture of two states.
      const isRollingBack = pruningHolds(cluster, source.target).some(
        (hold) => hold.inPlace && isRunning(cluster, hold),
      );
      return isRollingBack ? "an in-place restore of the image has not finished" : null;
    }
    if (snapshotCount + retainedByOthers(cluster.document.view().services, source) < mostDuringRestore)
      return null;
    return "the snapshot limit is almost reached, and no snapshot is removed until a restore has finished";
  }
}
