import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { osdName, run, say } from "#health/text.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { milliseconds } from "./figures.ts";
import type { LatencyOutlier } from "./latency-outliers.ts";

export type OnlineMember = MemberRef & Pick<NodeFacts, "osds" | "slowLinks">;

const diskSlow = defineCondition<LatencyOutlier & { member: MemberRef; path: string }>({
  code: "DISK_SLOW",
  severity: "warning",
  subject: ({ member, osd }) => ({ member, daemon: `osd.${osd}` }),
  problem: ({ member, osd, path, latencyMs, othersMs }) =>
    say`${osdName(osd)} on ${member.name} (${path}) takes ${milliseconds(latencyMs)} to commit a write, while similar disks take ${milliseconds(othersMs)}, so this {OSD|disk} slows down every pool that uses it`,
  advice: say`to measure all disks, ${run("bench")}`,
});

const linkSlow = defineCondition<{ member: MemberRef; interface: string; megabits: number }>({
  code: "LINK_SLOW",
  severity: "warning",
  subject: ({ member }) => ({ member }),
  problem: ({ member: { name }, interface: link, megabits }) =>
    say`${link} of ${name} has negotiated only ${megabits} Mbit/s, which limits every pool with copies on ${name}`,
  advice: say`replace its cable, or use a gigabit port of the switch`,
});

/** Disks that are much slower than their peers, and storage hosts whose link negotiated 100 Mbit/s or less. */
export function performanceConditions(
  members: readonly OnlineMember[],
  outliers: readonly LatencyOutlier[],
): Condition[] {
  return members.flatMap(({ id, name, osds, slowLinks = [] }) => {
    const member = { id, name };
    const disks = outliers.flatMap((outlier) => {
      const path = osds.find(({ osd }) => osd === outlier.osd)?.path;
      return path === undefined ? [] : diskSlow.raise({ ...outlier, member, path });
    });
    // A member without disks, such as a witness, needs no fast link.
    const links = (osds.length === 0 ? [] : slowLinks).map((link) => linkSlow.raise({ ...link, member }));
    return [...disks, ...links];
  });
}
