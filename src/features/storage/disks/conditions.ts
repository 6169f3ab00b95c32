import type { Condition } from "../../../api/contract/health.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import { configuredDisks } from "../../../node/member/cluster-report.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { info, warning } from "../../monitoring/status/condition.ts";
import { pausedDrains } from "./osd-removal.ts";

/** Of OSDs in these states there is nothing to say, or Ceph says it itself. */
const untold: readonly unknown[] = [undefined, "running", "starting", "down", "out", "unknown"];

/** OSDs that are draining, do not run, run with a fault, or are only partly encrypted. */
export function osdConditions({ cluster }: NodeContext): Condition[] {
  if (cluster === null) return [];
  const isPaused = (osd: number): boolean =>
    pausedDrains(cluster.journal.entries(), cluster.document.view().removals).has(osd);
  const disks = configuredDisks(cluster);
  const exposed = disks.flatMap(({ osd, location, path, unencrypted }) => {
    if (unencrypted === undefined) return [];
    const parts = unencrypted.map((part) => part.toUpperCase()).join(" and ");
    const text = `osd.${osd} on ${location} is encrypted, but its ${parts} is not, so names of files and objects can be read from that device; to create the OSD again fully encrypted, run: microceph disk replace ${osd} ${shellWord(path)}`;
    return warning("OSD_PARTLY_ENCRYPTED", text);
  });
  const troubled = disks
    .filter(({ state, reason }) => !untold.includes(state) || (state === "running" && reason !== undefined))
    .map(({ osd, location, state, reason }): Condition => {
      if (state === "running") return warning("OSD_FAILING", `osd.${osd} on ${location}: ${reason}`);
      if (state === "removing" && isPaused(osd)) {
        return warning(
          "OSD_DRAIN_PAUSED",
          `The removal of osd.${osd} on ${location} is paused, because its data would nearly fill another OSD. Add a disk or delete data, and the removal resumes. For details, run: microceph jobs list`,
        );
      }
      if (state === "removing") {
        return info(
          "OSD_DRAINING",
          `osd.${osd} on ${location} is draining: ${reason}; \`microceph jobs list\` shows the progress`,
        );
      }
      const text = `osd.${osd} on ${location} is not running${reason ? `: ${reason}` : ""}`;
      return reason === "stopped by an operator" ? info("OSD_STOPPED", text) : warning("OSD_DOWN", text);
    });
  return [...troubled, ...exposed];
}
