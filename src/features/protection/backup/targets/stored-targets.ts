import { z } from "zod";
import { type Shape, time } from "#api/contract/shape.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isBackupDiskFault } from "#health/stored-sentences.ts";
import { toSee } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { KnowsMembers, ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { mergeRules, pendingRule, type RuleState, requestRule } from "#state/document/grace-period.ts";
import { type Fields, type MergeRule, rivalsFor } from "#state/document/merge-rule.ts";
import {
  type BackupPlan,
  backupPlan,
  fault,
  operation,
  operationProgress,
  outcome,
  passphraseState,
  sftpServer,
  targetName,
} from "../contract.ts";
import { longerRule } from "../saving/keep-rule.ts";

// A target has three entries in the document, so that each entry has one kind of writer: the operator writes the
// settings, the leader chooses the runner, and the runner writes the state. Each disk of a target has its own ID, and
// therefore its own state and credentials. The settings name the disk in use, so the runner also writes them at a swap.

const peer = z.custom<PeerId>(isPeerId);

/** `keep` is the rule in force. A shorter rule waits in `pendingKeep`, with the `former` rule that it replaces. */
const storedPlan = backupPlan.extend({
  pendingKeep: pendingRule(backupPlan.shape.keep)
    .extend({ former: backupPlan.shape.keep.exactOptional() })
    .exactOptional(),
});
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
  /** The target's settings with this disk, as of the disk's last swap. `name` and `addedAt` identify the target. */
  disk: (targetSettings as z.ZodType<TargetSettings>).optional(),
  /** When this disk last took over from another disk. */
  returnedAt: time.optional(),
  passphrase: passphraseState.optional(),
  /** It changes with the credentials, so that a rebuild of the monitors takes no outdated ones from a backup. */
  secretsVersion: z.string().optional(),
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
  /** How far the runner's time zone is ahead of UTC. The other members may have another zone. */
  utcOffsetMinutes: z.int().optional(),
  /** What a check found. Only a check that reads all data clears it. */
  damage: z.string().nullable().default(null),
  /** The last snapshot in which a check found a sample that differs from the original. */
  wrongSnapshot: z.string().optional(),
  /** Since when, and why, old backups could not be deleted. */
  postponedDeletion: z
    .object({ since: time, reason: z.string(), fault: fault.exactOptional() })
    .nullable()
    .default(null),
  /** Why the last probe could not reach the target. */
  unreachable: z.string().nullable().default(null),
  /** Why the target is unreachable. Ignore this field while `unreachable` is null. */
  unreachableFault: fault.optional(),
  sftp: sftpServer.optional(),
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
  /** The disks that take turns with the disk in use. */
  readonly otherDisks?: readonly Disk[];
}

export type Disk = Pick<Target, "id" | "url" | "repositoryId" | "state">;

/** The target as it would be with each of its disks in use, beginning with the present one. A server counts as a disk. */
export function disksOf({ otherDisks = [], ...target }: Target): Target[] {
  return [target, ...otherDisks.map((disk) => ({ ...target, ...disk }))];
}

/** The error of a disk's last backup, if the disk itself has failed although it was connected. */
export function faultOf({ state }: Pick<Disk, "state">): string | undefined {
  const error = state.lastBackup?.error ?? "";
  return isBackupDiskFault(error) ? error : undefined;
}

export const defaultPlan: BackupPlan = {
  every_seconds: 86_400,
  at: "02:00",
  keep: "7d,4w,12mo,5y",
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
  const states = stateEntry.all(services);
  return [...settingsEntry.all(services).values()]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((settings) => ({
      ...settings,
      runner: runnerEntry.get(services, settings.id)?.node ?? null,
      state: states.get(settings.id) ?? initialState,
      otherDisks: [...states].flatMap(([id, state]) =>
        id !== settings.id && state.disk?.name === settings.name && state.disk.addedAt === settings.addedAt
          ? { id, url: state.disk.url, repositoryId: state.disk.repositoryId, state }
          : [],
      ),
    }));
}

export function targetsIn(cluster: ReadsDocument): Target[] {
  return targetsOf(cluster.document.view().services);
}

export function disksIn(cluster: ReadsDocument): Target[] {
  return targetsIn(cluster).flatMap(disksOf);
}

export function storeSettings(cluster: Pick<WritesDocument, "document">, target: TargetSettings): void {
  const { name, id, kind, url, repositoryId, addedAt, plan } = target;
  settingsEntry.put(cluster.document, {
    ...{ name, id, kind, url },
    ...(repositoryId !== undefined && { repositoryId }),
    addedAt,
    plan,
  });
}

/** If the rule has become shorter while a disk was absent, that disk's grace period begins at its return. */
function planAtReturn(plan: StoredPlan, { state }: Disk, now: number): StoredPlan {
  const rule = plan.pendingKeep?.rule ?? plan.keep;
  const own = requestRule(keepOf(state.disk?.plan ?? plan), rule, now, longerRule);
  const isWaiting = own.pending !== undefined && Date.parse(own.pending.at) > now;
  return isWaiting ? withKeep(plan, mergeRules(keepOf(plan), own, longerRule)) : plan;
}

/** Makes `disk` the target's disk in use. Only the last write decides that, so a crash loses neither disk. */
export function switchDisk(
  cluster: Pick<WritesDocument, "document">,
  { runner, state, otherDisks: _, ...settings }: Target,
  disk: Disk,
  now: number,
): void {
  const { document } = cluster;
  stateEntry.put(document, { ...state, disk: settings }, settings.id);
  const returnedAt = new Date(now).toISOString();
  const plan = planAtReturn(settings.plan, disk, now);
  const next = { ...settings, plan, id: disk.id, url: disk.url, repositoryId: disk.repositoryId };
  if (runner !== null) runnerEntry.put(document, { node: runner }, disk.id);
  const returned = { ...disk.state, disk: next, running: null, unreachable: null, returnedAt };
  stateEntry.put(document, returned, disk.id);
  storeSettings(cluster, next);
}

/** Changes a disk's state, unless the disk was removed or this member is no longer its runner. */
export function changeState(
  cluster: Pick<KnowsMembers, "self"> & Pick<WritesDocument, "document">,
  id: string,
  change: (state: TargetState) => Partial<TargetState>,
): void {
  const target = disksIn(cluster).find((one) => one.id === id);
  if (target?.runner !== cluster.self) return;
  stateEntry.put(cluster.document, { ...target.state, ...change(target.state) }, id);
}

/** Makes a reinstalled host the runner of its former member's targets. */
export function moveTargets(cluster: Pick<WritesDocument, "document">, from: PeerId, to: PeerId): void {
  for (const { id, runner } of disksIn(cluster))
    if (runner === from) runnerEntry.put(cluster.document, { node: to }, id);
}

/** With the `id` of any of its disks, a later target of the same name does not count. Throws NOT_FOUND. */
export function targetNamed(cluster: ReadsDocument, name: string, id?: string): Target {
  const found = targetsIn(cluster).find(
    (one) => one.name === name && disksOf(one).some((disk) => disk.id === (id ?? disk.id)),
  );
  if (found !== undefined) return found;
  throw new MicrocephError("NOT_FOUND", `there is no backup target ${name}`, {
    hint: toSee("the targets", "open", { words: ["backup", "target", "list"] }),
    data: { name },
  });
}
