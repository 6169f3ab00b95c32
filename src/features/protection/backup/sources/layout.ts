import { MicrocephError } from "#errors/microceph-error.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { ReadsJournal, UsesLocalStore } from "#node/member/member-roles.ts";
import { formatFor } from "#version/formats.ts";
import type { BackupPlan, Layout } from "../contract.ts";
import { type Snapshot, tags } from "../restic/tags.ts";

export function supportsParts(cluster: ReadsJournal & UsesLocalStore): boolean {
  return formatOf(cluster) >= formatFor.backupParts;
}

export function layoutOf(plan: BackupPlan): Layout {
  return plan.layout ?? "single";
}

/** The layout of a new plan. A repository that has backups keeps the layout of its newest one. */
export function initialLayout(
  cluster: ReadsJournal & UsesLocalStore,
  snapshots: readonly Snapshot[],
): Pick<BackupPlan, "layout"> {
  const [newest] = snapshots.filter((one) => one.tags.includes(tags.catalog)).sort((a, b) => b.time - a.time);
  const isParts = supportsParts(cluster) && (newest?.tags.includes(tags.parts) ?? true);
  return isParts ? { layout: "parts" } : {};
}

/** Throws UNSUPPORTED_BY_PEER. */
export function requirePartsFormat(cluster: ReadsJournal & UsesLocalStore): void {
  if (supportsParts(cluster)) return;
  throw new MicrocephError(
    "UNSUPPORTED_BY_PEER",
    `the layout parts needs the cluster to be in format ${formatFor.backupParts}`,
    {
      hint: "Finish the upgrade, and repeat the command. `microceph mesh status` shows what the switch of the format is waiting for.",
    },
  );
}
