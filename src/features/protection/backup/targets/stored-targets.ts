import { z } from "zod";
import { type Shape, time } from "../../../../api/contract/shape.ts";
import type { DesiredServices } from "../../../../control/services/daemon-kind.ts";
import { MicrocephError } from "../../../../errors/microceph-error.ts";
import { isPeerId, type PeerId } from "../../../../ids/ids.ts";
import type { KnowsMembers, ReadsDocument, WritesDocument } from "../../../../node/member/member-roles.ts";
import { EntryKind } from "../../../../state/document/entry-kind.ts";
import { mergeRules, pendingRule, type RuleState } from "../../../../state/document/grace-period.ts";
import { type Fields, type MergeRule, rivalsFor } from "../../../../state/document/merge-rule.ts";
import {
  type BackupPlan,
  backupPlan,
  operation,
  operationProgress,
  outcome,
  targetName,
} from "../contract.ts";
import { longerRule } from "../saving/keep-rule.ts";

// A target has three entries in the document, so that each entry has one kind of writer: the operator writes the
// settings, the leader chooses the runner, and the runner writes the state.

const peer = z.custom<PeerId>(isPeerId);

/** `keep` is the rule in force. A shorter rule waits in `pendingKeep`. */
const storedPlan = backupPlan.extend({ pendingKeep: pendingRule(backupPlan.shape.keep).exactOptional() });
export type StoredPlan = Shape<typeof storedPlan>;

export function keepOf({ keep, pendingKeep }: StoredPlan): RuleState<string> {
  return { inForce: keep, pending: pendingKeep };
}

export function withKeep(
  { pendingKeep: _, ...plan }: StoredPlan,
  { inForce, pending }: RuleState<string>,
): StoredPlan {
  return { ...plan, keep: inForce, ...(pending && { pendingKeep: pending }) };
}

const targetSettings = z.object({
  name: targetName,
  /** It tells a target from a later one with the same name, and names the target's credentials. */
  id: z.string().regex(/^[0-9a-f]{12}$/),
  kind: z.enum(["directory", "sftp", "s3"]),
  url: z.string(),
  /** restic's ID of the repository. */
  repositoryId: z.string().optional(),
  addedAt: time,
  plan: storedPlan,
});
export type TargetSettings = Omit<z.output<typeof targetSettings>, "plan"> & { readonly plan: StoredPlan };

/** How many slices of a part of the data a check has read, and when it finished the last one. */
const unfinishedCheck = z.object({ part: z.string(), slices: z.int(), done: z.int(), at: time });
export type UnfinishedCheck = z.output<typeof unfinishedCheck>;

const targetState = z.object({
  /** It stays set after a crash, so that the next runner continues the operation. */
  running: z
    .object({
      operation,
      node: peer,
      job: z.string(),
      since: time,
      progress: operationProgress.exactOptional(),
      /** The furthest position that the backup has reached, in any of its runs. */
      furthestBytes: z.number().exactOptional(),
    })
    .nullable()
    .default(null),
  /** When the last backup began, even if it failed or was cancelled. */
  attemptedAt: time.nullable().default(null),
  lastBackup: outcome.nullable().default(null),
  /** How long the run took that ended as `lastBackup`. */
  lastBackupMs: z.number().optional(),
  /** When all sources were last due. A retry reads the sources that have had no whole copy since. */
  dueSince: time.optional(),
  /** The snapshots of the newest backup that `backup forget` has deleted. */
  forgotten: z.array(z.string()).optional(),
  /** The sources that failed in the backup of `attemptedAt`, and how many backups in a row had no other failures. */
  failedSources: z
    .object({ sources: z.array(z.string()), attempts: z.int(), attemptedAt: time.nullable() })
    .nullable()
    .default(null),
  /** When the last backup began that included every source. */
  lastSuccessAt: time.nullable().default(null),
  /** When the first backup was stored, even if it was incomplete. */
  firstStoredAt: time.nullable().default(null),
  /** When the last check began, even if it failed or was cancelled. */
  verifyAttemptedAt: time.nullable().default(null),
  lastVerify: outcome.nullable().default(null),
  /** The progress of a check of `all` data, and of a check of one `part`. */
  unfinishedChecks: z.record(z.string(), unfinishedCheck).default({}),
  /** The number of passed checks. It selects the part of the data that the next check reads. */
  passedChecks: z.int().default(0),
  /** The number of checks that were interrupted since a check last came to a result. */
  interruptedChecks: z.int().optional(),
  /** How the target depends on the cluster that it should protect, as the predicate of a sentence. */
  insideCluster: z.string().nullable().optional(),
  /** True if an earlier version has stored the passphrase with replacement characters. */
  hasMisreadPassphrase: z.boolean().optional(),
  /** What a check found. Only a check that reads all data clears it. */
  damage: z.string().nullable().default(null),
  /** The last snapshot in which a check found a sample that differs from the original. */
  wrongSnapshot: z.string().optional(),
  /** Since when, and why, old backups could not be deleted. */
  postponedDeletion: z.object({ since: time, reason: z.string() }).nullable().default(null),
  /** Why the last probe could not reach the target. */
  unreachable: z.string().nullable().default(null),
  /** When all files of each share were last read, by the share's ID. */
  shares: z.record(z.string(), time).default({}),
  /** The shares whose newest copy lacks files, by the share's ID. */
  incompleteShares: z.record(z.string(), z.object({ at: time, unreadable: z.int() })).default({}),
});
export type TargetState = z.output<typeof targetState>;
export const initialState: TargetState = targetState.parse({});

export interface Target extends TargetSettings {
  /** The member that runs the target's operations; null until the document has arrived completely. */
  readonly runner: PeerId | null;
  readonly state: TargetState;
}

export const defaultPlan: BackupPlan = {
  every_seconds: 86_400,
  at: "02:00",
  keep: "7d,4w,12mo",
  limit_bytes: null,
  exclude: [],
  verify_every_seconds: 7 * 86_400,
};

/** Each part of the plan is a field. Of two edits of a part, the one that protects more data wins. */
const settingsMerge: MergeRule<TargetSettings> = {
  split: ({ plan, ...repository }) => ({ ...plan, repository }) as unknown as Fields,
  join: ({ repository, ...plan }) => ({ ...(repository as object), plan }) as unknown as TargetSettings,
  restrict: (merged, edits) => {
    const plans = (field: keyof BackupPlan): BackupPlan[] =>
      rivalsFor(field, merged, edits).map(({ plan }) => plan);
    const keep = rivalsFor(["keep", "pendingKeep"], merged, edits)
      .map(({ plan }) => keepOf(plan))
      .reduce((a, b) => mergeRules(a, b, longerRule));
    const exclude = merged.plan.exclude.filter((one) =>
      plans("exclude").every((plan) => plan.exclude.includes(one)),
    );
    return { ...merged, plan: withKeep({ ...merged.plan, exclude }, keep) };
  },
};

export const settingsEntry = new EntryKind<TargetSettings>({
  key: "backup.target.",
  schema: targetSettings,
  merge: settingsMerge,
  title: ({ name }) => `the backup target ${name}`,
  idOf: ({ name }) => name,
});
export const runnerEntry = new EntryKind({
  key: "backup.runner.",
  schema: z.object({ node: peer }),
  merge: "observed",
});
export const stateEntry = new EntryKind<TargetState>({
  key: "backup.state.",
  schema: targetState,
  merge: "observed",
});

/** What a removed target leaves behind, for the case that its repository is added again. The ID is the repository's. */
export const removedEntry = new EntryKind<{
  plan: StoredPlan;
  checks: Pick<TargetState, "damage" | "passedChecks">;
}>({
  key: "backup.removed.",
  schema: z.object({ plan: storedPlan, checks: targetState.pick({ damage: true, passedChecks: true }) }),
  merge: "observed",
});

/** The targets in the document, sorted by name. */
export function targetsOf(services: DesiredServices): Target[] {
  return [...settingsEntry.all(services).values()]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((settings) => ({
      ...settings,
      runner: runnerEntry.get(services, settings.id)?.node ?? null,
      state: stateEntry.get(services, settings.id) ?? initialState,
    }));
}

export function targetsIn(cluster: ReadsDocument): Target[] {
  return targetsOf(cluster.document.view().services);
}

/** Changes a target's state, unless the target is gone or this member is no longer its runner. */
export function changeState(
  cluster: Pick<KnowsMembers, "self"> & Pick<WritesDocument, "document">,
  id: string,
  change: (state: TargetState) => Partial<TargetState>,
): void {
  const target = targetsIn(cluster).find((one) => one.id === id);
  if (target?.runner !== cluster.self) return;
  stateEntry.put(cluster.document, { ...target.state, ...change(target.state) }, id);
}

/** Makes a reinstalled host the runner of its former member's targets. */
export function moveTargets(cluster: Pick<WritesDocument, "document">, from: PeerId, to: PeerId): void {
  for (const { id, runner } of targetsIn(cluster))
    if (runner === from) runnerEntry.put(cluster.document, { node: to }, id);
}

/** With an `id`, a later target of the same name does not count. Throws NOT_FOUND. */
export function targetNamed(cluster: ReadsDocument, name: string, id?: string): Target {
  const found = targetsIn(cluster).find((one) => one.name === name && (id === undefined || one.id === id));
  if (found !== undefined) return found;
  throw new MicrocephError("NOT_FOUND", `there is no backup target ${name}`, {
    hint: "Run `microceph backup target list` to see the targets.",
    data: { name },
  });
}
