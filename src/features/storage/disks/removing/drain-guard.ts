import type { CallOptions } from "#ceph/command/commands.ts";
import { type Drain, type DrainHold, drainHold } from "#ceph/placement/drain.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { isReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";

const shortestIntervalMs = 2_000;
const longestIntervalMs = 30_000;

/** How long a prediction is reused. Reading a large cluster is slow, and should take a small share of the time. */
export function predictionIntervalMs(tookMs: number): number {
  return Math.min(longestIntervalMs, Math.max(shortestIntervalMs, 10 * tookMs));
}

type Prediction =
  { readonly snapshot: PlacementSnapshot; readonly after: Forecast } | { readonly failure: string };

/** Keeps checking, for the leader, that the requested drains can finish: clients go on writing while data moves. */
export class DrainGuard {
  readonly #placement: Placement;
  readonly #now: () => number;
  #last: { readonly key: string; readonly until: number; readonly prediction: Prediction } | null = null;

  constructor(placement: Placement, now: () => number) {
    this.#placement = placement;
    this.#now = now;
  }

  /** Null if the OSDs can be drained together with all others that are `leaving`. */
  async holdOf(drain: Drain, leaving: readonly number[], call: CallOptions): Promise<DrainHold | null> {
    const key = leaving.join();
    const start = this.#now();
    if (this.#last?.key !== key || start >= this.#last.until) {
      const prediction = await this.#predict(leaving, call);
      this.#last = { key, prediction, until: this.#now() + predictionIntervalMs(this.#now() - start) };
    }
    const { prediction } = this.#last;
    if ("failure" in prediction) {
      return {
        kind: "unknown",
        reason: `it is not known yet whether the OSD's data fits on the other OSDs: ${prediction.failure}`,
      };
    }
    return drainHold(prediction.snapshot, prediction.after, drain);
  }

  async #predict(osds: readonly number[], call: CallOptions): Promise<Prediction> {
    try {
      const snapshot = await this.#placement.read(call);
      if (!isReported(snapshot, osds)) return { failure: "not every OSD has reported its usage" };
      return {
        snapshot,
        after: await this.#placement.predict(snapshot, [{ kind: "remove-osds", osds }], call.signal),
      };
    } catch (error) {
      // Other removals do not depend on the prediction, so a failure must not stop the planner.
      if (!isMicrocephError(error) || call.signal?.aborted) throw error;
      return { failure: messageOf(error) };
    }
  }
}
