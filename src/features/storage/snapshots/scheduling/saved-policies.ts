import { isMicrocephError } from "#errors/microceph-error.ts";
import { idOfShare, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { originOf } from "../names.ts";
import { storedTarget } from "../share-targets.ts";
import { resolveSource } from "../sources.ts";
import { snapshotStore } from "../store.ts";
import { type Target, targetText, targetTitle } from "../target.ts";
import { defaultKeep, timeMachineKeep } from "./default-keep.ts";
import { endPolicy, setPolicy } from "./policies.ts";
import { findPolicy, policiesOf, targetNamed } from "./stored-policies.ts";

/** A repeated restore would get these refusals again, so they do not make it fail. */
const refusals = [
  "NOT_FOUND",
  "DATA_LOSS_UNCONFIRMED",
  "SNAPSHOT_LIMIT",
  "SNAPSHOT_SCHEDULE_CONFLICT",
  "REPLICATION_CONFLICT",
] as const;

interface SavedPolicy {
  readonly target: Target;
  /** Null for a share whose owner had removed its policy. */
  readonly keep: string | null;
  /** The policy that the target gets when it is created. */
  readonly initial: string | null;
}

/** The snapshot policies of another cluster's backup that differ from this cluster's. */
export function savedPolicies(
  saved: SavedConfiguration,
  cluster: MemberContext,
  signal: AbortSignal,
): SavedSetting[] {
  return policiesOf(saved.services).flatMap((stored): SavedSetting | [] => {
    const { keep } = stored;
    const former = storedTarget(saved.services, stored);
    const share = former.kind === "share" ? shareWithId(saved.services, idOfShare(former)) : null;
    if (share === undefined) return [];
    const text = targetText(former);
    // A share gets its ID in this cluster only when it is restored.
    const targetNow = (): Target => targetNamed(cluster.document.view().services, text);
    const target = targetNow();
    const initial = share && (share.timeMachine ? timeMachineKeep : defaultKeep);
    const present = findPolicy(cluster.document.view().services, target);
    if (keep === initial || keep === present?.keep) return [];
    const source = `snapshot-policy:${text}`;
    const policy = { target, keep, initial };
    if (isOwnersChoice(policy, cluster)) return { source, skipped: withCommand(ownersChoice, policy) };
    return {
      source,
      title: `the snapshot policy of ${targetTitle(target)} (${keep ?? "no scheduled snapshots"})`,
      after: text,
      restore: async () => {
        const reason = await restorePolicy({ ...policy, target: targetNow() }, saved, cluster, signal).catch(
          (error: unknown) => {
            if (isMicrocephError(error) && refusals.some((code) => code === error.code)) return error.message;
            throw error;
          },
        );
        return reason === null ? null : withCommand(reason, policy);
      },
    };
  });
}

const ownersChoice = "the policy was set or removed on this cluster, and was not changed";

function isOwnersChoice({ target, initial }: SavedPolicy, cluster: MemberContext): boolean {
  const present = findPolicy(cluster.document.view().services, target);
  return present !== undefined && (present.keep === null || present.keep !== initial);
}

function withCommand(reason: string, { target, keep }: SavedPolicy): string {
  const name = shellWord(targetText(target));
  const command = keep === null ? `remove ${name}` : `set ${name} --keep ${keep}`;
  return `${reason}. To apply the backup's policy, run \`microceph snapshot policy ${command}\``;
}

/** Returns null, or why the policy was not restored. Throws the refusals of `setPolicy`. */
async function restorePolicy(
  policy: SavedPolicy,
  saved: Pick<SavedConfiguration, "isRestoredShare">,
  cluster: MemberContext,
  signal: AbortSignal,
): Promise<string | null> {
  const { target, keep } = policy;
  const source = await resolveSource(cluster, target, signal);
  const names = await snapshotStore(cluster.deps.cephNode, source).names(signal);
  if (isOwnersChoice(policy, cluster)) return ownersChoice;
  if (target.kind === "share" && !saved.isRestoredShare(target.name))
    return `${targetTitle(target)} was not restored from a backup, so it keeps its policy`;
  const hasPolicy = findPolicy(cluster.document.view().services, target) !== undefined;
  if (!hasPolicy && names.some((name) => originOf(name) === "scheduled"))
    return `${targetTitle(target)} has scheduled snapshots but no policy, and a policy would delete them in time`;
  if (keep === null) endPolicy(cluster, target);
  else await setPolicy(cluster, target, { keep, confirmed: false }, signal);
  return null;
}
