import { posix } from "node:path";
import { z } from "zod";
import { MicrocephError } from "../../../../errors/microceph-error.ts";
import { formatBytes } from "../../../../ids/byte-size.ts";
import { shellWord } from "../../../../ids/shell-word.ts";
import type { NodeContext } from "../../../../node/node-context.ts";
import { assess } from "../../capacity/assessment.ts";
import { memberWatchOf } from "../../capacity/capacity-watch.ts";
import { recycleBinName } from "../../share-volumes/bin-defaults.ts";
import { setBinCommand } from "../../share-volumes/bin-lifetime.ts";
import type { Target } from "../target.ts";

/** The bytes that clients can still write, by the pool's name. A pool whose free space is unknown is absent. */
export type WritableBytes = Readonly<Record<string, number>>;

/** Takes a new reading, because a cached one can lack a pool that a restore has just created. */
export async function writableBytes(node: NodeContext, signal: AbortSignal): Promise<WritableBytes> {
  const watch = memberWatchOf(node);
  // A restore must stay possible while Ceph cannot report its usage.
  const reading = await watch.read(true, signal).catch(() => null);
  const pools = reading === null ? [] : assess(reading, watch.liveFacts(), () => null).report.pools;
  return Object.fromEntries(
    pools.flatMap(({ pool, writableBytes: bytes }) => (bytes === null ? [] : [[pool, bytes]])),
  );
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
]);
export type Shortage = z.output<typeof shortage>;

/** The result of measuring a restore from a snapshot. `extra` is the size of the files that `--delete` would delete. */
export const measuredSpace = z.object({ shortage: shortage.nullable(), extra: z.number() });
export type MeasuredSpace = z.output<typeof measuredSpace>;

function recycledText(bytes: number | undefined): string {
  if (bytes === undefined) return "";
  const size = bytes === 0 ? "" : ` (about ${formatBytes(bytes)})`;
  return `. The deleted files in the recycle bin${size} count towards the quota. If the files that you want are in the share's folder "${recycleBinName}", move them back, which needs no space`;
}

export function shortageText(lack: Shortage): string {
  return lack.limit === "pool"
    ? `the restore needs about ${formatBytes(lack.needed)}, but the pool ${lack.pool} can store only ${formatBytes(lack.free)} more`
    : `the restore would exceed the quota of ${formatBytes(lack.quota)}: ${formatBytes(lack.used)} are in use, and the restore would bring that to ${formatBytes(lack.used + lack.needed)}${recycledText(lack.recycled)}`;
}

/** How to lift the limit, as a clause without a capital letter or a period. */
export function shortageRemedy(lack: Shortage, target: Target, pendingBinSeconds?: number): string {
  if (lack.limit === "pool") return "add a disk or free some space (see `microceph capacity`)";
  const mebibytes = Math.ceil((lack.used + lack.needed) / 1024 ** 2);
  const bin =
    pendingBinSeconds === undefined
      ? ""
      : `, or delete the older files in the recycle bin with \`${setBinCommand(target.name, pendingBinSeconds)} --yes\``;
  return target.kind === "share"
    ? `raise the quota with \`microceph share set ${shellWord(target.name)} --quota ${mebibytes}M\`${bin}`
    : `raise the attribute ceph.quota.max_bytes of the directory ${posix.join("/", lack.directory)} to ${mebibytes} MiB`;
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
  // The web page shows only the message of a failed job, so the message contains the remedies.
  const remedies = [
    ...(fitsWithoutExtra
      ? [`let the restore delete the ${formatBytes(extra)} of files that the snapshot lacks (--delete)`]
      : []),
    shortageRemedy(lack, target, pendingBinSeconds),
    ...(inPlace || (!isQuota && target.kind !== "image") ? [] : ["restore in place (--in-place)"]),
    ...(target.kind === "image" ? [] : ["restore a smaller part"]),
  ];
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `${shortageText(lack)}. To continue, ${remedies.join(", or ")}`,
    {
      hint: "Nothing was changed.",
      data: lack,
    },
  );
}
