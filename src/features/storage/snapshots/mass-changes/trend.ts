// Decides from successive samples whether most of a share or of a large folder was lost, which means rewritten or deleted.
import { z } from "zod";
import type { Loss } from "#features/storage/share-volumes/change-holds.ts";
import { dayMs } from "../scheduling/periods.ts";

/** A change counts as ordinary work unless it exceeds this fraction of the files or bytes within the window. */
const shareRule = { fraction: 1 / 2, windowMs: 14 * dayMs, mostOnsets: 50 };
/** Ordinary work concentrates on a few folders. */
const folderRule = { fraction: 2 / 3, windowMs: dayMs, mostOnsets: 2 };
/** The fraction of the share's files or bytes is a little below the fraction in `sample.py`, because it is an estimate. */
const largeFolder = { files: 20, fraction: 0.04 };
const suspectedFraction = 0.04;
/** One file counts for at most this fraction of the bytes, so that a busy disk image is not a mass change. */
const largestFile = 0.1;
/** The fraction of a share's files that ordinary work may change in a day. */
const dailyChurn = 0.02;
/** A change is no longer suspected after a pause of this length. An infected computer may be off for a weekend. */
export const longestPauseMs = 3 * dayMs;
/** How many sampled files must be lost. In a tiny share, a few edits are already most of the files. */
const fewestLosses = { suspected: 3, allAtOnce: 5, detected: 10 } as const;

/** A check after which files were lost, with what has since happened to the files of that moment. */
const onsetSchema = z.object({
  at: z.number(),
  /** Earlier than `at` for a slow change, which runs for a while before it reaches a sampled file. */
  intactAt: z.number(),
  totalFiles: z.number(),
  totalBytes: z.number().default(0),
  estimatedLosses: z.number(),
  lostBytes: z.number().default(0),
  sampledLosses: z.number(),
  firstLossAt: z.number(),
  lastLossAt: z.number(),
});
type Onset = z.output<typeof onsetSchema>;

const scopeSchema = z.object({
  onsets: z.array(onsetSchema),
  /** The last detected change while it continues, so that its second half is not detected again. */
  reported: onsetSchema.nullable(),
});
type Scope = z.output<typeof scopeSchema>;
const calm: Scope = { onsets: [], reported: null };

/** The trend of the whole share, and the trends of its large folders by their paths. */
export const trendSchema = scopeSchema.extend({
  folders: z.array(z.tuple([z.string(), scopeSchema])).default([]),
});
export type Trend = z.output<typeof trendSchema>;
export const noTrend: Trend = { ...calm, folders: [] };

export interface SampledFile {
  /** It begins with a slash. */
  readonly path: string;
  /** How many of the share's files this file stands for. */
  readonly weight: number;
  readonly size: number;
  /** When its contents were written, in seconds. */
  readonly ctime: number;
}

export interface Comparison {
  readonly sampledAt: number;
  readonly now: number;
  readonly sampled: readonly SampledFile[];
  readonly lost: readonly SampledFile[];
}

export interface Change {
  readonly intactAt: number;
  /** True if the change has reached most of the share's files or bytes. */
  readonly isShareWide: boolean;
  /** It is empty while the change is only suspected. */
  readonly losses: readonly Loss[];
}

const countOf = (files: readonly SampledFile[]): number => files.reduce((sum, { weight }) => sum + weight, 0);
const bytesOf = (files: readonly SampledFile[], largest = Infinity): number =>
  files.reduce((sum, { weight, size }) => sum + weight * Math.min(size, largest), 0);
const lostFraction = (onset: Onset): number =>
  Math.max(onset.estimatedLosses / (onset.totalFiles || 1), onset.lostBytes / (onset.totalBytes || 1));

/** A wrong clock can have dated a file in the future. */
const existedAt = ({ at }: Onset, { ctime }: SampledFile, sampledAt: number): boolean =>
  Math.min(1000 * ctime, sampledAt) <= at;

/** Only contents from before the onset count, so a file that is rewritten every hour counts once. */
function withLosses(onset: Onset, { sampledAt, now, lost }: Comparison): Onset {
  const losses = lost.filter((file) => existedAt(onset, file, sampledAt));
  if (losses.length === 0) return onset;
  const isEarly = onset.sampledLosses < fewestLosses.suspected && losses.length < fewestLosses.detected;
  return {
    ...onset,
    intactAt: isEarly ? onset.at - 2 * Math.max(0, now - onset.firstLossAt) : onset.intactAt,
    estimatedLosses: Math.min(onset.totalFiles, onset.estimatedLosses + countOf(losses)),
    lostBytes: Math.min(onset.totalBytes, onset.lostBytes + bytesOf(losses, largestFile * onset.totalBytes)),
    sampledLosses: onset.sampledLosses + losses.length,
    lastLossAt: now,
  };
}

/** Leaves out the losses that belong to a change which has been reported. */
function beyond({ reported }: Scope, comparison: Comparison): Comparison {
  const isNew = (file: SampledFile): boolean =>
    reported === null || !existedAt(reported, file, comparison.sampledAt);
  return { ...comparison, lost: comparison.lost.filter(isNew) };
}

function judgeScope(
  before: Scope,
  comparison: Comparison,
  rule: typeof shareRule,
): { scope: Scope; detected?: Onset } {
  const { sampledAt, now, sampled } = comparison;
  const reported = before.reported && withLosses(before.reported, comparison);
  const unreported = beyond(before, comparison);
  const latest: Onset = {
    at: sampledAt,
    intactAt: sampledAt,
    totalFiles: countOf(sampled),
    totalBytes: bytesOf(sampled),
    estimatedLosses: 0,
    lostBytes: 0,
    sampledLosses: 0,
    firstLossAt: now,
    lastLossAt: now,
  };
  const excess = (onset: Onset): number =>
    lostFraction(onset) - (dailyChurn * (now - onset.firstLossAt)) / dayMs;
  const isRecent = ({ firstLossAt }: Onset): boolean => Math.abs(now - firstLossAt) <= rule.windowMs;
  const onsets = [latest, ...before.onsets.filter(isRecent)]
    .map((onset) => withLosses(onset, unreported))
    .filter((onset) => excess(onset) > 0)
    .sort((a, b) => excess(b) - excess(a));

  const needed = unreported.lost.length === sampled.length ? fewestLosses.allAtOnce : fewestLosses.detected;
  const detected = onsets.find((one) => one.sampledLosses >= needed && lostFraction(one) > rule.fraction);
  if (detected !== undefined) return { scope: { onsets: [], reported: detected }, detected };
  // A slow change has long pauses between sampled losses, so a pause may last half as long as the change so far.
  const continues =
    reported !== null &&
    isRecent(reported) &&
    now - reported.lastLossAt <= (reported.lastLossAt - reported.at) / 2;
  return { scope: { onsets: onsets.slice(0, rule.mostOnsets), reported: continues ? reported : null } };
}

/** Whether a path is a folder or lies in it. The empty folder is the whole share. */
export const isWithin = (folder: string, path: string): boolean =>
  folder === "" || `${path}/`.startsWith(`${folder}/`);

function judgeFolders(
  { folders }: Trend,
  { sampled, lost, ...times }: Comparison,
): { folder: string; scope: Scope; detected?: Onset }[] {
  const known = new Map(folders);
  const above = ({ path }: SampledFile): string[] =>
    path
      .split("/")
      .slice(1, -1)
      .map((_, depth, names) => names.slice(0, depth + 1).join("/"));
  return [...new Set([...known.keys(), ...lost.flatMap(above)])].flatMap((folder) => {
    const isInside = ({ path }: SampledFile): boolean => isWithin(folder, path.slice(1));
    const own = sampled.filter(isInside);
    const fraction = Math.max(countOf(own) / countOf(sampled), bytesOf(own) / bytesOf(sampled));
    if (!known.has(folder) && (countOf(own) < largeFolder.files || fraction < largeFolder.fraction))
      return [];
    const comparison = { ...times, sampled: own, lost: lost.filter(isInside) };
    return { folder, ...judgeScope(known.get(folder) ?? calm, comparison, folderRule) };
  });
}

/** Leaves out each loss that is part of another one, and returns the largest first. */
export function outermost(losses: readonly Loss[]): Loss[] {
  const sorted = losses.toSorted((a, b) => b.bytes - a.bytes || a.folder.length - b.folder.length);
  return sorted.filter((loss) => sorted.find(({ folder }) => isWithin(folder, loss.folder)) === loss);
}

function lossOf(folder: string, { estimatedLosses, lostBytes }: Onset): Loss {
  return { folder: folder.toWellFormed(), files: Math.round(estimatedLosses), bytes: Math.round(lostBytes) };
}

/** Names a loss after the innermost folder that has most of it. */
function narrowed(loss: Loss, { folders }: Trend): Loss {
  const hasMost = ({ folder, files, bytes }: Loss): boolean =>
    isWithin(loss.folder, folder) && files >= 0.8 * loss.files && bytes >= 0.8 * loss.bytes;
  const parts = folders.flatMap(([folder, { reported, onsets }]) =>
    [reported ?? [], ...onsets].flat().map((one) => lossOf(folder, one)),
  );
  return parts.filter(hasMost).sort((a, b) => b.folder.length - a.folder.length)[0] ?? loss;
}

export function judge(before: Trend, comparison: Comparison): { trend: Trend; change: Change | null } {
  const share = judgeScope(before, comparison, shareRule);
  const folders = judgeFolders(before, beyond(before, comparison));
  const active = folders.filter(({ scope }) => scope.onsets.length > 0 || scope.reported !== null);
  const trend: Trend = { ...share.scope, folders: active.map(({ folder, scope }) => [folder, scope]) };
  const found = [{ folder: "", ...share }, ...folders].flatMap(({ folder, detected }) =>
    detected ? { folder, ...detected } : [],
  );
  const suspected = share.scope.onsets.find(
    (one) =>
      one.sampledLosses >= fewestLosses.suspected &&
      lostFraction(one) >= suspectedFraction &&
      comparison.now - one.lastLossAt <= longestPauseMs,
  );
  // The loss of a folder may be part of a change that began elsewhere.
  const intactAt =
    share.detected?.intactAt ?? Math.min(...[...found, suspected ?? []].flat().map((one) => one.intactAt));
  if (intactAt === Infinity) return { trend, change: null };
  const losses = outermost(found.map((one) => narrowed(lossOf(one.folder, one), trend)));
  return { trend, change: { intactAt, isShareWide: share.detected !== undefined, losses } };
}
