import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { findShare, idOfShare, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import type { Catalog } from "../catalog.ts";
import type { ShareProtection } from "../contract.ts";
import { catalogUnlessDamaged } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { backupsOf, beganAt, catalogsOf, type Snapshot, tags } from "../restic/tags.ts";
import { disksOf, initialState, type TargetState, targetsOf } from "../targets/stored-targets.ts";

/** A share that was filled from a backup. That backup protects the share, although it is older than the share. */
export const restoredEntry = new EntryKind({
  key: "backup.restored.",
  schema: z.object({ createdAt: time, repositoryId: z.string(), at: time }),
  merge: "observed",
});

/** @param origin the repository that the share's files came from, and when they had been backed up */
export function recordRestoredShare(
  { document }: Pick<WritesDocument, "document">,
  name: string,
  origin: { readonly repositoryId: string; readonly at: string },
): void {
  const share = findShare(document.view().services, name);
  if (share !== undefined)
    restoredEntry.put(document, { ...origin, createdAt: share.createdAt }, idOfShare(share));
}

/** The repository and the time of the backup from which this share was restored; undefined if it was not restored. */
export function originOfShare(
  services: DesiredServices,
  name: string,
): { readonly repositoryId: string; readonly at: string } | undefined {
  const share = findShare(services, name);
  const restored = share && restoredEntry.get(services, idOfShare(share));
  return restored?.createdAt === share?.createdAt ? restored : undefined;
}

/** When the files of each share in a backup were read. A share whose copy lacks files keeps its time from `before`. */
export function shareStates(
  { entries }: Pick<Catalog, "entries">,
  before: Pick<TargetState, "shares">,
): Pick<TargetState, "shares" | "incompleteShares"> {
  const earlier = new Map(Object.entries(before.shares));
  const copies = entries.flatMap(({ definition, at, removed, unreadable }) =>
    definition.kind === "share" && !removed ? { id: idOfShare(definition.settings), at, unreadable } : [],
  );
  return {
    shares: Object.fromEntries(
      copies.flatMap(({ id, at, unreadable }) => {
        const completeAt = unreadable === undefined ? at : earlier.get(id);
        return completeAt === undefined ? [] : [[id, completeAt]];
      }),
    ),
    incompleteShares: Object.fromEntries(
      copies.flatMap(({ id, at, unreadable }) =>
        unreadable ? [[id, { at, unreadable: unreadable.length }]] : [],
      ),
    ),
  };
}

/** The state of a new target whose repository may already have backups of this cluster. None counts as checked. */
export async function stateFromRepository(
  repository: Repository,
  snapshots: readonly Snapshot[],
  host: string,
): Promise<TargetState> {
  const catalogs = catalogsOf(snapshots, host);
  const [newest] = catalogs;
  if (newest === undefined) return initialState;
  const complete = catalogs.find((one) => !one.tags.includes(tags.incomplete));
  // A damaged repository has to be added before it can be checked.
  const catalog = await catalogUnlessDamaged(repository, newest.id);
  const oldest = backupsOf(catalogs).at(-1);
  const firstStoredAt = oldest === undefined ? null : new Date(oldest.time).toISOString();
  if (catalog === null) return { ...initialState, firstStoredAt };
  const failed = catalog.failures.map(({ source }) => source).join(", ");
  return {
    ...initialState,
    firstStoredAt,
    lastBackup: {
      at: catalog.at,
      error: failed === "" ? null : `could not back up ${failed.slice(0, 1000)}`,
    },
    lastSuccessAt: complete === undefined ? null : beganAt(complete),
    ...shareStates(catalog, initialState),
  };
}

/**
 * The time of each share's last backup to an undamaged target outside the cluster.
 * @param pools the pools stand for images and buckets, which `status` cannot list from local knowledge
 */
export function protectionOf(
  services: DesiredServices,
  pools: readonly { readonly name: string; readonly applications: readonly string[] }[],
): { backups?: ShareProtection[]; not_backed_up?: true } {
  const targets = targetsOf(services).flatMap(disksOf);
  if (targets.length === 0) {
    const hasPool = pools.some(({ name, applications }) => !isCephsOwn(name, applications));
    return hasPool || sharesOf(services).length > 0 ? { not_backed_up: true } : {};
  }
  const intact = targets.filter(({ state }) => state.damage === null && state.insideCluster == null);
  const backups = sharesOf(services).map((share) => {
    const { name, createdAt } = share;
    const times = intact
      .flatMap(({ state }) => new Map(Object.entries(state.shares)).get(idOfShare(share)) ?? [])
      // An earlier time belongs to a removed share with the same name.
      .filter((at) => at >= createdAt);
    const restored = originOfShare(services, name);
    if (restored !== undefined && intact.some((one) => one.repositoryId === restored.repositoryId))
      times.push(restored.at);
    const completeAt = times.sort().at(-1) ?? null;
    const [incomplete] = intact
      .flatMap(({ state }) => new Map(Object.entries(state.incompleteShares)).get(idOfShare(share)) ?? [])
      .filter(({ at }) => at >= createdAt && at > (completeAt ?? ""))
      .sort((a, b) => (a.at < b.at ? 1 : -1));
    return { share: name, protected_at: completeAt, ...(incomplete !== undefined && { incomplete }) };
  });
  return { backups };
}
