import { allowedBytes, crushSettings } from "#ceph/plan/crush-spec.ts";
import { type CrushStep, reachesHosts } from "#ceph/plan/failure-domain.ts";
import type { MovedData } from "#control/crush/crush-estimate.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { protectionRises } from "#features/storage/pools/layout-decisions.ts";
import type {
  HasClocks,
  ReadsDocument,
  ReadsJournal,
  UsesLocalStore,
  WritesDocument,
} from "#node/member/member-roles.ts";
import { crushOptions } from "./planner.ts";

/** How long a consent to move data is valid, in milliseconds. */
const consentMs = 86_400_000;
/** A consent is a little larger than the estimate, because clients write while the change is made. */
const consentMargin = 1.5;
const consentFloorBytes = 2 ** 30;

/** The bytes that a change of the CRUSH map may move now without a further question. */
export function allowedMoveBytes(cluster: ReadsDocument & HasClocks): number {
  const consent = cluster.document.view().settings[crushSettings.consent];
  return allowedBytes(crushOptions.freeMoveBytes, consent, cluster.deps.now());
}

/** Whether a change of the failure domain needs no consent, however much it moves. */
export function isFreeStep(cluster: ReadsJournal & UsesLocalStore, step: CrushStep): boolean {
  return reachesHosts(step) && protectionRises(cluster);
}

/**
 * Throws CONSENT_NEEDED if more would move than is allowed. A given consent is stored, except in a dry run. Returns the
 * bytes that may move with it.
 */
export function requireConsent(
  cluster: WritesDocument & HasClocks,
  moved: MovedData,
  { consent, dryRun }: { readonly consent: boolean; readonly dryRun?: boolean | undefined },
): number {
  const allowed = allowedMoveBytes(cluster);
  if (moved.bytes <= allowed) return allowed;
  if (!consent) {
    throw new MicrocephError(
      "CONSENT_NEEDED",
      `About ${moved.bytes} bytes would move to other disks (${moved.copies} placement group replicas)`,
      { data: { bytes: moved.bytes, copies: moved.copies } },
    );
  }
  const bytes = Math.ceil(moved.bytes * consentMargin) + consentFloorBytes;
  const until = new Date(cluster.deps.now() + consentMs).toISOString();
  if (!dryRun) cluster.document.setSetting(crushSettings.consent, JSON.stringify({ bytes, until }));
  return bytes;
}
