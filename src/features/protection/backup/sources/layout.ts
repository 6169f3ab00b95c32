import type { BackupPlan, Layout } from "../contract.ts";
import { type Snapshot, tags } from "../restic/tags.ts";

export function layoutOf(plan: BackupPlan): Layout {
  return plan.layout ?? "single";
}

/** The layout of a new plan. A repository that has backups keeps the layout of its newest one. */
export function initialLayout(snapshots: readonly Snapshot[]): Pick<BackupPlan, "layout"> {
  const [newest] = snapshots.filter((one) => one.tags.includes(tags.catalog)).sort((a, b) => b.time - a.time);
  const isParts = newest?.tags.includes(tags.parts) ?? true;
  return isParts ? { layout: "parts" } : {};
}
