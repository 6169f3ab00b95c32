import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import {
  closeLosses,
  type RecordedLoss,
  recordedLosses,
  wholeSource,
} from "#features/storage/snapshots/lost-data.ts";
import { recordRestore } from "#features/storage/snapshots/mass-changes/holding.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { CephWork, Remembers } from "#node/define-job.ts";
import { localTimeText } from "#process/time-zone.ts";
import { type Catalog, currentSnapshotId, type Entry, matches, withCurrentIds } from "../catalog.ts";
import type { RestoreResult, RestoreSelection, SourceFailure } from "../contract.ts";
import { keyOf, storedCopies } from "../history.ts";
import type { Repository, Secrets } from "../restic/repository.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import type { Snapshot } from "../restic/tags.ts";
import { omissionsOf } from "../saving/omissions.ts";
import { incompleteCopies } from "../saving/unreadable-files.ts";
import { ensureGateway } from "../sources/bucket-sources.ts";
import { presentId, presentSource, withFormerNames } from "../sources/identity.ts";
import { targetsIn } from "../targets/stored-targets.ts";
import { suspectCopies, suspectNotes, withGoodCopies } from "./good-copies.ts";
import { backupsToRestore, type ChosenCopy, completingCopy, type OpenBackup } from "./restore-choice.ts";
import { locateEntry } from "./restore-damage.ts";
import { gapsOf, namesakeNotes } from "./restore-notes.ts";
import { copyWithPath } from "./restore-path.ts";
import { isSelected, relativePath, selectEntries } from "./restore-selection.ts";
import { restoreSource, sharesInCatalog } from "./restore-source.ts";
import { restoreS3User, restoreUser } from "./restore-users.ts";
import { type Checkpoint, checkpoint, type Outcome, type Restoring } from "./restoring.ts";
import { inOrder, planSettings } from "./setting-steps.ts";

/** What a restore has finished so far. After a crash, it continues from there, with the same backup. */
export const restoreProgress = z.object({
  id: z.string(),
  restored: z.array(z.object({ source: z.string(), to: z.string(), at: z.string().optional() })),
  skipped: z.array(z.object({ source: z.string(), reason: z.string(), exists: z.boolean().optional() })),
  access: z.array(z.object({ source: z.string(), text: z.string() })).default([]),
  losses: z.array(z.string()).default([]),
  /** The keys of the finished steps. The jobs of earlier versions have only `restored` and `skipped`. */
  done: z.array(z.string()).optional(),
  checkpoints: z.record(z.string(), checkpoint).default({}),
});

/** restic reports `bytes_restored`, and our helper reports `bytes_done`. */
const status = z.object({ bytes_restored: z.number().default(0), bytes_done: z.number().default(0) });

interface Step {
  readonly source: string;
  /** Distinguishes a second step for the same source. */
  readonly key?: string;
  readonly entry?: Entry;
  /** Returns null if another step restores the source. */
  readonly run: (
    show: (fraction: number, detail: string) => void,
    memory: Pick<Restoring, "resumed" | "remember" | "announce">,
  ) => Promise<Outcome | null>;
}

/**
 * Restores the selected sources, and never changes data that exists. A source that fails does not stop the others.
 * Throws BACKUP_INCOMPLETE at the end if any has failed, or has lost data in a repair of the repository.
 */
export async function restoreBackup(
  repository: Repository,
  requested: RestoreSelection,
  ownHost: string,
  work: CephWork & Remembers<z.infer<typeof restoreProgress>>,
  secrets: Secrets,
): Promise<RestoreResult> {
  const { report, signal } = work;
  report(0, `opening ${repository.url}`);
  const resumed = work.memory;
  const wanted = { id: resumed?.id ?? requested.id, sources: requested.sources };
  const snapshots = await repository.snapshots();
  const path = requested.path ?? wholeSource;
  const { services } = work.cluster.document.view();
  const isAskedFor = (loss: RecordedLoss): boolean =>
    loss.path === path && requested.sources.join() === presentSource(services, loss);
  let backups = await backupsToRestore(repository, snapshots, wanted, ownHost);
  // Data that was given up comes from the last backup in which it is intact.
  const loss = recordedLosses(work.cluster).find((one) => one.isOpen && isAskedFor(one));
  const gapIn = (entry?: Entry) => entry?.unreadable?.find((one) => one.path === path);
  const intact = gapIn(
    backups[0].catalog.entries.find(({ source }) => loss && source === presentSource(services, loss)),
  )?.backup;
  if (wanted.id === undefined && intact !== undefined)
    backups = await backupsToRestore(repository, snapshots, { ...wanted, id: intact }, ownHost);
  const [chosen, ...others] = backups;
  const selection = withFormerNames(services, requested, chosen.catalog);
  const suspects = await suspectCopies(work.cluster, repository, snapshots, chosen, selection);
  backups = [withGoodCopies(chosen, suspects), ...others];
  const [{ id: backupId, isOwn, catalog }] = backups;
  const holder = await copyWithPath({ repository, snapshots, backups }, selection, work);
  const older = holder?.isOlder ? holder.entry : undefined;
  const id = (older && currentSnapshotId(older, snapshots)) ?? backupId;
  const progress = resumed ?? {
    id: backupId,
    restored: [],
    skipped: [],
    access: [],
    losses: [],
    checkpoints: {},
  };
  const finished = progress.done ?? [...progress.restored, ...progress.skipped].map(({ source }) => source);
  // JSON leaves out the fields that are undefined.
  const store = (): void => work.remember(JSON.parse(JSON.stringify({ ...progress, done: finished })));
  store();
  const announce = (source: string, text: string): void => {
    progress.access = [...progress.access.filter((one) => one.source !== source), { source, text }];
    store();
    work.daemon.log.info({ source, access: text }, "a restore grants access");
  };
  const isRestored = (entry: Entry): boolean =>
    progress.restored.some(({ source, at = entry.at }) => source === entry.source && at === entry.at);
  // The jobs of other features run as parts of this one, without its memory and its progress.
  const data = stepsOf({ backups, snapshots, holder, isRestored }, selection, repository, {
    ...work,
    isResumed: false,
    report() {},
  });
  const backup = {
    id: backupId,
    catalog: withCurrentIds(catalog, snapshots),
    isOwn,
    repository,
    secrets,
  };
  // A job of an earlier version may already have restored data without an answer.
  const confirmed = selection.confirmed ?? (resumed ? false : undefined);
  const settings = await planSettings(backup, { ...selection, confirmed }, work);
  const steps: Step[] = inOrder(data, settings.steps);
  const failures: SourceFailure[] = [];
  for (const [index, { source, key = source, entry, run }] of steps.entries()) {
    if (finished.includes(key)) continue;
    const show = (fraction: number, detail: string): void =>
      report(Math.floor((100 * (index + fraction)) / steps.length), `restoring ${source}${detail}`);
    try {
      show(0, "");
      const remember = (change: Checkpoint): void => {
        progress.checkpoints[key] = { ...progress.checkpoints[key], ...change };
        store();
      };
      const outcome = await run(show, { resumed: progress.checkpoints[key] ?? {}, remember, announce });
      finished.push(key);
      if (outcome === null) continue;
      if ("to" in outcome) progress.restored.push({ source, to: outcome.to, ...(entry && { at: entry.at }) });
      else progress.skipped.push({ source, reason: outcome.skipped, exists: outcome.exists ?? false });
      const { loss, notes = [] } = progress.checkpoints[key] ?? {};
      if (loss !== undefined && "to" in outcome)
        progress.losses.push(`${source} was restored to ${outcome.to}. ${loss}`);
      progress.skipped.push(...notes.map((reason) => ({ source, reason })));
      delete progress.checkpoints[key];
      store();
    } catch (error) {
      signal.throwIfAborted();
      if (isMicrocephError(error) && concernsTarget(error)) {
        const details = { cause: error, data: error.data, ...error.ownAdvice };
        throw new MicrocephError(
          error.code,
          [error.message + grantedText(progress), ...progress.losses].join(". "),
          details,
        );
      }
      failures.push({ source, error: messageOf(error) });
    }
  }
  const from = targetsIn(work.cluster).find(({ url }) => url === repository.url)?.name ?? repository.url;
  if (failures.length > 0) {
    const done =
      progress.restored.length > 0 ? ` (${progress.restored.length} other sources were restored)` : "";
    const failed = data.flatMap(({ source, entry }) =>
      entry && failures.some((one) => one.source === source) ? entry : [],
    );
    const held = suspects
      .filter(({ good }) => failed.some((one) => keyOf(one) === keyOf(good)))
      .map(({ good }) => `For the held copy of ${good.source}, use --backup ${good.snapshot} instead.`);
    const lost = [...held, ...progress.losses, ...namesakeNotes(failed, backups, snapshots, from)]
      .map((text) => ` ${text}`)
      .join("");
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      `could not restore ${failureText(failures)}${done}${grantedText(progress)}`,
      {
        hint: `Correct the cause, and run the command again for the failed sources with --backup ${id}, so that it continues.${lost}`,
      },
    );
  }
  const copies = data.flatMap(({ entry }) => entry ?? []).filter(isRestored);
  const lacking = [
    ...incompleteCopies(copies).map(({ source, error }) => ({ source, reason: error })),
    ...suspectNotes(suspects, copies, snapshots, from),
  ];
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
  if (copies.some((entry) => gapIn(entry) === undefined))
    closeLosses(work.cluster, isAskedFor, progress.restored[0]?.to);
  for (const { source, sourceId = "", at, unreadable } of isOwn && selection.path === undefined ? copies : [])
    if (unreadable === undefined)
      recordRestore(
        work.cluster,
        { path: sourceId },
        { path: "", takenAt: Date.parse(at), now: work.daemon.now() },
        !progress.restored.some((one) => one.source === source && one.to === source),
      );
  const skipped = [...progress.skipped, ...lacking, ...gapsOf(backups[0], selection, from)];
  const omissions = [
    ...(older ? [`The later backups in this repository do not contain ${selection.path}.`] : []),
    ...namesakeNotes(copies, backups, snapshots, from),
    ...(selection.path === undefined ? [...omissionsOf(progress.restored), ...settings.omissions] : []),
  ];
  const { at } = older ?? catalog;
  const { restored, access } = progress;
  // Skipping a source makes the restore incomplete only if the request names that source. Other restores only add what is missing.
  const isNamed = ({ source }: Entry): boolean =>
    source !== "cluster" && selection.sources.some((one) => !one.endsWith("*") && matches(source, one));
  const isIncomplete =
    data.some(
      ({ source, entry }) => entry && isNamed(entry) && !restored.some((one) => one.source === source),
    ) ||
    (selection.path === undefined && incompleteCopies(copies).length > 0);
  return { id, at, omissions, restored, skipped, access, ...(isIncomplete && { is_incomplete: true }) };
}

/** The end of an error message. A repeated restore skips these users and shares, so it would not mention them. */
function grantedText({ access }: Pick<z.output<typeof restoreProgress>, "access">): string {
  if (access.length === 0) return "";
  const sources = access.map(({ source }) => source).join(", ");
  return `. The restore may already have brought back the passwords, keys or access lists of ${sources}`;
}

export function failureText(failures: readonly SourceFailure[]): string {
  const shown = failures.slice(0, 3).map(({ source, error }) => `${source} (${error.slice(0, 600)})`);
  return [...shown, ...(failures.length > 3 ? [`${failures.length - 3} more`] : [])].join(", ");
}

interface Chosen {
  readonly backups: readonly [OpenBackup, ...OpenBackup[]];
  readonly snapshots: readonly Snapshot[];
  /** The copy that has the selected path. */
  readonly holder: ChosenCopy | undefined;
  readonly isRestored: (entry: Entry) => boolean;
}

function stepsOf(
  { backups, snapshots, holder, isRestored }: Chosen,
  selection: RestoreSelection,
  repository: Repository,
  work: CephWork,
): Step[] {
  const [{ catalog }] = backups;
  const isNamed = selection.sources.length > 0;
  const entries = selectEntries(catalog, selection);
  const { path } = selection;
  const restoreCopy =
    ({ entry, backup }: ChosenCopy, mayCopy = isNamed): Step["run"] =>
    async (show, memory) => {
      if (storedCopies([entry], snapshots).length === 0)
        throw new MicrocephError(
          "NOT_FOUND",
          "its copy has been deleted from the repository; choose another backup",
        );
      const restoring: Restoring = {
        ...memory,
        work,
        repository,
        ...(await locateEntry(repository, entry, snapshots)),
        isNamed: mayCopy,
        newName: selection.as,
        copyName: copyNameOf(entry, backup.catalog),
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
      };
      return restoreSource(restoring, backup);
    };
  // A source that a partial restore has created has its data in two copies: its own, and the copy that it came from.
  const restoreEntry = (entry: Entry): Step[] => {
    const { source } = entry;
    if (holder !== undefined) return [{ source, entry: holder.entry, run: restoreCopy(holder) }];
    const own = restoreCopy({ entry, backup: backups[0] });
    const origin = completingCopy(entry, backups);
    if (origin === undefined) return [{ source, entry, run: own }];
    const first: Step["run"] = async (show, memory) =>
      (await presentId(work, entry)) === entry.sourceId ? null : own(show, memory);
    const rest: Step["run"] = (show, memory) =>
      restoreCopy(origin, isNamed || isRestored(entry))(show, memory);
    return [
      { source, entry, run: first },
      { source, key: `origin of ${source}`, entry: origin.entry, run: rest },
    ];
  };
  const shares = sharesInCatalog(catalog);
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
  const isWanted = ({ source }: Step): boolean => isSelected(source, selection);
  const isBucket = ({ definition }: Entry): boolean => definition.kind === "bucket";
  return [
    ...users.filter(isWanted),
    ...entries.filter((entry) => !isBucket(entry)).flatMap(restoreEntry),
    ...s3Users.filter(isWanted),
    ...entries.filter(isBucket).flatMap(restoreEntry),
  ];
}

/** A copy is named after its backup, unless that backup repeats older data. */
function copyNameOf(entry: Entry, catalog: Catalog): string {
  const at = entry.at < catalog.at ? entry.at : catalog.at;
  // A repeated restore finds its unfinished image or bucket by this name, also on a member in another time zone.
  const isFolder = ["share", "fs"].includes(entry.definition.kind);
  return `restored-${(isFolder ? localTimeText(Date.parse(at)) : at).slice(0, 16).replace(/[-:]/g, "").replace("T", "-")}`;
}
