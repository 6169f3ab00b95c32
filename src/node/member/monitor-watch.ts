import { quorumSize } from "../../ceph/plan/quorum.ts";
import { kinds, monitorBody } from "../../control/decisions.ts";
import { decidedMonitors } from "../../control/monitors/ceph-planner.ts";
import type { Entry } from "../../state/journal/types.ts";

export interface MonitorWatchDeps {
  readonly entries: () => readonly Entry[];
  /** Members that do not leave. */
  readonly staying: () => number;
  /** Milliseconds of a clock that nobody sets. */
  readonly now: () => number;
}

export interface MonitorCounts {
  /** For so many members. */
  readonly wanted: number;
  /** Handles of those that are decided on, or being made, and not in quorum; none where there are enough. */
  readonly missing: readonly string[];
  /** Milliseconds for which there have been too few. */
  readonly shortMs: number;
}

/** Monitors that are wanted beside those in quorum. Ceph counts those in its map alone, and calls one of one healthy. */
export class MonitorWatch {
  readonly #deps: MonitorWatchDeps;
  #quorum: readonly string[] | null = null;
  #shortSince: number | null = null;

  constructor(deps: MonitorWatchDeps) {
    this.#deps = deps;
  }

  /** Told at each look at Ceph who is in quorum; null: nobody answered. */
  note(quorum: readonly string[] | null): void {
    this.#quorum = quorum;
    if (quorum === null) return;
    const isShort = quorum.length < quorumSize(this.#deps.staying());
    this.#shortSince = isShort ? (this.#shortSince ?? this.#deps.now()) : null;
  }

  /** Null while Ceph does not answer. */
  get counts(): MonitorCounts | null {
    const quorum = this.#quorum;
    if (quorum === null) return null;
    const desired = quorumSize(this.#deps.staying());
    const isShort = quorum.length < desired;
    const entries = this.#deps.entries();
    const coming = entries.flatMap(({ kind, state, body }) =>
      kind === kinds.monitor && state === "open" ? [monitorBody.parse(body).handle] : [],
    );
    const decided = new Set<string>([...decidedMonitors(entries), ...coming]);
    return {
      wanted: desired,
      missing: isShort ? [...decided].filter((name) => !quorum.includes(name)).sort() : [],
      shortMs: isShort && this.#shortSince !== null ? this.#deps.now() - this.#shortSince : 0,
    };
  }
}
