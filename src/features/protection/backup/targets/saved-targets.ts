import { isDeepStrictEqual } from "node:util";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { disksIn, disksOf, removedEntry, type Target, targetsIn, targetsOf } from "./stored-targets.ts";

/** The repository that is being restored from. */
export interface OpenRepository {
  readonly id: string;
  readonly url: string;
  /** Adds the repository as a backup target, with the credentials that have opened it. */
  readonly addAs: (name: string) => Promise<unknown>;
}

/**
 * The backup targets of another cluster's backup that this cluster lacks. Only the open repository becomes a target,
 * because the owner has named no other. For the others, the plan is stored until the owner adds them.
 */
export function savedTargets(
  saved: Pick<SavedConfiguration, "services">,
  cluster: Pick<WritesDocument, "document">,
  open: OpenRepository,
): SavedSetting[] {
  const targets = targetsOf(saved.services).flatMap(disksOf);
  // `restic copy` gives a repository another ID.
  const original =
    targets.find(({ repositoryId }) => repositoryId === open.id) ??
    targets.find(({ url }) => url === open.url || new Set(targets.map(({ name }) => name)).size === 1);
  return targets.flatMap((target): SavedSetting | [] => {
    const { name, url, plan } = target;
    const isFurtherDisk = target !== [original, ...targets].find((one) => one?.name === name);
    const source = `backup-target:${name}${isFurtherDisk ? `/${target.id}` : ""}`;
    const repositoryId = target === original ? open.id : target.repositoryId;
    const present = disksIn(cluster).find((one) => one.repositoryId === repositoryId);
    if (present !== undefined) {
      if (isDeepStrictEqual(present.plan, plan)) return [];
      const skipped = `the repository is already the backup target ${present.name}, whose plan was not changed. The former plan was: ${planOptions(target)}`;
      return { source, skipped };
    }
    const storePlan = (): void => {
      if (repositoryId === undefined) return;
      if (removedEntry.get(cluster.document.view().services, repositoryId) !== undefined) return;
      // `addTarget` continues from this entry, so the target never has the default plan, even after a crash.
      const checks = { damage: target.state.damage, passedChecks: 0 };
      removedEntry.put(cluster.document, { plan, checks }, repositoryId);
    };
    const addByHand = (reason: string, as: string, place: string): string =>
      `${reason}. To continue the backups there with the former plan, run \`microceph backup target add ${as} ${shellWord(place)}\` with the repository's credentials`;
    return {
      source,
      title:
        target === original
          ? `the backup target ${name}, so that this cluster writes its backups to ${open.url}`
          : `the plan of ${isFurtherDisk ? "another disk of " : ""}the backup target ${name}`,
      after: "*",
      restore: async () => {
        storePlan();
        if (target !== original) return addByHand("this restore has not opened that repository", name, url);
        if (targetsIn(cluster).some((one) => one.name === name || one.url === open.url))
          return addByHand("another backup target has this name or location", "NAME", open.url);
        try {
          await open.addAs(name);
          return null;
        } catch (error) {
          // A restore can read a copy of the repository in a directory that is unfit for backups.
          if (!open.url.startsWith("/") || !isMicrocephError(error, "BACKUP_TARGET_UNREACHABLE")) throw error;
          const reason = `${messageOf(error)}, so no backups run. Copy the repository to a separate disk`;
          return addByHand(reason, name, "DIRECTORY");
        }
      },
    };
  });
}

/** A plan as the options of `backup target set`. */
function planOptions({ plan }: Pick<Target, "plan">): string {
  const interval = (seconds: number | null): string => (seconds === null ? "off" : `${seconds}s`);
  return [
    `--every ${interval(plan.every_seconds)} --at ${plan.at} --keep ${plan.keep}`,
    `--limit ${plan.limit_bytes ?? "none"} --verify-every ${interval(plan.verify_every_seconds)}`,
    ...(plan.layout === undefined ? [] : [`--layout ${plan.layout}`]),
    ...plan.exclude.map((source) => `--exclude ${shellWord(source)}`),
  ].join(" ");
}
