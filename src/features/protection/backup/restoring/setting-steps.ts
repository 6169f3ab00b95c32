// The steps with which the restore of another cluster's backup brings back that cluster's settings.
import { open } from "node:fs/promises";
import { join } from "node:path";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { unpack } from "#features/protection/state-backup/contents.ts";
import { unseal } from "#features/protection/state-backup/sealed-file.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { CephWork } from "#node/define-job.ts";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { type Catalog, type Entry, matches } from "../catalog.ts";
import { originOfShare } from "../checking/protection.ts";
import type { RestoreSelection } from "../contract.ts";
import type { Repository, Secrets } from "../restic/repository.ts";
import { savedTargets } from "../targets/saved-targets.ts";
import { addTarget } from "../targets/targets.ts";
import type { Outcome, Restoring } from "./restoring.ts";

const kinds = "the alert channels, accounts, snapshot policies, update settings and backup targets";

export interface SettingStep {
  readonly source: string;
  readonly after?: string | undefined;
  readonly run: (show: unknown, memory: Pick<Restoring, "announce">) => Promise<Outcome>;
}

export interface ChosenBackup {
  readonly id: string;
  readonly catalog: Pick<Catalog, "entries">;
  /** True if this cluster made the backup. */
  readonly isOwn: boolean;
  readonly repository: Repository;
  readonly secrets: Secrets;
}

type Work = Pick<CephWork, "cluster" | "ceph" | "daemon" | "signal">;

export interface SettingsPlan {
  readonly steps: readonly SettingStep[];
  /** Sentences about the settings that the restore leaves out as a whole. */
  readonly omissions: readonly string[];
}

/**
 * Without the owner's confirmation, the plan has no steps, and only says what a confirmed restore would bring back.
 * Throws CONSENT_NEEDED if a restore of everything has neither confirmed nor declined the settings.
 */
export async function planSettings(
  backup: ChosenBackup,
  { sources, confirmed }: Pick<RestoreSelection, "sources" | "confirmed">,
  work: Work,
): Promise<SettingsPlan> {
  const isNamed = sources.includes("cluster");
  if (backup.isOwn || (sources.length > 0 && !isNamed)) {
    const text = backup.isOwn
      ? "Settings are restored only from the backup of another cluster, which you can choose with --backup."
      : "Settings are restored only if you name no source, or the source `cluster`.";
    return { steps: [], omissions: confirmed ? [text] : [] };
  }
  const entry = backup.catalog.entries.find(({ source }) => source === "cluster");
  // The last copy of an excluded source can be years old, so it is used only on request.
  if (entry === undefined || (entry.removed && !isNamed)) {
    const text = `The backup does not include the source \`cluster\`, so you have to set up ${kinds} again.`;
    return { steps: [], omissions: [text] };
  }
  let settings: SavedSetting[];
  try {
    settings = await missingSettings(entry, backup, work);
  } catch (error) {
    work.signal.throwIfAborted();
    const text = `${kinds} cannot be read from the backup: ${messageOf(error)}. Set them up again, or choose another backup with --backup`;
    if (!confirmed) return { steps: [], omissions: [`Settings were not restored, because ${text}.`] };
    // The restore fails only after it has restored the data.
    const run = (): Promise<Outcome> =>
      Promise.reject(new MicrocephError("BACKUP_INCOMPLETE", text, { cause: error }));
    return { steps: [{ source: "settings", run }], omissions: [] };
  }
  if (confirmed) return { steps: settings.map(stepOf), omissions: [] };
  if (confirmed === false || isNamed || !settings.some((one) => "title" in one))
    return { steps: [], omissions: unconfirmedText(settings, backup) };
  throw new MicrocephError(
    "CONSENT_NEEDED",
    "the backup is from another cluster, whose backups, alerts and accounts continue here only if you agree",
    {
      hint: "If that cluster is lost, run the command again with --yes. If you only test the restore, add --data-only. Nothing was changed.",
    },
  );
}

async function missingSettings(entry: Entry, backup: ChosenBackup, work: Work): Promise<SavedSetting[]> {
  const { repository, secrets } = backup;
  const { url } = repository;
  const saved = await readConfiguration(entry, backup, work.cluster.document);
  const { retired_passphrases: _, ...credentials } = secrets;
  const addAs = (name: string): Promise<unknown> => addTarget({ ...credentials, name, url }, work);
  return [
    ...(await work.daemon.savedSettings(saved, work.signal)),
    ...savedTargets(saved, work.cluster, { id: await repository.id(), url, addAs }),
  ];
}

function unconfirmedText(settings: readonly SavedSetting[], { id, repository }: ChosenBackup): string[] {
  const notes = settings.flatMap((one) => ("skipped" in one ? `Note on ${one.source}: ${one.skipped}.` : []));
  const titles = settings.flatMap((one) => ("title" in one ? `  ${one.title}` : []));
  if (titles.length === 0) return notes;
  const command = `microceph backup restore cluster --from ${shellWord(repository.url)} --backup ${id} --yes`;
  return [
    ...notes,
    "These settings of the former cluster were not restored, because they need your confirmation:",
    ...titles,
    `Unless this restore is only a test, run \`${command}\`, with the same credentials as now.`,
  ];
}

function stepOf(setting: SavedSetting): SettingStep {
  if ("skipped" in setting)
    return { source: setting.source, run: async () => ({ skipped: setting.skipped }) };
  const { source, after, access, restore } = setting;
  return {
    source,
    after,
    run: async (_, { announce }) => {
      if (access !== undefined) announce(source, access);
      const skipped = await restore();
      return skipped === null ? { to: source } : { skipped };
    },
  };
}

async function readConfiguration(
  { snapshot, path }: Entry,
  { repository, secrets }: ChosenBackup,
  document: Pick<CephWork["cluster"]["document"], "readSaved" | "view">,
): Promise<SavedConfiguration> {
  const file = join(repository.workDirectory, "saved-configuration");
  await repository.read(["dump", `--target=${file}`, snapshot, path]);
  await using sealed = await open(file);
  const packed = await unseal(sealed, secrets.passphrase).catch((error: unknown) => {
    if (!isMicrocephError(error) || error.data.cause !== "passphrase") throw error;
    throw new MicrocephError(error.code, "they are encrypted with another passphrase, or are damaged");
  });
  const contents = await unpack(packed);
  return {
    ...document.readSaved(contents.document),
    secrets: contents.secrets,
    isRestoredShare: (name) => originOfShare(document.view().services, name) !== undefined,
  };
}

/**
 * Puts each setting right after the data that it needs. Alerts and accounts come first, because the data can take
 * days. A snapshot policy follows its source at once, before the default policy has taken snapshots that it would delete.
 */
export function inOrder<Step extends { readonly source: string }>(
  data: readonly Step[],
  settings: readonly SettingStep[],
): (Step | SettingStep)[] {
  const byPosition = Map.groupBy(settings, ({ after }) => {
    if (after === undefined) return -1;
    const index = data.findLastIndex(({ source }) => matches(source, after));
    return index < 0 ? data.length : index;
  });
  const at = (position: number): SettingStep[] => byPosition.get(position) ?? [];
  return [...at(-1), ...data.flatMap((step, index) => [step, ...at(index)]), ...at(data.length)];
}
