import { randomBytes } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { say, toSee, withCommand } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";
import { isAlive, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import { localOffsetMinutes } from "#process/time-zone.ts";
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
import type { Secrets } from "../restic/repository.ts";
import { asFullTarget } from "../restic/restic-errors.ts";
import type { Snapshot } from "../restic/tags.ts";
import { chooseRunner } from "../runner.ts";
import { extendedRule, longerRule } from "../saving/keep-rule.ts";
import { nextBackupAt, type OfflineRunner, warningOf } from "../schedule.ts";
import { initialLayout } from "../sources/layout.ts";
import { type Place, spellingAdvice } from "./fault-advice.ts";
import { insideClusterReason } from "./inside-cluster.ts";
import { type Location, parseLocation } from "./location.ts";
import {
  checkEnteredPassphrase,
  checkNewPassphrase,
  checkPassphrase,
  type DiskWork,
  publishPassphrases,
  secretsOfDisks,
} from "./passphrase.ts";
import { withSshKey } from "./ssh-key.ts";
import {
  type Disk,
  defaultPlan,
  disksIn,
  disksOf,
  removedEntry,
  runnerEntry,
  settingsEntry,
  stateEntry,
  storeSettings,
  switchDisk,
  type Target,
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
  const published = runner === cluster.self ? undefined : state.utcOffsetMinutes;
  const offsetAt = (time: number): number => published ?? localOffsetMinutes(time);
  const next = nextBackupAt(target, now, offsetAt);
  const warning = warningOf(target);
  const disks = disksOf(target).map((disk) => ({
    id: disk.id,
    url: disk.url,
    in_use: disk.id === target.id,
    last_success_at: disk.state.lastSuccessAt,
    error: disk.state.damage ?? disk.state.lastBackup?.error ?? null,
    passphrase: disk.state.passphrase ?? "shared",
  }));
  return {
    name,
    url,
    kind,
    node: memberName(cluster, runner),
    node_offline: runner === null || !isAlive(cluster, runner),
    plan: { ...plan, keep: pending?.rule ?? plan.keep },
    utc_offset_minutes: offsetAt(now),
    ...(pending && { grace: { keep: plan.keep, until: pending.at } }),
    running: state.running && runningRow(cluster, state.running),
    next_backup_at: next === null ? null : new Date(Math.max(next, now)).toISOString(),
    last_backup: state.lastBackup,
    last_success_at: state.lastSuccessAt,
    last_verify: state.lastVerify && {
      ...state.lastVerify,
      error: state.damage ?? state.lastVerify.error,
    },
    ...(warning && { warning }),
    ...(state.sftp && { sftp: state.sftp }),
    ...((disks.length > 1 || state.passphrase === "old") && { disks }),
  };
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
  const existing = disksIn(cluster).find((one) => (one.name === name) !== isSamePlace(one) && !isSwap(one));
  if (existing === undefined) return targetsIn(cluster).find((one) => one.name === name);
  const place = existing.kind === "directory" ? ` on ${memberName(cluster, existing.runner)}` : "";
  throw new MicrocephError(
    "NAME_TAKEN",
    `the backup target ${existing.name} already uses ${existing.url}${place}`,
    {
      hint: say`choose another name or location, or first remove that target${withCommand("removeBackupTarget", { name: existing.name })}`,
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
 * @param before the plan of the same target, if it already has another repository
 * @param former the plan with which the repository was last used
 */
function planFor(
  before: BackupPlan | undefined,
  former: BackupPlan | undefined,
  snapshots: readonly Snapshot[],
  cluster: Call["cluster"],
): BackupPlan {
  const plan = before ?? former ?? { ...defaultPlan, ...initialLayout(snapshots) };
  const keep = former === undefined ? extendedRule(plan.keep, snapshots, hostOf(cluster)) : former.keep;
  return keep === plan.keep ? plan : withKeep(plan, { inForce: longerRule(plan.keep, keep) });
}

/**
 * Opens or creates the repository, and only then stores the target. Repeating the request replaces the credentials.
 * Another disk under the same name takes turns with the earlier disks.
 * Throws USAGE, NAME_TAKEN, MISSING_PROGRAM, BACKUP_PASSPHRASE_WRONG, BACKUP_TARGET_UNREACHABLE, BACKUP_TARGET_FULL.
 */
export async function addTarget(
  {
    name,
    url,
    ...given
  }: Credentials & Pick<Secrets, "host_keys"> & { readonly name: string; readonly url: string },
  call: Pick<Call, "cluster" | "ceph" | "daemon" | "signal">,
): Promise<BackupTarget & MaybeUnchanged & { created: boolean }> {
  const { cluster, daemon } = call;
  const location = parseLocation(url);
  checkCredentials(location, given);
  checkEnteredPassphrase(given.passphrase);
  const present = sameTarget(cluster, name, location);
  const outdated = (present ? disksOf(present) : []).filter(({ state }) => state.passphrase === "old");
  const changing = await secretsOfDisks(call, outdated);
  await requireDiskOf(call, location);
  await refuseInsideCluster(call, location);
  // Only `setBackupCredentials` accepts a new host key, because it takes the owner's consent to that very key.
  const server = present?.kind === "sftp" ? present : undefined;
  const hostKeys = server && (await secretsOfDisks(call, [server])).get(server.id)?.host_keys;
  const { created, repositoryId, snapshots, state, secrets } = await openOrCreate(
    call,
    { ...location, name: server?.name },
    { ...(await withSshKey(call, location, given)), host_keys: hostKeys ?? given.host_keys },
  );
  const runner = location.kind === "directory" ? cluster.self : await chooseRunner(cluster, call.signal);
  const before = sameTarget(cluster, name, location);
  const atLocation = (before ? disksOf(before) : []).filter((one) => one.url === location.url);
  const known = atLocation.find((one) => !created && (one.repositoryId ?? repositoryId) === repositoryId);
  const id = known?.id ?? randomBytes(6).toString("hex");
  // The runner may be changing this disk's passphrase right now.
  const { passphrase: old, next_passphrase: next } = changing.get(id) ?? {};
  const isStored = [old, next].includes(secrets.passphrase);
  // All that can fail comes before the change, so that an error means that the target was not added.
  const stored = await secretsOfDisks(call, before ? disksOf(before) : []);
  const isSame =
    known !== undefined &&
    before?.id === id &&
    isDeepStrictEqual(stored.get(id), JSON.parse(JSON.stringify(secrets)));
  if (!isStored) {
    await storeSecrets(call, id, secrets);
    stored.set(id, secrets);
  }
  let replaced: Target[] = [];
  // The settings are replaced and never removed, so that no failure or crash can lose the plan.
  const target = sameTarget(cluster, name, location);
  if (known === undefined) {
    // A check of one part would probably miss known damage.
    const removed = removedEntry.get(cluster.document.view().services, repositoryId);
    const original = target && disksOf(target).find((one) => one.repositoryId === repositoryId);
    const checks = { ...removed?.checks, ...(original && { damage: original.state.damage }) };
    const disk = { id, url: location.url, repositoryId, state: { ...state, ...checks } };
    const plan = planFor(target?.plan, removed?.plan, snapshots, cluster);
    if (target?.kind === "directory") switchDisk(cluster, { ...target, plan }, disk, daemon.now());
    else {
      stateEntry.put(cluster.document, disk.state, id);
      runnerEntry.put(cluster.document, { node: runner }, id);
      const addedAt = new Date(daemon.now()).toISOString();
      storeSettings(cluster, { ...disk, name, kind: location.kind, addedAt, plan });
    }
    if (removed !== undefined) removedEntry.remove(cluster.document, repositoryId);
    // Only at the owner's mount point can an earlier repository appear again.
    const isMountPoint = location.kind === "directory" && fileSystemIn(location.url) === null;
    replaced = atLocation.filter((one) => !isMountPoint || one.repositoryId === undefined);
    for (const one of replaced) retireRepository(cluster, one);
  } else if (target !== undefined && target.id !== id)
    switchDisk(cluster, target, target.otherDisks?.find((one) => one.id === id) ?? known, daemon.now());
  const current = disksIn(cluster).find((one) => one.id === id);
  if (known && current && state.sftp)
    stateEntry.put(cluster.document, { ...current.state, sftp: state.sftp }, id);
  await publishPassphrases(call, name, stored);
  for (const one of replaced) {
    await removeSecrets(call, one.id).catch((error: unknown) =>
      daemon.log.warn(
        { error: messageOf(error) },
        "could not delete the credentials of a replaced repository",
      ),
    );
  }
  return { ...targetRow(cluster, targetNamed(cluster, name), daemon.now()), created, ...unchangedIf(isSame) };
}

interface OpenedRepository {
  readonly created: boolean;
  readonly repositoryId: string;
  readonly snapshots: readonly Snapshot[];
  readonly state: Target["state"];
  /** The credentials with the form of the passphrase that opens the repository. */
  readonly secrets: Secrets;
}

function openOrCreate(call: DiskWork, location: Place, entered: Secrets): Promise<OpenedRepository> {
  return useEnteredRepository(call, { location, secrets: entered }, async (repository, used) => {
    const exists = await repository.exists();
    if (exists) checkPassphrase(used.passphrase);
    else {
      refuseAmbiguous(location.url);
      const passphrase = checkNewPassphrase(used.passphrase);
      if (passphrase !== used.passphrase) return openOrCreate(call, location, { ...used, passphrase });
      await repository.create().catch((error: unknown) => {
        throw asFullTarget(error, location.url);
      });
    }
    const snapshots = exists ? await repository.snapshots() : [];
    return {
      created: !exists,
      repositoryId: await repository.id(),
      snapshots,
      state: {
        ...(await stateFromRepository(repository, snapshots, hostOf(call.cluster))),
        ...(await repository.describeServer()),
      },
      secrets: { ...used, host_keys: await repository.ssh?.hostKeys() },
    };
  });
}

/** An existing repository is found as restic reads the address, but a new one could end on the wrong disk. Throws USAGE. */
function refuseAmbiguous(url: string): void {
  const spellings = spellingAdvice(url);
  if (spellings === null) return;
  throw new MicrocephError("USAGE", `${url} can mean two places, so no repository was created`, {
    hint: spellings,
  });
}

/** A running operation notices the removal and stops. The credentials go first, so that a repetition finds the target. */
export async function removeTarget(
  name: string,
  call: Pick<Call, "cluster" | "ceph" | "signal">,
): Promise<void> {
  const target = targetNamed(call.cluster, name);
  for (const disk of disksOf(target).reverse()) await forgetDisk(call, disk);
  settingsEntry.remove(call.cluster.document, name);
}

/** Takes a lost or retired disk out of a target. Throws NOT_FOUND, USAGE. */
export async function removeDisk(
  { name, disk: id }: { readonly name: string; readonly disk: string },
  call: Pick<Call, "cluster" | "ceph" | "daemon" | "signal">,
): Promise<{ name: string; disk: string }> {
  const target = targetNamed(call.cluster, name);
  const disk = disksOf(target).find((one) => one.id === id);
  const successor = disksOf(target).find((one) => one.id !== id);
  if (disk === undefined) {
    throw new MicrocephError("NOT_FOUND", `the backup target ${name} has no disk ${id}`, {
      hint: toSee("its disks", "open", { words: ["backup", "target", "show", name] }),
    });
  }
  if (successor === undefined) {
    throw new MicrocephError("USAGE", `${id} is the only disk of the backup target ${name}`, {
      hint: say`remove the whole target instead${withCommand("removeBackupTarget", { name })}`,
    });
  }
  await removeSecrets(call, id);
  // The runner may have switched disks meanwhile.
  const current = targetNamed(call.cluster, name, id);
  if (current.id === id) switchDisk(call.cluster, current, successor, call.daemon.now());
  retireRepository(call.cluster, disk);
  return { name, disk: id };
}

type RetiredDisk = Disk & Pick<Target, "plan">;

export async function forgetDisk(
  call: Pick<Call, "cluster" | "ceph" | "signal">,
  disk: RetiredDisk,
): Promise<void> {
  await removeSecrets(call, disk.id);
  retireRepository(call.cluster, disk);
}

/** Removes a repository's state. Its plan and check results are kept, in case the repository is added again. */
function retireRepository(
  { document }: Pick<WritesDocument, "document">,
  { id, repositoryId, plan, state }: RetiredDisk,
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
