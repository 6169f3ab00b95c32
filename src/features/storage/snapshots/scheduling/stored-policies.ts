import { createHash } from "node:crypto";
import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { fileSystemName } from "#features/storage/share-volumes/names.ts";
import { type Share, type ShareRef, storedShareId } from "#features/storage/share-volumes/share-schema.ts";
import {
  findShare,
  freeId,
  idOfShare,
  isIdInUse,
  isSameName,
  sharesOf,
  shareWithId,
  withId,
} from "#features/storage/share-volumes/stored-shares.ts";
import type { Json } from "#ids/json.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty, rivalsFor } from "#state/document/merge-rule.ts";
import type { PolicyRow } from "../contract.ts";
import { shareTarget, storedTarget } from "../share-targets.ts";
import { parseTarget, snapshotTarget, type Target, targetText } from "../target.ts";
import { defaultKeep, timeMachineKeep } from "./default-keep.ts";
import { formatKeep, intervalOf, keepText, longerKeep, parseKeep } from "./retention.ts";
import { slowedTo } from "./stored-outage.ts";

const storageIdentity = z.object({
  /** The ID of the image's pool, or of the file system's metadata pool. A file system's own ID changes in a recovery. */
  pool: z.int(),
  image: z.string().exactOptional(),
});
export type StorageIdentity = z.output<typeof storageIdentity>;

const policySchema = z.object({
  /** Read the two fields with `storedTarget`. */
  target: snapshotTarget,
  shareId: storedShareId.exactOptional(),
  /** The file system of a share or file system; null for an image. */
  fs: fileSystemName.nullable(),
  /** Null for a policy that was removed. Its entry stays, so that every later leader stops Ceph's schedule. */
  keep: keepText.nullable(),
  /** Slots that began before this time, in milliseconds since the epoch, are not made up for. */
  notBefore: z.number(),
  /** Absent for a share. Earlier versions omit it, and the leader then adds it. */
  identity: storageIdentity.exactOptional(),
});
export type Policy = z.output<typeof policySchema>;

const problemSchema = z.object({
  reason: z.string(),
  isMissing: z.boolean(),
  /** The schedule only waits for a restore. */
  isPaused: z.boolean().default(false),
});
/** Why a schedule fails, as the leader has found. */
export type Problem = z.output<typeof problemSchema>;

/** Names a target in the document's keys, which allow few characters. */
export function targetId(target: Target): string {
  const text = target.kind === "share" ? `share:${idOfShare(target)}` : targetText(target);
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}

export function isSameTarget(a: Target, b: Target): boolean {
  return targetId(a) === targetId(b);
}

function explain(field: string, wanted: Json | undefined, inEffect: Json | undefined): string | null {
  const text = (keep: Json | undefined): string =>
    keep ? `a policy that keeps ${keep}` : "no scheduled snapshots";
  return field === "keep" ? `${text(inEffect)} instead of ${text(wanted)}` : null;
}

export const policyEntry = new EntryKind<Policy>({
  key: "snapshot-policy.",
  schema: policySchema,
  merge: {
    explain,
    ...byProperty<Policy>({}, (merged, edits) => {
      // A removed policy stays removed, and removes no snapshots.
      const keeps = rivalsFor("keep", merged, edits).map(({ keep }) => keep);
      const longer = (a: string | null, b: string | null): string | null =>
        a === null || b === null ? null : formatKeep(longerKeep(parseKeep(a), parseKeep(b)));
      return { ...merged, keep: keeps.reduce(longer) };
    }),
  },
  title: ({ target }) => `the snapshot policy of ${target}`,
});

/** Only the leader writes this entry. */
export const problemEntry = new EntryKind<Problem>({
  key: "snapshot-problem.",
  schema: problemSchema,
  merge: "observed",
});

const futureSchema = z.object({ count: z.int(), newest: z.string() });
/** The scheduled snapshots of a target that are dated in the future. */
export type FutureSnapshots = z.output<typeof futureSchema>;

/** The leader writes this entry. */
export const futureEntry = new EntryKind<FutureSnapshots>({
  key: "snapshot-future.",
  schema: futureSchema,
  merge: "observed",
});

export function findFuture(services: DesiredServices, target: Target): FutureSnapshots | undefined {
  return futureEntry.get(services, targetId(target));
}

export function findPolicy(services: DesiredServices, target: Target): Policy | undefined {
  return policyEntry.get(services, targetId(target));
}

export function findProblem(services: DesiredServices, target: Target): Problem | undefined {
  return problemEntry.get(services, targetId(target));
}

/** All entries, including those of removed policies, sorted by target. */
export function policiesOf(services: DesiredServices): Policy[] {
  return [...policyEntry.all(services).values()].sort((a, b) => (a.target < b.target ? -1 : 1));
}

/** The target that a user means. A removed share is found by its policy, and a former name finds nothing. Throws USAGE. */
export function targetNamed(services: DesiredServices, text: string): Target {
  const target = parseTarget(text);
  if (target.kind !== "share") return target;
  const share = findShare(services, target.name);
  if (share !== undefined) return shareTarget(share);
  const removed = policiesOf(services)
    .toSorted((a, b) => Number(a.keep === null) - Number(b.keep === null))
    .map((policy) => storedTarget(services, policy))
    .find(({ kind, name }) => kind === "share" && isSameName(name, target.name));
  const isTaken = (id: string): boolean =>
    isIdInUse(services, id) || findPolicy(services, { ...target, id }) !== undefined;
  return removed ?? withId(target, freeId(target.name, isTaken));
}

/**
 * What a policy keeps; null if it is not in effect. The policy of a removed share is paused, so that it does not replace
 * the history of the kept files with identical snapshots.
 */
export function keepInEffect(services: DesiredServices, policy: Policy): string | null {
  const target = storedTarget(services, policy);
  const isPaused = target.kind === "share" && shareWithId(services, idOfShare(target))?.fs !== policy.fs;
  return isPaused ? null : policy.keep;
}

/** Null if the policy is not in effect. */
export function policyRow(services: DesiredServices, policy: Policy | undefined): PolicyRow | null {
  const keep = policy === undefined ? null : keepInEffect(services, policy);
  if (policy === undefined || keep === null) return null;
  const target = storedTarget(services, policy);
  const problem = findProblem(services, target)?.reason ?? null;
  const slowed = slowedTo(services, policy, parseKeep(keep));
  const row = { target: targetText(target), keep, every: intervalOf(parseKeep(keep)), problem };
  return slowed === null ? row : { ...row, slowed_to: slowed };
}

/** The policy to offer for a Time Machine share that still has the default one. Any other policy is the owner's choice. */
export function suggestedKeep(
  services: DesiredServices,
  share: Pick<Share, "name" | "id" | "timeMachine">,
): string | undefined {
  const isDefault = findPolicy(services, shareTarget(share))?.keep === defaultKeep;
  return share.timeMachine && isDefault ? timeMachineKeep : undefined;
}

/** The target whose scheduled snapshots protect a share: its file system if only that has a policy. */
export function snapshotOwnerOf(
  services: DesiredServices,
  owned: ShareRef & { readonly fs: string },
): Target {
  const hasPolicy = (target: Target): boolean => policyRow(services, findPolicy(services, target)) !== null;
  const share = shareTarget(owned);
  const fileSystem = { kind: "fs", name: owned.fs } as const;
  return !hasPolicy(share) && hasPolicy(fileSystem) ? fileSystem : share;
}

/** The IDs of the shares to check for a mass change before the target's snapshots are deleted. */
export function sharesToCheck(services: DesiredServices, target: Target): string[] {
  if (target.kind === "share") return [idOfShare(target)];
  return sharesOf(services)
    .filter((share) => isSameTarget(snapshotOwnerOf(services, share), target))
    .map(idOfShare);
}
