import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "../../../../errors/microceph-error.ts";
import { formatBytes } from "../../../../ids/byte-size.ts";
import type { CephWork, Remembers } from "../../../../node/define-job.ts";
import type { ShareSettings } from "../../../storage/share-volumes/share-schema.ts";
import { type Catalog, type Entry, withCurrentIds } from "../catalog.ts";
import { recordRestoredShare } from "../checking/protection.ts";
import type { RestoreResult, RestoreSelection, SourceFailure } from "../contract.ts";
import type { Repository, Secrets } from "../restic/repository.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import { omissionsOf } from "../saving/omissions.ts";
import type { Snapshot } from "../saving/retention.ts";
import { incompleteCopies } from "../saving/unreadable-files.ts";
import { ensureGateway, restoreBucket, restoreObject } from "../sources/bucket-sources.ts";
import { restoreFileSystem, restoreShare } from "../sources/file-sources.ts";
import { containerOf, partialPrefix, restoreImage } from "../sources/image-sources.ts";
import { trackingPartialCopy } from "./partial-copies.ts";
import { backupToRestore } from "./restore-choice.ts";
import { locateEntry, recordedId } from "./restore-damage.ts";
import { isUserSelected, relativePath, selectEntries } from "./restore-selection.ts";
import { restoreS3User, restoreUser } from "./restore-users.ts";
import { type Checkpoint, checkpoint, type Outcome, type Restoring } from "./restoring.ts";
import { inOrder, planSettings } from "./setting-steps.ts";

/** What a restore has finished so far. After a crash, it continues from there, with the same backup. */
export const restoreProgress = z.object({
  id: z.string(),
  restored: z.array(z.object({ source: z.string(), to: z.string() })),
  skipped: z.array(z.object({ source: z.string(), reason: z.string(), exists: z.boolean().optional() })),
  access: z.array(z.object({ source: z.string(), text: z.string() })).default([]),
  losses: z.array(z.string()).default([]),
  checkpoints: z.record(z.string(), checkpoint).default({}),
});

/** restic reports `bytes_restored`, and our helper reports `bytes_done`. */
const status = z.object({ bytes_restored: z.number().default(0), bytes_done: z.number().default(0) });

interface Step {
  readonly source: string;
  readonly run: (
    show: (fraction: number, detail: string) => void,
    memory: Pick<Restoring, "resumed" | "remember" | "announce">,
  ) => Promise<Outcome>;
}

/**
 * Restores the selected sources, and never changes data that exists. A source that fails does not stop the others.
 * Throws BACKUP_INCOMPLETE at the end if any has failed, or has lost data in a repair of the repository.
 */
export async function restoreBackup(
  repository: Repository,
  selection: RestoreSelection,
  ownHost: string,
  work: CephWork & Remembers<z.infer<typeof restoreProgress>>,
  secrets: Secrets,
): Promise<RestoreResult> {
  const { report, signal } = work;
  report(0, `opening ${repository.url}`);
  const resumed = work.memory;
  const wanted = { id: resumed?.id ?? selection.id, sources: selection.sources };
  const snapshots = await repository.snapshots();
  const { id, host, catalog } = await backupToRestore(repository, snapshots, wanted, ownHost);
  const progress = resumed ?? { id, restored: [], skipped: [], access: [], losses: [], checkpoints: {} };
  // JSON leaves out the fields that are undefined.
  const store = (): void => work.remember(JSON.parse(JSON.stringify(progress)));
  store();
  const announce = (source: string, text: string): void => {
    progress.access = [...progress.access.filter((one) => one.source !== source), { source, text }];
    store();
    work.daemon.log.info({ source, access: text }, "a restore grants access");
  };
  const isOwn = host === ownHost;
  // The jobs of other features run as parts of this one, without its memory and its progress.
  const data = stepsOf({ catalog, isOwn, snapshots }, selection, repository, {
    ...work,
    isResumed: false,
    report() {},
  });
  const backup = {
    id,
    catalog: withCurrentIds(catalog, snapshots),
    isOwn,
    repository,
    secrets,
  };
  const settings = await planSettings(backup, selection, work);
  const steps = inOrder(data, settings.steps);
  const failures: SourceFailure[] = [];
  for (const [index, { source, run }] of steps.entries()) {
    if ([...progress.restored, ...progress.skipped].some((one) => one.source === source)) continue;
    const show = (fraction: number, detail: string): void =>
      report(Math.floor((100 * (index + fraction)) / steps.length), `restoring ${source}${detail}`);
    try {
      show(0, "");
      const remember = (change: Checkpoint): void => {
        progress.checkpoints[source] = { ...progress.checkpoints[source], ...change };
        store();
      };
      const outcome = await run(show, { resumed: progress.checkpoints[source] ?? {}, remember, announce });
      if ("to" in outcome) progress.restored.push({ source, to: outcome.to });
      else progress.skipped.push({ source, reason: outcome.skipped, exists: outcome.exists ?? false });
      const { loss, notes = [] } = progress.checkpoints[source] ?? {};
      if (loss !== undefined && "to" in outcome)
        progress.losses.push(`${source} was restored to ${outcome.to}. ${loss}`);
      progress.skipped.push(...notes.map((reason) => ({ source, reason })));
      delete progress.checkpoints[source];
      store();
    } catch (error) {
      signal.throwIfAborted();
      if (isMicrocephError(error) && concernsTarget(error)) {
        const details = { cause: error, data: error.data, hint: error.hint };
        throw new MicrocephError(
          error.code,
          [error.message + grantedText(progress), ...progress.losses].join(". "),
          details,
        );
      }
      failures.push({ source, error: messageOf(error) });
    }
  }
  if (failures.length > 0) {
    const done =
      progress.restored.length > 0 ? ` (${progress.restored.length} other sources were restored)` : "";
    const lost = progress.losses.map((text) => ` ${text}`).join("");
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      `could not restore ${failureText(failures)}${done}${grantedText(progress)}`,
      {
        hint: `Correct the cause, and run the command again for the failed sources with --backup ${id}, so that it continues. If you gave --path, check its spelling; the path is relative to the source.${lost}`,
      },
    );
  }
  const lacking = incompleteCopies(
    catalog.entries.filter(({ source }) => progress.restored.some((one) => one.source === source)),
  ).map(({ source, error }) => ({ source, reason: error }));
  if (progress.losses.length > 0) {
    const notes = [...progress.skipped.filter(({ exists }) => !exists), ...lacking].map(
      ({ source, reason }) => `Note on ${source}: ${reason}.`,
    );
    const access = progress.access.map(({ source, text }) => `Access to ${source}: ${text}`);
    const next =
      "Everything else was restored. Another backup may still have the lost data; restore it with --backup ID.";
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      `a repair of the repository has removed data from the backup ${id}. ${progress.losses.join(" ")}`,
      { hint: [next, ...notes, ...settings.omissions, ...access].join("\n") },
    );
  }
  const skipped = [
    ...progress.skipped,
    ...lacking,
    ...(selection.sources.length === 0 ? gapsOf(catalog) : []),
  ];
  const omissions =
    selection.path === undefined ? [...omissionsOf(progress.restored), ...settings.omissions] : [];
  return { id, at: catalog.at, omissions, restored: progress.restored, skipped, access: progress.access };
}

/** The end of an error message. A repeated restore skips these users and shares, so it would not mention them. */
function grantedText({ access }: Pick<z.output<typeof restoreProgress>, "access">): string {
  if (access.length === 0) return "";
  const sources = access.map(({ source }) => source).join(", ");
  return `. The restore may already have brought back the passwords, keys or access lists of ${sources}`;
}

/** The sources that a restore of everything leaves out, or has only from an earlier day. */
function gapsOf({ at, failures, entries }: Catalog): RestoreResult["skipped"] {
  const failed = failures.flatMap(({ source }) => {
    const older = entries.find((entry) => entry.source === source);
    if (older?.unreadable !== undefined && older.at >= at) return [];
    const rest = older === undefined ? "" : `, so the newest copy is from ${older.at}`;
    return { source, reason: `the backup of this source failed${rest}` };
  });
  const gone = entries
    .filter(({ removed, definition }) => removed && definition.kind !== "cluster")
    .map(({ source }) => ({
      source,
      reason: `not restored, because it was deleted or excluded before the backup; to restore its last copy, add ${source} to the command`,
    }));
  return [...failed, ...gone];
}

export function failureText(failures: readonly SourceFailure[]): string {
  const shown = failures.slice(0, 3).map(({ source, error }) => `${source} (${error.slice(0, 600)})`);
  return [...shown, ...(failures.length > 3 ? [`${failures.length - 3} more`] : [])].join(", ");
}

function stepsOf(
  {
    catalog,
    isOwn,
    snapshots,
  }: {
    readonly catalog: Catalog;
    readonly snapshots: readonly Snapshot[];
    readonly isOwn: boolean;
  },
  selection: RestoreSelection,
  repository: Repository,
  work: CephWork,
): Step[] {
  const isNamed = selection.sources.length > 0;
  const entries = selectEntries(catalog, selection);
  const { path } = selection;
  const restoreEntry = (entry: Entry): Step => ({
    source: entry.source,
    run: async (show, memory) =>
      restoreSource(
        {
          ...memory,
          work,
          repository,
          ...(await locateEntry(repository, entry, snapshots)),
          isNamed,
          newName: selection.as,
          copyName: copyNameOf(entry, catalog),
          path: path === undefined || entry.definition.kind === "bucket" ? path : relativePath(path),
          onMessage: (message) => {
            const counts = message.message_type === "status" ? status.safeParse(message).data : undefined;
            if (counts === undefined) return;
            const done = counts.bytes_restored + counts.bytes_done;
            show(
              Math.min(1, done / Math.max(1, entry.bytes)),
              `: ${formatBytes(done)} of ${formatBytes(entry.bytes)}`,
            );
          },
        },
        { catalog, isOwn },
        shares,
      ),
  });
  const shares = catalog.entries.flatMap(({ definition }) =>
    definition.kind === "share" ? definition.settings : [],
  );
  const users = catalog.users.map(
    (record): Step => ({
      source: `user:${record.account.name}`,
      run: (_, { announce }) => restoreUser(record, shares, work, announce),
    }),
  );
  const s3Users = catalog.s3Users.map(
    (record): Step => ({
      source: `s3-user:${record.name}`,
      run: async (_, { announce }) => {
        await ensureGateway(work);
        return restoreS3User(record, work, announce);
      },
    }),
  );
  const isSelected = ({ source }: Step): boolean => isUserSelected(source, selection);
  const isBucket = ({ definition }: Entry): boolean => definition.kind === "bucket";
  return [
    ...users.filter(isSelected),
    ...entries.filter((entry) => !isBucket(entry)).map(restoreEntry),
    ...s3Users.filter(isSelected),
    ...entries.filter(isBucket).map(restoreEntry),
  ];
}

/** A copy is named after its backup, unless that backup repeats older data. */
function copyNameOf(entry: Entry, catalog: Catalog): string {
  const at = entry.at < catalog.at ? entry.at : catalog.at;
  return `restored-${at.slice(0, 16).replace(/[-:]/g, "").replace("T", "-")}`;
}

async function restoreSource(
  restoring: Restoring,
  { catalog, isOwn }: { readonly catalog: Catalog; readonly isOwn: boolean },
  shares: readonly ShareSettings[],
): Promise<Outcome> {
  const { definition, source, at } = restoring.entry;
  const lostUsers = isOwn ? [] : catalog.s3Users;
  switch (definition.kind) {
    case "share": {
      const accounts = catalog.users.map(({ account }) => account);
      const outcome = await restoreShare(definition, restoring, { accounts, isOwn });
      if ("to" in outcome && outcome.to === source) {
        const repositoryId = await restoring.repository.id();
        recordRestoredShare(restoring.work.cluster, definition.settings.name, { repositoryId, at });
      }
      return outcome;
    }
    case "fs":
      return restoreFileSystem(definition, restoring, shares);
    case "image": {
      const path = `${containerOf(definition)}/${partialPrefix}${recordedId(restoring)}`;
      return trackingPartialCopy(restoring.work.cluster, { source, fs: null, path }, () =>
        restoreImage(definition, restoring),
      );
    }
    case "bucket":
      return restoring.path === undefined
        ? restoreBucket(definition, restoring, lostUsers)
        : restoreObject(definition, restoring.path, restoring, lostUsers);
    case "cluster":
      return {
        skipped: "the cluster's keys can be restored only with `microceph cluster restore`",
      };
  }
}
