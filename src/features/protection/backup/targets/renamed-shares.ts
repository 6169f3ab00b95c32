// A plan excludes shares by name, but a rename must neither begin nor end a share's backups.
import { MicrocephError } from "#errors/microceph-error.ts";
import { findShare } from "#features/storage/share-volumes/stored-shares.ts";
import type { ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import { matches } from "../catalog.ts";
import { storeSettings, targetsIn } from "./stored-targets.ts";

function exclusionOf(exclude: readonly string[], name: string): string | undefined {
  return exclude.find((pattern) => matches(`share:${name}`, pattern));
}

/** Throws NAME_TAKEN. */
export function refuseExcludedName(cluster: ReadsDocument, name: string, to: string): void {
  const share = findShare(cluster.document.view().services, name);
  if (share === undefined) return;
  for (const { name: target, plan } of targetsIn(cluster)) {
    const pattern = exclusionOf(plan.exclude, to);
    if (pattern === undefined || exclusionOf(plan.exclude, share.name) !== undefined) continue;
    throw new MicrocephError(
      "NAME_TAKEN",
      `the share ${share.name} would no longer be backed up to ${target}, whose plan excludes ${pattern}`,
      {
        hint: "Choose another name, or first change the exclusions of that backup plan. Nothing was changed.",
        data: { name: to },
      },
    );
  }
}

/** Idempotent. */
export function moveExclusions(cluster: Pick<WritesDocument, "document">, from: string, to: string): void {
  for (const target of targetsIn(cluster)) {
    const { plan } = target;
    if (from === to || exclusionOf(plan.exclude, from) === undefined) continue;
    const others = plan.exclude.filter((pattern) => pattern !== `share:${from}`);
    const exclude = exclusionOf(others, to) === undefined ? [...others, `share:${to}`] : others;
    storeSettings(cluster, { ...target, plan: { ...plan, exclude } });
  }
}
