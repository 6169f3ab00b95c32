import { posix } from "node:path";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { assess } from "#features/storage/capacity/assessment.ts";
import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import { unavailableLimit } from "#features/storage/capacity/words.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { setBinCommand } from "#features/storage/share-volumes/bin-lifetime.ts";
import { inTerminal, joined, mention, overview, say, type Text, withCommand, worded } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { NodeContext } from "#node/node-context.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { Target } from "../target.ts";

/** The bytes that clients can still write, by the pool's name. A pool with unknown space or unavailable data is absent. */
export type WritableBytes = Readonly<Record<string, number>>;

/** A disk cannot be filled completely. */
const diskMargin = 1.5;
const smallestDisk = 2 * 1024 ** 3;
/** A new pool, or the failover of a manager, leaves the free space unknown for a while. */
const patienceMs = 120_000;

/**
 * Takes a new reading, because a cached one can lack a pool that a restore has just created. Waits for up to
 * `deadlineMs` while the free space of any pool is unknown.
 */
export async function writableBytes(
  node: NodeContext,
  signal: AbortSignal,
  deadlineMs = patienceMs,
): Promise<WritableBytes> {
  const watch = memberWatchOf(node);
  let known: [string, number][] = [];
  const isComplete = async (): Promise<true | undefined> => {
    const reading = await watch.read(true, signal).catch(() => null);
    if (reading === null) return undefined;
    const { pools } = assess(reading, watch.liveFacts(), () => null).report;
    const usable = pools.filter(({ limit }) => limit !== unavailableLimit);
    known = usable.flatMap(({ pool, writableBytes: bytes }) => (bytes === null ? [] : [[pool, bytes]]));
    return (pools.length > 0 && known.length === usable.length) || undefined;
  };
  await pollUntil(isComplete, { deadlineMs, intervalMs: 2_000, signal });
  return Object.fromEntries(known);
}

/** The limit that a restore would exceed, as `snapshots/space.py` reports it. All figures are in bytes. */
export const shortage = z.discriminatedUnion("limit", [
  z.object({
    limit: z.literal("quota"),
    directory: z.string(),
    quota: z.number(),
    used: z.number(),
    needed: z.number(),
    /** The size of a recycle bin that is not empty. Ceph's figure lags, so it can be 0. */
    recycled: z.number().exactOptional(),
  }),
  z.object({ limit: z.literal("pool"), pool: z.string(), free: z.number(), needed: z.number() }),
  z.object({ limit: z.literal("unknown"), pool: z.string(), needed: z.number() }),
]);
export type Shortage = z.output<typeof shortage>;

/** The result of measuring a restore from a snapshot. `extra` is the size of the files that `--delete` would delete. */
export const measuredSpace = z.object({
  shortage: shortage.nullable(),
  extra: z.number(),
  /** For each folder, the changed files that only the expendable snapshots have (see `make-room.ts`). */
  changed: z.array(z.object({ folder: z.string(), files: z.number(), bytes: z.number() })).optional(),
});
export type MeasuredSpace = z.output<typeof measuredSpace>;

function recycledText(bytes: number | undefined): string {
  if (bytes === undefined) return "";
  const size = bytes === 0 ? "" : ` (about ${formatBytes(bytes)})`;
  return `. The deleted files in the recycle bin${size} count towards the quota. If the files that you want are in the share's folder "${recycleBinName}", move them back, which needs no space`;
}

export function shortageText(lack: Shortage): string {
  if (lack.limit === "unknown")
    return `the restore needs about ${formatBytes(lack.needed)}, but the free space of the pool ${lack.pool} is unknown`;
  return lack.limit === "pool"
    ? `the restore needs about ${formatBytes(lack.needed)}, but the pool ${lack.pool} can store only ${formatBytes(lack.free)} more`
    : `the restore would exceed the quota of ${formatBytes(lack.quota)}: ${formatBytes(lack.used)} are in use, and the restore would bring that to ${formatBytes(lack.used + lack.needed)}${recycledText(lack.recycled)}`;
}

/** How to lift the limit, as a clause without a capital letter or a period. */
export function shortageRemedy(lack: Shortage, target: Target, pendingBinSeconds?: number): Text {
  if (lack.limit === "unknown")
    return say`follow the advice of ${overview} if {the pool has unavailable data|data is unavailable}, and try again`;
  if (lack.limit === "pool")
    return say`add one disk of at least ${formatBytes(Math.max(smallestDisk, diskMargin * (lack.needed - lack.free)))} for each copy of the data, on different nodes if possible, or free some space${worded(say` (see ${mention("showCapacity")})`, withCommand("addDisk", {}))}`;
  const mebibytes = Math.ceil((lack.used + lack.needed) / 1024 ** 2);
  const bin =
    pendingBinSeconds === undefined
      ? ""
      : `, or delete the older files in the recycle bin with \`${setBinCommand(target.name, pendingBinSeconds)} --yes\``;
  return target.kind === "share"
    ? say`raise the quota${withCommand("raiseShareQuota", { name: target.name, size: `${mebibytes}M` })}${inTerminal(say`${bin}`)}`
    : say`raise the attribute ceph.quota.max_bytes of the directory ${posix.join("/", lack.directory)} to ${mebibytes} MiB`;
}

/** A restore that ran into a limit would stop halfway, and make the clients' writes fail too. Throws RESTORE_REFUSED. */
export function refuseShortage(
  { shortage: lack, extra }: MeasuredSpace,
  target: Target,
  inPlace: boolean,
  pendingBinSeconds?: number,
): void {
  if (lack === null) return;
  const isQuota = lack.limit === "quota";
  const fitsWithoutExtra = isQuota && lack.used + lack.needed - extra <= lack.quota;
  const remedies = [
    fitsWithoutExtra &&
      say`let the restore delete the ${formatBytes(extra)} of files that the snapshot lacks{ (--delete)|}`,
    shortageRemedy(lack, target, pendingBinSeconds),
    !inPlace && (isQuota || target.kind === "image") && say`restore in place{ (--in-place)|}`,
    target.kind !== "image" && lack.limit !== "unknown" && say`restore a smaller part`,
  ].filter((one) => one !== false);
  throw new MicrocephError("RESTORE_REFUSED", shortageText(lack), {
    hint: say`nothing was changed. To continue, ${joined(remedies, ", or ")}`,
    data: lack,
  });
}
