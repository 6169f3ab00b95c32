// Decides how old each copy is, and what is wrong with mirroring. It performs no I/O.
import { z } from "zod";
import { jsonIn } from "#ids/json.ts";
import type { FolderProgress, MirrorCopy } from "./contract.ts";
import { type SourceDirectory, subvolumeAround } from "./directories.ts";
import type { CopyCheck, HeldDirectory } from "./directory-copies.ts";
import { bypassedAt, type ConnectedClient, kernelUsers } from "./kernel-clients.ts";
import { intervalMs, type Schedules } from "./schedules.ts";
import type { MirrorProblem } from "./stored-state.ts";
import {
  type DaemonReport,
  isExcluded,
  isHalfConverted,
  isPrimaryElsewhere,
  isSplitBrain,
  isUnfinished,
  isWhollyMirrored,
  type SurveyedImage,
  type SurveyedPool,
} from "./survey.ts";

/** The first copy of a large image or directory can take this long without being an incident. */
const firstCopyMs = 86_400_000;
/** A weekly snapshot is the rarest that counts as regular. */
const oldestSnapshotMs = 8 * 86_400_000;
/** A client publishes its position in the journal every five seconds (`rbd_journal_commit_age`). */
const journalLagMs = 10_000;

export interface MirroredDirectory {
  readonly volume: string;
  /** Null if the file system has no peer. */
  readonly site: string | null;
  readonly progress: FolderProgress;
  /** Null if the directory does not exist. */
  readonly source: SourceDirectory | null;
  readonly copy: CopyCheck;
}

export interface MirrorFacts {
  readonly now: number;
  readonly pools: readonly SurveyedPool[];
  readonly schedules: Schedules;
  readonly clients: readonly ConnectedClient[];
  readonly directories: readonly MirroredDirectory[];
  readonly held: readonly HeldDirectory[];
  /** How long a state must last that also occurs while an operation runs. */
  readonly settleMs: number;
  /** How far a mirror may fall behind. */
  readonly graceMs: number;
}

export interface Finding {
  readonly problem: MirrorProblem;
  /** How long the problem must last before it is reported. */
  readonly delayMs: number;
}

const position = z.object({ tag_tid: z.number(), entry_tid: z.number() });
type Position = z.output<typeof position>;

/** What earlier checks have learned about one copy. Ceph forgets it when a mirror daemon stops. */
export interface CopyHistory {
  readonly copiedAt: number | null;
  /** A position that the journal had at some time, and that the copy has not reached yet. */
  readonly awaited?: { readonly position: Position; readonly at: number };
}

export interface Assessment {
  readonly copies: MirrorCopy[];
  readonly findings: Finding[];
  readonly histories: Map<string, CopyHistory>;
}

/** The JSON in the description of a daemon's report. A position is empty before the first entry. */
const replayStatus = z.object({
  local_snapshot_timestamp: z.number().optional(),
  replay_state: z.string().optional(),
  entries_behind_primary: z.number().optional(),
  primary_position: position.optional().catch(undefined),
  non_primary_position: position.optional().catch(undefined),
});

function replayStatusOf(report: DaemonReport | undefined): z.output<typeof replayStatus> {
  return replayStatus.safeParse(jsonIn(/\{.*/s.exec(report?.description ?? "")?.[0] ?? "")).data ?? {};
}

/** Whether the daemon is transferring the whole image. In snapshot mode, it reports that as its first snapshot. */
export function isFirstTransfer(report: DaemonReport | undefined): boolean {
  const { replay_state, local_snapshot_timestamp } = replayStatusOf(report);
  return (
    report?.state === "syncing" || (replay_state === "syncing" && local_snapshot_timestamp === undefined)
  );
}

/** @param seenAt when the daemon is last known to have seen the primary's journal */
function advance(history: CopyHistory, report: DaemonReport | undefined, seenAt: number): CopyHistory {
  const status = replayStatusOf(report);
  if (status.local_snapshot_timestamp !== undefined)
    return { copiedAt: status.local_snapshot_timestamp * 1000 };
  if (report?.state !== "replaying" || status.entries_behind_primary === undefined || seenAt <= 0)
    return history;
  const at = seenAt - journalLagMs;
  if (status.entries_behind_primary === 0) return { copiedAt: at };
  // The copy of a busy image is always some entries behind, so its age follows from earlier positions.
  const { awaited } = history;
  const { primary_position: head, non_primary_position: reached } = status;
  const isReached =
    awaited !== undefined &&
    reached !== undefined &&
    (reached.tag_tid - awaited.position.tag_tid || reached.entry_tid - awaited.position.entry_tid) >= 0;
  if (awaited !== undefined && !isReached) return history;
  return { copiedAt: awaited?.at ?? history.copiedAt, ...(head && { awaited: { position: head, at } }) };
}

const timeOf = (at: number | null): string | null => (at === null ? null : new Date(at).toISOString());

/** If the other site has no name in Ceph, its daemon reports as a second peer that is named after the site's fsid. */
function reportingPeers({ peers }: SurveyedPool): SurveyedPool["peers"] {
  const unnamed = peers.find(({ site }) => z.guid().safeParse(site).success);
  const named = peers.filter((peer) => peer !== unnamed);
  return named.length === 0
    ? peers
    : named.map(({ site, mirrorUuid }) => ({ site, mirrorUuid: mirrorUuid || (unnamed?.mirrorUuid ?? "") }));
}

export function assess(facts: MirrorFacts, earlier: ReadonlyMap<string, CopyHistory>): Assessment {
  const result: Assessment = { copies: [], findings: [], histories: new Map() };
  for (const pool of facts.pools) assessPool(pool, facts, earlier, result);
  for (const directory of facts.directories) assessDirectory(directory, facts, earlier, result);
  for (const { volume: container, path: name, site, file: detail } of facts.held) {
    const problem = { kind: "directory-held", container, name, site, detail, isReceived: true } as const;
    result.findings.push({ problem, delayMs: 0 });
  }
  return result;
}

function assessPool(
  pool: SurveyedPool,
  facts: MirrorFacts,
  earlier: ReadonlyMap<string, CopyHistory>,
  { copies, findings, histories }: Assessment,
): void {
  const isWholePool = pool.mode === "pool" || pool.notes.schedule !== undefined;
  const primary = pool.images.find(({ mirroring }) => mirroring?.isEnabled && mirroring.isPrimary);
  if (pool.peers.length === 0 && primary !== undefined) {
    const { schedule } = primary.notes;
    const problem = { container: pool.pool, name: primary.image, site: "", isWholePool };
    const detail = primary.mirroring?.type ?? "";
    findings.push({
      problem: { ...problem, kind: "no-peer", detail, ...(schedule && { schedule }) },
      delayMs: facts.settleMs,
    });
  }
  for (const [index, { site, mirrorUuid }] of reportingPeers(pool).entries()) {
    const base = { container: pool.pool, site, isWholePool };
    const times = { sent: [] as (number | null)[], received: [] as (number | null)[] };
    for (const image of pool.images) {
      const { mirroring } = image;
      const about = { ...base, name: image.image };
      if (isHalfConverted(image) && !isWhollyMirrored(pool) && index === 0) {
        const { schedule } = image.notes;
        findings.push({
          problem: { ...about, kind: "half-converted", ...(schedule && { schedule }) },
          delayMs: facts.settleMs,
        });
      }
      if (!mirroring?.isEnabled) {
        if (!isWhollyMirrored(pool) || isExcluded(image) || isUnfinished(image) || index > 0) continue;
        const needsSnapshots = pool.mode === "pool" && kernelUsers(image, facts.clients).length > 0;
        const { schedule } = pool.notes;
        findings.push({
          problem: {
            ...about,
            kind: needsSnapshots ? "unmirrored-kernel" : "unmirrored",
            ...(schedule && { schedule }),
          },
          delayMs: facts.settleMs,
        });
        continue;
      }
      const { isPrimary } = mirroring;
      if (!isPrimary && index > 0) continue;
      const remote = mirroring.remotes[mirrorUuid];
      const report = isPrimary ? remote : (mirroring.local ?? undefined);
      // A daemon keeps reporting that nothing is left to replay after it has lost the primary site.
      const seenAt = Math.min(report?.at ?? 0, remote?.at ?? 0);
      const key = `${site} ${mirroring.globalId}`;
      const history = advance(earlier.get(key) ?? { copiedAt: null }, report, seenAt);
      histories.set(key, history);
      times[isPrimary ? "sent" : "received"].push(bypassedAt(image) === null ? history.copiedAt : null);
      const schedule = (isPrimary ? facts.schedules(image) : undefined) ?? image.notes.schedule;
      const found = imageFinding(image, { report, copiedAt: history.copiedAt, schedule, remote }, facts);
      if (found === null) continue;
      const { kind, detail, delayMs, isReceived = !isPrimary } = found;
      const details = { isReceived, ...(schedule && { schedule }), ...(detail && { detail }) };
      findings.push({ problem: { ...about, kind, ...details }, delayMs });
    }
    for (const { image: name, error: detail } of index === 0 ? pool.unreadable : [])
      findings.push({ problem: { ...base, name, kind: "failed", detail }, delayMs: facts.graceMs });
    for (const direction of ["sent", "received"] as const) {
      const known = times[direction].filter((at) => at !== null);
      const oldest = known.length < times[direction].length ? null : Math.min(...known);
      if (times[direction].length > 0)
        copies.push({ source: pool.pool, site, direction, copied_at: timeOf(oldest) });
    }
  }
}

interface Verdict {
  readonly kind: MirrorProblem["kind"];
  readonly delayMs: number;
  readonly detail?: string | null;
  /** Whether the problem concerns this site's data. By default, it concerns the site that is not primary. */
  readonly isReceived?: boolean;
}

interface CopyFacts {
  /** The report of the daemon that writes the copy. */
  readonly report: DaemonReport | undefined;
  /** The report of the other site's daemon. */
  readonly remote: DaemonReport | undefined;
  readonly copiedAt: number | null;
  readonly schedule: string | undefined;
}

/** The most fundamental problem of a mirrored image. */
function imageFinding(
  image: SurveyedImage,
  { report, remote, copiedAt, schedule }: CopyFacts,
  { now, schedules, clients, settleMs, graceMs }: MirrorFacts,
): Verdict | null {
  const isPrimary = image.mirroring?.isPrimary === true;
  const bySnapshots = image.mirroring?.type === "snapshot";
  const users = kernelUsers(image, clients).join(", ");
  if (!isPrimary && image.kernelClients.length > 0) return { kind: "mapped-copy", delayMs: 0, detail: users };
  const completeAt = bypassedAt(image);
  if (completeAt !== null) {
    const isReceived = completeAt === "other site";
    const hasFailedOver = isReceived ? isPrimary : !isPrimary || isPrimaryElsewhere(image);
    return { kind: hasFailedOver ? "bypassed-failover" : "bypassed", delayMs: 0, isReceived };
  }
  if (isPrimary && image.hasJournal && users !== "")
    return { kind: "unmappable", delayMs: settleMs, detail: users };
  if ((isPrimary && isPrimaryElsewhere(image)) || isSplitBrain(report))
    return { kind: "split", delayMs: settleMs };
  if (report?.isUp && report.state === "error")
    return { kind: "failed", delayMs: settleMs, detail: report.description.slice(0, 200) };
  if (isPrimary && bySnapshots && schedules(image) === undefined)
    return { kind: "unscheduled", delayMs: settleMs };
  if (!report?.isUp) {
    // The grace period counts from the daemon's last report, so that a late check or a new leader does not extend it.
    const isOverdue = report !== undefined && report.at > 0 && now - report.at >= graceMs;
    return { kind: "unreported", delayMs: isOverdue ? settleMs : graceMs };
  }
  // Only the primary site can judge these copies.
  if (!isPrimary && (bySnapshots ? schedule === undefined : remote === undefined)) return null;
  if (copiedAt === null) {
    const isCopying = report.state === "syncing" || replayStatusOf(report).replay_state === "syncing";
    return { kind: "stale", delayMs: isCopying ? firstCopyMs : graceMs };
  }
  // A snapshot may take one interval to be due, and another to be copied.
  const allowedMs = graceMs + (bySnapshots ? 2 * intervalMs(schedule ?? "0m") : 0);
  return now - copiedAt > allowedMs ? { kind: "stale", delayMs: settleMs, detail: timeOf(copiedAt) } : null;
}

function assessDirectory(
  directory: MirroredDirectory,
  facts: MirrorFacts,
  earlier: ReadonlyMap<string, CopyHistory>,
  { copies, findings, histories }: Assessment,
): void {
  const { volume, site, progress, source, copy } = directory;
  if (site === null) {
    findings.push({
      problem: { kind: "directory-no-peer", container: volume, name: progress.path, site: "" },
      delayMs: facts.settleMs,
    });
    return;
  }
  const name = `${volume}:${progress.path}`;
  const key = `${site} ${name}`;
  const snapshots = source?.snapshots ?? [];
  const copied = snapshots.find((one) => one.name === progress.last_snapshot)?.at;
  // A snapshot that is deleted here is deleted at the other site too, but the files of the copy remain.
  const copiedAt = copied ?? earlier.get(key)?.copiedAt ?? null;
  histories.set(key, { copiedAt });
  copies.push({ source: name, site, direction: "sent", copied_at: timeOf(copy.verifiedAt) });
  const found = directoryFinding(directory, copiedAt, facts);
  if (found === null) return;
  const { kind, detail, delayMs } = found;
  findings.push({
    problem: { kind, container: volume, name: progress.path, site, ...(detail && { detail }) },
    delayMs,
  });
}

function directoryFinding(
  { progress, source, copy }: MirroredDirectory,
  copiedAt: number | null,
  { now, settleMs, graceMs }: MirrorFacts,
): Verdict | null {
  if (typeof copy.heldFor === "string") return { kind: "directory-held", delayMs: 0, detail: copy.heldFor };
  if (source === null) return { kind: "no-directory", delayMs: settleMs };
  const newest = source.snapshots.at(-1);
  if (newest === undefined) {
    return subvolumeAround(progress.path) === null
      ? { kind: "no-snapshot", delayMs: graceMs }
      : { kind: "subvolume", delayMs: 0 };
  }
  if (progress.state === "failed") return { kind: "directory-failed", delayMs: settleMs };
  if (progress.state === "unknown") return { kind: "directory-unreported", delayMs: graceMs };
  if (copiedAt === null)
    return { kind: "directory-stale", delayMs: progress.state === "syncing" ? firstCopyMs : graceMs };
  if (source.snapshots.some(({ at }) => at > copiedAt && now - at > graceMs))
    return { kind: "directory-stale", delayMs: settleMs, detail: timeOf(copiedAt) };
  if (copy.error !== undefined) return { kind: "directory-unchecked", delayMs: graceMs, detail: copy.error };
  if (copy.difference !== undefined) {
    const delayMs = progress.state === "syncing" ? firstCopyMs : graceMs;
    return { kind: "directory-differs", delayMs, detail: copy.difference };
  }
  // Taking a snapshot counts as a change of the directory.
  const isOutdated = now - newest.at > oldestSnapshotMs && source.changedAt - newest.at > graceMs;
  if (isOutdated) return { kind: "old-snapshot", delayMs: 0, detail: timeOf(newest.at) };
  if (copiedAt - (copy.verifiedAt ?? 0) <= firstCopyMs) return null;
  const detail = "the comparison with its original has not finished for a day";
  return { kind: "directory-unchecked", delayMs: firstCopyMs, detail };
}
