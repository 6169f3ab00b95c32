import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { isDamaged } from "#ceph/placement/damage.ts";
import { drainHold, isOn, recoveryBlocker } from "#ceph/placement/drain.ts";
import { type ErasureFacts, erasureObstacle } from "#ceph/placement/erasure.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { isReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import { predictionIntervalMs } from "./drain-guard.ts";

const callMs = 5_000;
/** The leader needs a few seconds to start a drain, and Ceph to report it. No cause is blamed before that. */
const graceMs = 10_000;
/** After this long without progress and without a known cause, the job says so. */
const patienceMs = 120_000;

export interface Progress {
  /** From 0 to 1. */
  readonly share: number;
  readonly text: string;
  /** True if `text` says why nothing moves, and what helps. */
  readonly isStalled: boolean;
}

/** Follows the removal or replacement of OSDs for a job: how much data is left, or why no data moves. */
export class DrainProgress {
  readonly #now: () => number;
  readonly #startedAt: number;
  #nextPollAt = 0;
  #mostBytes = 0;
  #lastChange = { remaining: "", at: 0 };
  #progress: Progress = { share: 0, text: "waiting for Ceph to move the data", isStalled: false };

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#startedAt = now();
  }

  /** May be called often: Ceph is polled only every few seconds. */
  async poll(
    placement: Placement,
    osds: readonly number[],
    removals: Readonly<Record<string, OsdRemoval>>,
    signal: AbortSignal,
    facts: ErasureFacts = { hasFailed: false, alsoDown: [] },
  ): Promise<Progress> {
    const start = this.#now();
    if (start < this.#nextPollAt) return this.#progress;
    try {
      const snapshot = await placement.read({ deadlineMs: callMs, signal });
      this.#progress = await this.#assess(placement, snapshot, osds, removals, signal, facts);
    } catch (error) {
      if (!isMicrocephError(error) || signal.aborted) throw error;
      const text = `waiting for Ceph: ${messageOf(error)}; \`microceph doctor\` shows what is wrong`;
      if (start - this.#startedAt >= graceMs) this.#progress = { ...this.#progress, text, isStalled: true };
    }
    this.#nextPollAt = this.#now() + predictionIntervalMs(this.#now() - start);
    return this.#progress;
  }

  async #assess(
    placement: Placement,
    snapshot: PlacementSnapshot,
    osds: readonly number[],
    removals: Readonly<Record<string, OsdRemoval>>,
    signal: AbortSignal,
    facts: ErasureFacts,
  ): Promise<Progress> {
    const after = await placement.predict(
      snapshot,
      [{ kind: "remove-osds", osds: leavingOsds(removals) }],
      signal,
    );
    const groups = snapshot.pools.flatMap((pool) => pool.groups);
    const left = groups.filter((group) => isOn(group, osds) || !/\bclean\b/.test(group.state)).length;
    this.#mostBytes = Math.max(this.#mostBytes, after.movedBytes);
    const share = this.#mostBytes === 0 ? 0 : 1 - after.movedBytes / this.#mostBytes;
    const stalled = (text: string): Progress => ({ share, text, isStalled: true });

    const now = this.#now();
    const isWorking = groups.some(({ state }) => /\b(backfilling|recovering)\b/.test(state));
    const held = snapshot.osds.filter(({ id }) => osds.includes(id)).map(({ dataBytes }) => dataBytes);
    const remaining = `${left} ${held.join()}`;
    if (isWorking || remaining !== this.#lastChange.remaining) this.#lastChange = { remaining, at: now };

    if (now - this.#startedAt >= graceMs) {
      const requests = Object.values(removals).filter(
        ({ osd, mode }) => osds.includes(osd) && (mode === "drain" || mode === "fewer-copies"),
      );
      const drained = requests.map(({ osd }) => osd);
      const acceptsFewerCopies = requests.some(({ mode }) => mode === "fewer-copies");
      const tree = new CrushTree(snapshot.crush);
      const isPaused = snapshot.osds.some(
        ({ id, up }) => up && drained.includes(id) && tree.weightOf(id) > 0,
      );
      const drain = { osds: drained, isPaused, acceptsFewerCopies };
      const hold =
        drained.length > 0 && isReported(snapshot, osds) ? drainHold(snapshot, after, drain) : null;
      // With fewer copies accepted, an OSD that is down is purged without a drain.
      const isDrained = !acceptsFewerCopies || snapshot.osds.some(({ id, up }) => up && drained.includes(id));
      if (hold !== null && hold.kind !== "moving" && isDrained) {
        const rival = hold.kind === "damaged" ? "" : rivalText(osds, removals);
        return stalled(`${isPaused ? "paused" : "cannot finish"}: ${hold.reason}${rival}`);
      }
      const obstacles = Object.values(removals).flatMap(({ osd, mode }) => {
        if (!osds.includes(osd) || (mode !== "replace" && mode !== "fewer-copies")) return [];
        const obstacle = erasureObstacle(snapshot, { osd, mode, ...facts });
        const isLastObstacle = hold === null && obstacle?.kind === "incomplete";
        return mode === "replace" || groups.some(isDamaged) || isLastObstacle ? (obstacle ?? []) : [];
      });
      const causes = [recoveryBlocker(snapshot, osds), obstacles[0]?.reason].flatMap((cause) => cause ?? []);
      if (causes.length > 0) return stalled(`waiting: ${causes.join("; ")}`);
    }
    if (now - this.#lastChange.at >= patienceMs) {
      const minutes = counted(Math.floor((now - this.#lastChange.at) / 60_000), "minute");
      return stalled(
        `no data has moved for ${minutes}; \`microceph doctor\` and \`ceph health detail\` show why`,
      );
    }
    const text = `moving data to other OSDs: ${counted(left, "placement group")}, ${formatBytes(after.movedBytes)} left`;
    return { share, text, isStalled: false };
  }
}

/** Two members that have not received each other's request can both accept a removal, although only one can finish. */
function rivalText(osds: readonly number[], removals: Readonly<Record<string, OsdRemoval>>): string {
  const other = leavingOsds(removals).find((osd) => !osds.includes(osd));
  return other === undefined
    ? ""
    : `. osd.${other} is being removed too; to keep it, run \`microceph disk remove ${other} --cancel\``;
}
