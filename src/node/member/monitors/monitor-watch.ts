import { quorumSize } from "#ceph/plan/quorum.ts";
import { kinds, monitorBody } from "#control/decisions.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import type { Entry } from "#state/journal/types.ts";

export interface MonitorWatchDeps {
  readonly entries: () => readonly Entry[];
  /** The number of members that are not leaving. */
  readonly staying: () => number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

export interface MonitorCounts {
  /** The desired number of monitors for a cluster of this size. */
  readonly wanted: number;
  /**
   * The handles of the monitors that the journal lists as existing or being created, but that are not in quorum. Empty
   * if enough monitors are in quorum.
   */
  readonly missing: readonly string[];
  /** For how many milliseconds too few monitors have been in quorum. */
  readonly shortMs: number;
}

/**
 * Compares the number of monitors in quorum with the number that the cluster should have. Ceph cannot make this check,
 * because it knows only the monitors in its map. Ceph reports a single monitor as healthy even if the cluster should
 * have three.
 */
export class MonitorWatch {
  readonly #deps: MonitorWatchDeps;
  #quorum: readonly string[] | null = null;
  #shortSince: number | null = null;

  constructor(deps: MonitorWatchDeps) {
    this.#deps = deps;
  }

  /** Call this after each poll of Ceph, with the monitors in quorum, or with null if Ceph did not answer. */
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
