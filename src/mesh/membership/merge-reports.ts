import type { PeerId } from "#ids/ids.ts";
import type { AdmissionFacts } from "./admission-facts.ts";
import type { NeighbourReport } from "./neighbour-report.ts";

/** A discovered node, merged from the reports of all members. */
export interface SeenNode {
  readonly peer: PeerId;
  /** The most recent report about the node. */
  readonly report: NeighbourReport;
  /**
   * The member that delivers messages to the node. This is the leader if the leader sees the node, and otherwise the
   * member that heard from the node most recently.
   */
  readonly via: PeerId;
  readonly seenBy: readonly PeerId[];
  /** When a member first saw the node, in milliseconds on the leader's monotonic clock. */
  readonly firstSeen: number;
  readonly heardAt: number;
}

/** A member's report about a node is ignored if the node last answered that member longer ago than this. */
const staleMs = 45_000;

/**
 * Merges the members' reports. They are processed in PeerId order, so that the same facts always give the same plan.
 */
export function mergeReports({ reports, steadyNow, self }: AdmissionFacts): ReadonlyMap<PeerId, SeenNode> {
  const merged = new Map<PeerId, SeenNode>();
  for (const [reporter, { at, neighbours }] of [...reports].sort(([a], [b]) => (a < b ? -1 : 1))) {
    for (const report of neighbours) {
      const heardAt = at - report.answeredAgoMs;
      if (steadyNow - heardAt > staleMs) continue;
      const known = merged.get(report.peer);
      const newer = known === undefined || heardAt > known.heardAt;
      merged.set(report.peer, {
        peer: report.peer,
        report: newer ? report : known.report,
        heardAt: newer ? heardAt : known.heardAt,
        via: reporter === self || (newer && known?.via !== self) ? reporter : (known?.via ?? reporter),
        seenBy: [...(known?.seenBy ?? []), reporter],
        firstSeen: Math.min(known?.firstSeen ?? Number.POSITIVE_INFINITY, at - report.firstSeenAgoMs),
      });
    }
  }
  return new Map([...merged].sort(([a], [b]) => (a < b ? -1 : 1)));
}
