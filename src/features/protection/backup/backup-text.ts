import type { Table } from "#cli/render/table.ts";
import { ago, bytes, counted, moment } from "#cli/render/words.ts";
import { keepText } from "#features/storage/snapshots/keep-text.ts";
import { formatDuration } from "#ids/duration.ts";
import type {
  BackupContents,
  BackupResult,
  BackupRow,
  BackupTarget,
  ChangedTarget,
  PassphraseResult,
  RestoreResult,
  ShareProtection,
  TargetDisk,
  VerifyResult,
} from "./contract.ts";

export const utc = (time: string): string => `${moment(time).slice(0, 16)} UTC`;
export const size = (count: number): string => bytes(count, " ");

function outcomeText(outcome: BackupTarget["last_backup"]): string {
  // "Never" would be wrong after a rebuild, because the repository holds the lost cluster's backups.
  if (outcome === null) return "none since added";
  return `${outcome.error === null ? "" : "FAILED "}${utc(outcome.at)}`;
}

/** A successful backup is shown with the time at which it began, as in `backup list`. */
function lastBackupOf({
  last_backup: last,
  last_success_at: began,
}: BackupTarget): BackupTarget["last_backup"] {
  return last?.error === null && began !== null ? { at: began, error: null } : last;
}

function nextText({ running, next_backup_at: next, node, node_offline }: BackupTarget): string {
  if (node_offline) return `waiting for ${node}, which is offline`;
  if (running?.progress !== undefined) return running.progress.step;
  if (running !== null) return running.operation === "backup" ? "running now" : "being checked now";
  return next === null ? "not scheduled" : utc(next);
}

const passphraseNotes: Readonly<Record<TargetDisk["passphrase"], string>> = {
  shared: "",
  separate: ", has its own passphrase",
  old: ", NEEDS THE OLD PASSPHRASE",
};

function diskText({ id, in_use, last_success_at: at, error, passphrase }: TargetDisk): string {
  const age = at === null ? "no complete backup" : `backed up ${utc(at)}`;
  return `${id}${in_use ? " (in use)" : ""}: ${age}${passphraseNotes[passphrase]}${error === null ? "" : ", FAILED"}`;
}

export function targetTable(targets: readonly BackupTarget[]): Table {
  const rotates = targets.some(({ disks }) => disks !== undefined);
  return {
    header: [
      "NAME",
      "URL",
      "MEMBER",
      "LAST BACKUP",
      "LAST CHECK",
      "NEXT BACKUP",
      ...(rotates ? ["OTHER DISKS"] : []),
    ],
    rows: targets.map((one) => [
      one.name,
      one.url,
      one.node,
      outcomeText(lastBackupOf(one)),
      outcomeText(one.last_verify),
      nextText(one),
      ...(rotates
        ? [
            (one.disks ?? [])
              .filter(({ in_use }) => !in_use)
              .map(diskText)
              .join("; "),
          ]
        : []),
    ]),
  };
}

export function planText(target: ChangedTarget): string {
  const { name, url, node, plan, running, sftp, warning } = target;
  const every = (seconds: number | null): string =>
    seconds === null ? "only on request" : `every ${formatDuration(seconds * 1000)}`;
  const withError = (outcome: BackupTarget["last_backup"]): string => {
    if (outcome === null) return "none since this target was added";
    return outcomeText(outcome) + (outcome.error === null ? "" : `: ${outcome.error}`);
  };
  const at = plan.every_seconds === null ? "" : `, starting at ${plan.at} local time`;
  const follow =
    running === null
      ? ""
      : `; to attach to this job and see its progress, run \`microceph backup ${running.operation === "backup" ? "run" : "verify"} ${name}\``;
  const rows = [
    ["Target", `${name}: ${url} (backups run on ${node})`],
    ...(sftp
      ? [
          ["Directory", sftp.path === null ? "unknown" : `${sftp.path} on the server`],
          ["SSH key", sftp.public_key],
        ]
      : []),
    ...(warning ? [["Warning", warning.error]] : []),
    ["Contents", `everything${plan.exclude.length === 0 ? "" : ` except ${plan.exclude.join(", ")}`}`],
    ["Schedule", every(plan.every_seconds) + at],
    ["Keep", plan.keep],
    ["Limit", plan.limit_bytes === null ? "none" : `${size(plan.limit_bytes)}/s`],
    ["Check", every(plan.verify_every_seconds)],
    [
      "Layout",
      plan.layout === "parts"
        ? "parts"
        : "single; images and buckets are read completely each time, which --layout parts avoids",
    ],
    ["Last backup", withError(lastBackupOf(target))],
    ["Last check", withError(target.last_verify)],
    ["Next backup", nextText(target) + follow],
    ...(target.disks ?? []).map((disk) => [
      "Disk",
      diskText(disk) + (disk.error === null ? "" : `: ${disk.error}`),
    ]),
  ];
  return rows.map(([label = "", text]) => `${label.padEnd(13)}${text}\n`).join("") + shorterRuleNote(target);
}

function shorterRuleNote({ name, plan, grace, shortened }: ChangedTarget): string {
  const before = shortened?.from ?? grace?.keep;
  if (before === undefined) return "";
  const set = `microceph backup target set ${name} --keep`;
  return [
    `\nThe rule ${plan.keep} keeps only ${keepText(plan.keep)} backups, instead of ${keepText(before)} backups.`,
    ...(shortened ? [expiringText(shortened.expiring)] : []),
    grace
      ? `Nothing is deleted because of this change before ${utc(grace.until)}.\nTo apply the rule now, run: ${set} ${plan.keep} --yes`
      : "The rule applies from the next backup.",
    `To keep the older backups, run: ${set} ${grace?.keep ?? before}\n`,
  ].join("\n");
}

function expiringText(times: readonly string[] | null): string {
  if (times === null) return "The backup target did not answer, so the affected backups cannot be listed.";
  if (times.length === 0) return "Today, the rule would delete none of the stored backups.";
  const [from, to] = [times.at(-1), times[0]].map((time) => time?.slice(0, 10));
  return `Today, the rule would delete up to ${counted(times.length, "backup")}, dated from ${from} to ${to}.`;
}

export function addedText(target: BackupTarget & { readonly created: boolean }): string {
  const found = target.created
    ? "Created the repository. Keep its passphrase outside this cluster: without it, nobody can restore the backup."
    : "Opened the existing repository.";
  return `${found}\n\n${planText(target)}\n${backUpNow(target.name)}`;
}

export function backUpNow(name: string): string {
  return `To back up now, run: microceph backup run ${name}\n`;
}

export function passphraseText({
  other_keys: others,
  pending_disks: pending = [],
}: PassphraseResult): string {
  const replaced = [
    "The repository now uses the new passphrase. Keep that passphrase outside this cluster.\n",
    ...pending.map(
      (id) =>
        `KEEP THE OLD PASSPHRASE TOO: the disk ${id} still needs it. The cluster changes that disk's passphrase when you next connect the disk. To see whether it has, run \`microceph backup target show\`.\n`,
    ),
  ].join("");
  if (others.length === 0)
    return pending.length > 0 ? replaced : `${replaced}No other passphrase opens the repository.\n`;
  return `${replaced}The repository also has keys that this cluster does not use: ${others.join(", ")}. If you did not add them, remove each with \`restic key remove ID\`.\n`;
}

export function backupTable(backups: readonly BackupRow[]): Table {
  return {
    header: ["ID", "TIME (UTC)", "CLUSTER", "STATE"],
    rows: backups.map(({ id, at, cluster, complete, held = [] }) => [
      id,
      moment(at),
      cluster,
      [
        complete ? "complete" : "INCOMPLETE",
        ...held.map(({ source, before }) => `held for ${source} (changed after ${moment(before)})`),
      ].join(", "),
    ]),
  };
}

export function contentsTable({ at: began, sources, earlier = [], failures }: BackupContents): Table {
  const noteOf = (name: string): string | undefined => {
    const error = failures.find(({ source }) => source === name)?.error;
    const isStored = sources.some(
      (one) => one.source === name && one.unreadable !== undefined && one.at >= began,
    );
    return error && `${isStored ? "INCOMPLETE" : "FAILED"}: ${error}`;
  };
  const missing = failures.filter((one) => !sources.some(({ source }) => source === one.source));
  return {
    header: ["SOURCE", "READ AT (UTC)", "SIZE", "RESTIC SNAPSHOT", "NOTE"],
    rows: [
      ...sources.map(({ source, at, bytes: count, snapshot, removed }) => [
        source,
        moment(at),
        size(count),
        snapshot,
        noteOf(source) ?? (removed ? "no longer backed up, because it was deleted or excluded" : ""),
      ]),
      ...earlier.map(({ source, at, bytes: count, snapshot }) => [
        source,
        moment(at),
        size(count),
        snapshot,
        `an earlier source with this name; restore it with --backup ${snapshot}`,
      ]),
      ...missing.map(({ source }) => [source, "", "", "", noteOf(source) ?? ""]),
      ...sources.flatMap(({ source, unreadable = [] }) =>
        unreadable.map(({ path, error, backup }) => {
          const remedy = backup === undefined ? "" : `; try to restore it with --backup ${backup}`;
          return [source, "", "", "", `LACKS ${JSON.stringify(path)}: ${error}${remedy}`];
        }),
      ),
    ],
  };
}

export function backedUpText({
  id,
  sources,
  bytes: total,
  added_bytes: added,
  continued_from: began,
  omissions = [],
}: BackupResult): string {
  const stored = `Stored the backup ${id}: ${counted(sources, "source")} with ${size(total)}, of which ${size(added)} was new.`;
  const continued =
    began === undefined
      ? []
      : [
          `This completed the backup that began at ${utc(began)}. To store the changes since then, run \`microceph backup run\` again.`,
        ];
  return `${[stored, ...continued, ...omissions].join("\n")}\n`;
}

export function verifiedText({ id, samples, read }: VerifyResult): string {
  const part = read === "all" ? "all stored data" : `${read} of the stored data`;
  return `No errors were found. The check read ${part}, and restored and compared ${counted(samples, "sample")} of the backup ${id}.\n`;
}

export function restoredText({
  id,
  at,
  omissions = [],
  restored,
  skipped,
  access = [],
}: RestoreResult): string {
  const lines = [
    `${restored.length === 0 ? "Nothing was restored" : "Restored"} from the backup ${id} of ${utc(at)}:`,
    ...restored.map(
      ({ source, to, at: read }) =>
        `  ${source}${to === source ? "" : ` to ${to}`}${read === undefined ? "" : ` (read at ${utc(read)})`}`,
    ),
    ...skipped.map(({ source, reason }) => `  Note on ${source}: ${reason}.`),
    ...omissions,
  ];
  if (access.length > 0)
    lines.push(
      "The restore has granted this access. If you revoked any of it after the backup, revoke it again:",
      ...access.map(({ source, text }) => `  ${source}: ${text}`),
    );
  if (skipped.some(({ exists }) => exists))
    lines.push(
      "Existing data is never overwritten. To restore a copy next to the existing data, run `microceph backup restore SOURCE`, which names the copy after the time of the backup.",
    );
  return `${lines.join("\n")}\n`;
}

/** The line of `status` for scripts. It names no share, because MicroCeph's clients search the output for host names. */
export function protectionSummary(shares: readonly ShareProtection[], asOf: string): string {
  if (shares.length === 0) return "";
  const times = shares.flatMap(({ protected_at: at, incomplete }) => (incomplete ? [] : (at ?? []))).sort();
  const oldest = times[0] === undefined ? "" : ` (oldest: ${ago(times[0], asOf)})`;
  return `Backed up: ${times.length} of ${counted(shares.length, "share")}${oldest}\n`;
}

/** The rows of `status` that say when each share was last backed up. */
export function protectionRows(shares: readonly ShareProtection[], asOf: string): [string, string][] {
  const stateOf = ({ protected_at: at, incomplete }: ShareProtection): string => {
    if (incomplete !== undefined)
      return `partly backed up ${ago(incomplete.at, asOf)}; ${counted(incomplete.unreadable, "path")} could not be read`;
    return at === null ? "not backed up" : `backed up ${ago(at, asOf)}`;
  };
  return shares.map((one, index) => [index === 0 ? "Backup" : "", `${one.share}: ${stateOf(one)}`]);
}
