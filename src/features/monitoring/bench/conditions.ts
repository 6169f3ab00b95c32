import type { Condition } from "../../../api/contract/health.ts";
import type { NodeFacts } from "../../../state/document/cluster-document.ts";
import { milliseconds } from "./figures.ts";
import type { LatencyOutlier } from "./latency-outliers.ts";

export interface OnlineMember extends Pick<NodeFacts, "osds" | "slowLinks"> {
  readonly name: string;
}

/** Disks that are much slower than their peers, and storage hosts whose link negotiated 100 Mbit/s or less. */
export function performanceConditions(
  members: readonly OnlineMember[],
  outliers: readonly LatencyOutlier[],
): Condition[] {
  return members.flatMap(({ name, osds, slowLinks = [] }) => {
    const warning = (code: string, text: string): Condition => ({
      code,
      severity: "warning",
      text,
      subject: { node: name },
    });
    const disks = outliers.flatMap(({ osd, latencyMs, othersMs }) => {
      const path = osds.find((one) => one.osd === osd)?.path;
      if (path === undefined) return [];
      const text = `osd.${osd} on ${name} (${path}) takes ${milliseconds(latencyMs)} to commit a write, while similar disks take ${milliseconds(othersMs)}, so this OSD slows down every pool that uses it; to measure all disks, run: microceph bench`;
      return [warning("DISK_SLOW", text)];
    });
    // A member without disks, such as a witness, needs no fast link.
    const links = (osds.length === 0 ? [] : slowLinks).map((link) =>
      warning(
        "LINK_SLOW",
        `${link.interface} of ${name} has negotiated only ${link.megabits} Mbit/s, which limits every pool with copies on ${name}; replace its cable, or use a gigabit port of the switch`,
      ),
    );
    return [...disks, ...links];
  });
}
