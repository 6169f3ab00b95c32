import { isDeepStrictEqual } from "node:util";
import type { CephCommands } from "#ceph/command/commands.ts";
import { readFills } from "#features/storage/capacity/full-ratio.ts";
import { fullestOf } from "#features/storage/capacity/full-ratio-plan.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import type { HasClocks, WritesDocument } from "#node/member/member-roles.ts";
import { type KnowsPools, lacksCopies, poolsLackingCopies } from "../source-pools.ts";
import { intervals } from "./retention.ts";
import { findOutage, type Outage, outageEntry, type SlowerInterval } from "./stored-outage.ts";

/** A reboot or a short repair changes no schedule, and writes nothing into the document. */
const patienceMs = intervals.hour.ms;
const pollIntervalMs = 5 * 60_000;
/** The usage of the fullest OSD from which snapshots are taken daily, and weekly. The second is Ceph's `nearfull`. */
const [dailyFromFill, weeklyFromFill] = [0.7, 0.85];

/** While copies are missing, every snapshot keeps its space until they are back, even after the policy has removed it. */
export function intervalInOutage(outageMs: number, fullestFill: number): SlowerInterval | null {
  if (fullestFill >= weeklyFromFill) return "week";
  return fullestFill >= dailyFromFill || outageMs >= intervals.day.ms ? "day" : null;
}

/** Records a long outage in the document, from which the scheduler and the incident follow. It runs on the leader. */
export class OutageWatch {
  readonly #cluster: KnowsPools & WritesDocument & HasClocks;
  #since: number | null = null;
  #polledAt = Number.NEGATIVE_INFINITY;

  constructor(cluster: KnowsPools & WritesDocument & HasClocks) {
    this.#cluster = cluster;
  }

  /** Call this while the member is not the leader, because it then misses the end of an outage. */
  forget(): void {
    this.#since = null;
  }

  async run(ceph: CephCommands, signal: AbortSignal): Promise<void> {
    const { cephView, deps, document } = this.#cluster;
    const stored = findOutage(document.view().services);
    if (!cephView.groupStates.some(lacksCopies)) {
      // After a failover of the manager or an OSD, Ceph does not know for a moment whether copies are missing.
      if (!cephView.groupStates.every((state) => /\bactive\b/.test(state) && !state.includes("stale")))
        return;
      this.forget();
      if (stored !== undefined) outageEntry.remove(document);
      return;
    }
    const now = deps.now();
    this.#since = stored?.since ?? this.#since ?? now;
    const since = this.#since;
    if (now - since < patienceMs || Math.abs(now - this.#polledAt) < pollIntervalMs) return;
    const call = { deadlineMs: 10_000, signal };
    const fullest = fullestOf(await readFills(ceph, call));
    if (fullest === undefined) return;
    const lacking = await poolsLackingCopies(this.#cluster, ceph, call);
    const fileSystems = await fileSystemsOf(ceph, call);
    const outage: Outage = {
      since,
      every: intervalInOutage(now - since, fullest.fill),
      fileSystems: fileSystems.flatMap(({ name, data }) => (data.some((id) => lacking.has(id)) ? name : [])),
      pools: cephView.maps.pools.flatMap(({ id, name }) => (lacking.has(id) ? name : [])),
    };
    this.#polledAt = now;
    if (!isDeepStrictEqual(outage, stored)) outageEntry.put(document, outage);
  }
}
