import { MicrocephError } from "#errors/microceph-error.ts";
import { originOf } from "../names.ts";
import type { StoredSnapshot } from "../store.ts";

interface Restore {
  readonly snapshot: string;
  readonly path: string;
}

/** A restore in place of the same target, which a job or a hold describes. */
export interface EarlierRestore extends Restore {
  readonly safety: string;
  /** Milliseconds since the epoch. */
  readonly plannedAt?: number;
  /** `interrupted`: it has stopped halfway, and nobody has finished it. `failed`: it has no such remains. */
  readonly state: "complete" | "interrupted" | "failed";
}

/**
 * Throws CONSENT_NEEDED if a restore in place may repeat a complete one, and so would undo the work since then. Only the
 * member that ran a restore has its job. Every restore leaves a safety snapshot, so one of unknown origin counts too.
 */
export async function refuseRepetition(
  { snapshot, path, title }: Restore & { readonly title: string },
  earlier: readonly EarlierRestore[],
  snapshots: { readonly names: readonly string[]; list(): Promise<readonly StoredSnapshot[]> },
): Promise<void> {
  const same = earlier.filter((one) => one.snapshot === snapshot && one.path === path);
  if (same.some(({ state }) => state === "interrupted")) return;
  const complete = same.filter(({ state }) => state === "complete");
  const isUnknown = (name: string): boolean =>
    originOf(name) === "restore" &&
    name !== snapshot &&
    !earlier.some(({ safety }) => name === safety || name.startsWith(`${safety}-resumed-`));
  if (complete.length === 0 && !snapshots.names.some(isUnknown)) return;
  // An earlier snapshot may have had the same name.
  const stored = await snapshots.list();
  const takenAt = Date.parse(stored.find(({ name }) => name === snapshot)?.createdAt ?? "");
  const safety =
    complete.findLast(({ plannedAt = takenAt }) => plannedAt >= takenAt)?.safety ??
    stored.findLast(({ name, createdAt }) => isUnknown(name) && Date.parse(createdAt) >= takenAt)?.name;
  if (safety === undefined) return;
  throw new MicrocephError(
    "CONSENT_NEEDED",
    `A restore in place of ${title} has already run, and took the snapshot ${safety}. Restoring ${snapshot} now also undoes the changes that were made since then.`,
    { hint: "Nothing was changed. To restore in place again, add --yes." },
  );
}
