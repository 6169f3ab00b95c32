import { randomBytes } from "node:crypto";
import { MicrocephError } from "../../../../errors/microceph-error.ts";
import type { PeerId } from "../../../../ids/ids.ts";
import type { Call } from "../../../../node/call.ts";
import { isAlive, namedMembers, presenceOf } from "../../../../node/member/cluster-report.ts";
import type { KnowsMembers, WritesDocument } from "../../../../node/member/member-roles.ts";
import {
  checkCredentials,
  hostOf,
  removeSecrets,
  requireDiskOf,
  storeSecrets,
  useEnteredRepository,
} from "../access.ts";
import { stateFromRepository } from "../checking/protection.ts";
import type { BackupPlan, BackupTarget, Credentials } from "../contract.ts";
import { fileSystemIn } from "../disks/disk-mounts.ts";
import { asFullTarget } from "../restic/restic-errors.ts";
import type { Snapshot } from "../restic/tags.ts";
import { chooseRunner } from "../runner.ts";
import { extendedRule, longerRule } from "../saving/keep-rule.ts";
import { nextBackupAt, type OfflineRunner } from "../schedule.ts";
import { initialLayout } from "../sources/layout.ts";
import { insideClusterReason } from "./inside-cluster.ts";
import { type Location, parseLocation } from "./location.ts";
import { checkNewPassphrase, checkPassphrase } from "./passphrase.ts";
import { removeSshKey, withSshKey } from "./ssh-key.ts";
import {
  defaultPlan,
  removedEntry,
  runnerEntry,
  settingsEntry,
  stateEntry,
  type Target,
  type TargetSettings,
  targetNamed,
  targetsIn,
  withKeep,
} from "./stored-targets.ts";

export function memberName(cluster: KnowsMembers, peer: PeerId | null): string {
  return namedMembers(cluster).find(({ id }) => id === peer)?.name ?? "a removed member";
}

/** The target's runner if that member has failed or left. A runner that is only suspect does not count. */
export function offlineRunner(cluster: KnowsMembers, { runner }: Pick<Target, "runner">): OfflineRunner {
  if (runner === null) return null;
  const isMember = namedMembers(cluster).some(({ id }) => id === runner);
  if (!isMember) return "removed";
  const isOnline = ["alive", "suspect"].includes(presenceOf(cluster, runner));
  return isOnline ? null : { id: runner, name: memberName(cluster, runner) };
}

export function targetRow(cluster: KnowsMembers, target: Target, now: number): BackupTarget {
  const { name, url, kind, runner, state } = target;
  const { pendingKeep: pending, ...plan } = target.plan;
  const next = nextBackupAt(target, now);
  return {
    name,
    url,
    kind,
    node: memberName(cluster, runner),
    node_offline: runner === null || !isAlive(cluster, runner),
    plan: { ...plan, keep: pending?.rule ?? plan.keep },
    ...(pending && { grace: { keep: plan.keep, until: pending.at } }),
    running: state.running && runningRow(cluster, state.running),
    next_backup_at: next === null ? null : new Date(Math.max(next, now)).toISOString(),
    last_backup: state.lastBackup,
    last_success_at: state.lastSuccessAt,
    last_verify: state.lastVerify && {
      at: state.lastVerify.at,
      error: state.damage ?? state.lastVerify.error,
    },
  };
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

/** The target that a repeated request refers to. Throws NAME_TAKEN. */
export function sameTarget(cluster: KnowsMembers, name: string, { kind, url }: Location): Target | undefined {
  const isSamePlace = (one: Target): boolean =>
    one.url === url && (kind !== "directory" || one.runner === cluster.self);
  // Each disk that the daemon mounts has a URL of its own.
  const isSwap = (one: Target): boolean =>
    one.name === name &&
    one.runner === cluster.self &&
    [one.url, url].every((place) => fileSystemIn(place) !== null);
  const existing = targetsIn(cluster).find((one) => (one.name === name) !== isSamePlace(one) && !isSwap(one));
  if (existing === undefined) return targetsIn(cluster).find((one) => one.name === name);
  const place = existing.kind === "directory" ? ` on ${memberName(cluster, existing.runner)}` : "";
  throw new MicrocephError(
    "NAME_TAKEN",
    `the backup target ${existing.name} already uses ${existing.url}${place}`,
    {
      hint: `Choose another name or location, or run \`microceph backup target remove ${existing.name}\` first.`,
    },
  );
}

async function refuseInsideCluster({ cluster }: Pick<Call, "cluster">, location: Location): Promise<void> {
  const reason = await insideClusterReason(cluster, location);
  if (reason == null) return;
  throw new MicrocephError(
    "USAGE",
    `${location.url} ${reason}, so a backup there would be lost with the cluster`,
    {
      hint: "Use a separate disk, or a server outside this cluster.",
    },
  );
}

/**
 * The plan of a target whose repository is new to it. The default plan could delete years of backups.
 * @param before the plan of the same target, if its disk was swapped
 * @param former the plan with which the repository was last used
 */
function planFor(
  before: BackupPlan | undefined,
  former: BackupPlan | undefined,
  snapshots: readonly Snapshot[],
  cluster: Call["cluster"],
): BackupPlan {
  const plan = before ?? former ?? { ...defaultPlan, ...initialLayout(cluster, snapshots) };
  const keep = former === undefined ? extendedRule(plan.keep, snapshots, hostOf(cluster)) : former.keep;
  return keep === plan.keep ? plan : withKeep(plan, { inForce: longerRule(plan.keep, keep) });
}

/**
 * Opens or creates the repository, and only then stores the target. Repeating the request replaces the credentials.
 * Throws USAGE, NAME_TAKEN, MISSING_PROGRAM, BACKUP_PASSPHRASE_WRONG, BACKUP_TARGET_UNREACHABLE, BACKUP_TARGET_FULL.
 */
export async function addTarget(
  { name, url, ...given }: Credentials & { readonly name: string; readonly url: string },
  call: Pick<Call, "cluster" | "ceph" | "daemon" | "signal">,
): Promise<BackupTarget & { created: boolean }> {
  const { cluster, daemon } = call;
  const location = parseLocation(url);
  checkCredentials(location, given);
  checkPassphrase(given.passphrase);
  sameTarget(cluster, name, location);
  await requireDiskOf(call, location);
  await refuseInsideCluster(call, location);
  const { created, repositoryId, snapshots, state, secrets } = await withSshKey(
    call,
    location,
    given,
    (entered) =>
      useEnteredRepository(call, { location, secrets: entered }, async (repository, used) => {
        const exists = await repository.exists();
        if (!exists) {
          checkNewPassphrase(used.passphrase);
          await repository.create().catch((error: unknown) => {
            throw asFullTarget(error, location.url);
          });
        }
        const stored = exists ? await repository.snapshots() : [];
        return {
          created: !exists,
          repositoryId: await repository.id(),
          snapshots: stored,
          state: await stateFromRepository(repository, stored, hostOf(cluster)),
          secrets: { ...used, host_keys: location.kind === "sftp" ? await repository.hostKeys() : undefined },
        };
      }),
  );
  const runner = location.kind === "directory" ? cluster.self : await chooseRunner(cluster, call.signal);
  const before = sameTarget(cluster, name, location);
  // Another repository has none of the backups that the target's state describes.
  const isReplaced =
    created || before?.url !== location.url || (before.repositoryId ?? repositoryId) !== repositoryId;
  const existing = isReplaced ? undefined : before;
  const id = existing?.id ?? randomBytes(6).toString("hex");
  await storeSecrets(call, id, secrets);
  if (existing === undefined) {
    if (before !== undefined) await removeSecrets(call, before.id);
    // The settings are replaced and never removed, so that no failure or crash can lose the plan.
    const replaced = sameTarget(cluster, name, location);
    // A check of one part would probably miss known damage.
    const removed = removedEntry.get(cluster.document.view().services, repositoryId);
    const copied = replaced?.repositoryId === repositoryId ? { damage: replaced.state.damage } : {};
    stateEntry.put(cluster.document, { ...state, ...removed?.checks, ...copied }, id);
    runnerEntry.put(cluster.document, { node: runner }, id);
    const addedAt = new Date(daemon.now()).toISOString();
    storeSettings(cluster, {
      name,
      id,
      kind: location.kind,
      url: location.url,
      repositoryId,
      addedAt,
      plan: planFor(replaced?.plan, removed?.plan, snapshots, cluster),
    });
    if (replaced !== undefined) retireRepository(cluster, replaced);
    if (removed !== undefined) removedEntry.remove(cluster.document, repositoryId);
  }
  return { ...targetRow(cluster, targetNamed(cluster, name), daemon.now()), created };
}

/** A running operation notices the removal and stops. The credentials go first, so that a repetition finds the target. */
export async function removeTarget(
  name: string,
  call: Pick<Call, "cluster" | "ceph" | "signal">,
): Promise<void> {
  const target = targetNamed(call.cluster, name);
  await removeSecrets(call, target.id);
  const servers = targetsIn(call.cluster).filter(({ kind }) => kind === "sftp");
  if (target.kind === "sftp" && servers.length === 1) await removeSshKey(call);
  retireRepository(call.cluster, target);
  settingsEntry.remove(call.cluster.document, name);
}

/** Removes what a target knew about its repository, except what is needed if the repository is added again. */
function retireRepository(
  { document }: Pick<WritesDocument, "document">,
  { id, repositoryId, plan, state }: Target,
): void {
  const checks = { damage: state.damage, passedChecks: state.passedChecks };
  if (repositoryId !== undefined) removedEntry.put(document, { plan, checks }, repositoryId);
  runnerEntry.remove(document, id);
  stateEntry.remove(document, id);
}

function runningRow(
  cluster: Parameters<typeof memberName>[0],
  { furthestBytes: _, ...running }: NonNullable<Target["state"]["running"]>,
): BackupTarget["running"] {
  return { ...running, node: memberName(cluster, running.node) };
}
