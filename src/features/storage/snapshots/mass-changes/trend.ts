// Decides from successive samples whether most of a share's files were lost, which means rewritten or deleted.
import { z } from "zod";
import { dayMs } from "../scheduling/periods.ts";

/** A change that takes longer to reach half of the files counts as ordinary work. */
const windowMs = 14 * dayMs;
/** The fraction of a share's files that ordinary work may change in a day. */
const dailyChurn = 0.02;
/** A change is no longer suspected after a pause of this length. An infected computer may be off for a weekend. */
const longestPauseMs = 3 * dayMs;
/** How many sampled files must be lost. In a tiny share, a few edits are already most of the files. */
const fewestLosses = { suspected: 3, allAtOnce: 5, detected: 10 } as const;
const mostOnsets = 50;

/** A check after which files were lost, with what has since happened to the files of that moment. */
const onsetSchema = z.object({
  at: z.number(),
  /** Earlier than `at` for a slow change, which runs for a while before it reaches a sampled file. */
  intactAt: z.number(),
  totalFiles: z.number(),
  estimatedLosses: z.number(),
  sampledLosses: z.number(),
  firstLossAt: z.number(),
  lastLossAt: z.number(),
});
type Onset = z.output<typeof onsetSchema>;

export const trendSchema = z.object({
  onsets: z.array(onsetSchema),
  /** The last detected change while it continues, so that its second half is not detected again. */
  reported: onsetSchema.nullable(),
});
export type Trend = z.output<typeof trendSchema>;
export const noTrend: Trend = { onsets: [], reported: null };

export interface Comparison {
  readonly sampledAt: number;
  readonly now: number;
  readonly totalFiles: number;
  readonly sampledFiles: number;
  /** For each lost file of the sample, when its lost contents had been written. */
  readonly lostVersions: readonly number[];
}

export interface Verdict {
  readonly trend: Trend;
  readonly change: { readonly intactAt: number; readonly isDetected: boolean } | null;
}

/** Only contents from before the onset count, so a file that is rewritten every hour counts once. */
function withLosses(onset: Onset, { now, totalFiles, sampledFiles, lostVersions }: Comparison): Onset {
  const losses = lostVersions.filter((writtenAt) => writtenAt <= onset.at).length;
  if (losses === 0) return onset;
  const isEarly = onset.sampledLosses < fewestLosses.suspected && losses < fewestLosses.detected;
  return {
    ...onset,
    intactAt: isEarly ? onset.at - 2 * Math.max(0, now - onset.firstLossAt) : onset.intactAt,
    estimatedLosses: Math.min(onset.totalFiles, onset.estimatedLosses + (losses * totalFiles) / sampledFiles),
    sampledLosses: onset.sampledLosses + losses,
    lastLossAt: now,
  };
}

export function judge(before: Trend, comparison: Comparison): Verdict {
  const { sampledAt, now, totalFiles, sampledFiles } = comparison;
  // A wrong clock can have dated a file in the future.
  const versions = comparison.lostVersions.map((writtenAt) => Math.min(writtenAt, sampledAt));
  const reported = before.reported && withLosses(before.reported, { ...comparison, lostVersions: versions });
  const lostVersions = versions.filter((writtenAt) => reported === null || writtenAt > reported.at);
  const latest: Onset = {
    at: sampledAt,
    intactAt: sampledAt,
    totalFiles,
    estimatedLosses: 0,
    sampledLosses: 0,
    firstLossAt: now,
    lastLossAt: now,
  };
  const excess = (onset: Onset): number =>
    onset.estimatedLosses - (onset.totalFiles * dailyChurn * (now - onset.firstLossAt)) / dayMs;
  const isRecent = ({ firstLossAt }: Onset): boolean => Math.abs(now - firstLossAt) <= windowMs;
  const onsets = [latest, ...before.onsets.filter(isRecent)]
    .map((onset) => withLosses(onset, { ...comparison, lostVersions }))
    .filter((onset) => excess(onset) > 0)
    .sort((a, b) => excess(b) - excess(a));

  const needed = lostVersions.length === sampledFiles ? fewestLosses.allAtOnce : fewestLosses.detected;
  const detected = onsets.find(
    (one) => one.sampledLosses >= needed && one.estimatedLosses > one.totalFiles / 2,
  );
  if (detected !== undefined)
    return {
      trend: { onsets: [], reported: detected },
      change: { intactAt: detected.intactAt, isDetected: true },
    };

  const suspected = onsets.find(
    (one) => one.sampledLosses >= fewestLosses.suspected && now - one.lastLossAt <= longestPauseMs,
  );
  // A slow change has long pauses between sampled losses, so a pause may last half as long as the change so far.
  const continues =
    reported !== null &&
    isRecent(reported) &&
    now - reported.lastLossAt <= (reported.lastLossAt - reported.at) / 2;
  return {
    trend: { onsets: onsets.slice(0, mostOnsets), reported: continues ? reported : null },
    change: suspected === undefined ? null : { intactAt: suspected.intactAt, isDetected: false },
  };
}
