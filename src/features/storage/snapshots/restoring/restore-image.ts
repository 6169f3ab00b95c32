import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { isRefusal, tolerate } from "#ceph/command/arguments.ts";
import { adminConnection, CephProgram } from "#ceph/command/rbd.ts";
import { withoutMirrorSchedule } from "#ceph/command/rbd-schedule-pause.ts";
import { hostsOfWatchers, imageWatchers } from "#ceph/command/rbd-watchers.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { whileRefused } from "#ceph/command/while-refused.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { runProgram } from "#process/run-program.ts";
import { retryWhile } from "#process/wait-until.ts";
import { hasImage, type ImageSource, type SnapshotNode } from "../sources.ts";
import { poolOf } from "../target.ts";
import type { MeasuredSpace, WritableBytes } from "./restore-space.ts";
import { copyTimeoutMs, type RestoreWork } from "./restore-work.ts";

/** An `rbd` that was killed counts as a user of its image until its watch times out, by default after 30 seconds. */
const staleWatchMs = 60_000;

const infoSchema = z.object({
  size: z.number(),
  data_pool: z.string().optional(),
  parent: z.object({}).optional(),
  mirroring: z.object({ mode: z.string().optional() }).optional(),
});

/** A client caches the image's blocks, and would corrupt its file system if they changed. Throws RESTORE_REFUSED. */
export async function refuseMappedImage(
  node: SnapshotNode,
  { pool, name }: ImageSource,
  signal: AbortSignal,
): Promise<void> {
  const { clients } = await imageWatchers(node.deps.paths, `${pool}/${name}`, signal);
  if (clients.length === 0) return;
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `the image ${pool}/${name} is in use on ${hostsOfWatchers(clients).join(", ")}`,
    {
      hint: "Unmap the image or stop its virtual machine and try again, or restore to a new image by leaving out --in-place.",
    },
  );
}

/** Like `refuseMappedImage`, but first waits for the watch of an interrupted restore to end. */
export async function untilUnmapped(
  source: ImageSource,
  { node, signal, report }: RestoreWork,
): Promise<void> {
  const shouldRetry = (error: unknown): boolean => {
    if (!isMicrocephError(error, "RESTORE_REFUSED")) return false;
    report(3, "waiting until no client uses the image");
    return true;
  };
  await retryWhile(shouldRetry, () => refuseMappedImage(node, source, signal), {
    deadlineMs: staleWatchMs,
    intervalMs: 2_000,
    signal,
  });
}

/** Runs a long command of `rbd`, which ends with this process. */
async function runWithProgress(
  words: readonly string[],
  step: string,
  { node, signal, report }: RestoreWork,
): Promise<void> {
  await runProgram("setpriv", ["--pdeathsig", "KILL", "rbd", ...adminConnection(node.deps.paths), ...words], {
    deadlineMs: copyTimeoutMs,
    signal,
    cause: /^rbd: [^\n]*/m,
    // `rbd` redraws its progress in one line.
    lineEnd: /[\r\n]/,
    onLine: (line) => {
      const percent = /(\d+)% complete/.exec(line)?.[1];
      if (percent !== undefined) report(5 + Math.floor(0.9 * Number(percent)), step);
    },
  });
}

function unfinishedImage({ pool }: ImageSource, { id }: RestoreWork): string {
  return `${pool}/microceph-restore-${id}`;
}

/** Removes the unfinished copy of `restoreImageTo`. Idempotent. */
export async function discardImage(source: ImageSource, work: RestoreWork): Promise<void> {
  const { node, signal } = work;
  const words = ["rm", "--no-progress", unfinishedImage(source, work)];
  const remove = (): Promise<string> =>
    CephProgram.own(node.deps.paths).text("rbd", words, { deadlineMs: copyTimeoutMs, signal });
  await whileRefused(["EBUSY"], remove, { deadlineMs: staleWatchMs, intervalMs: 2_000, signal }).catch(
    tolerate("ENOENT"),
  );
}

/** Measures the copy that `restoreImageTo` would create. */
export async function measureImage(
  source: ImageSource,
  snapshot: string,
  writable: WritableBytes,
  work: RestoreWork,
): Promise<MeasuredSpace> {
  const { node, signal } = work;
  const from = `${source.pool}/${source.name}@${snapshot}`;
  const { size, data_pool: pool = poolOf(source) } = await imageInfo(from, work);
  const free = writable[pool] ?? 0;
  if (size <= free) return { shortage: null, extra: 0 };
  if (!(pool in writable)) return { shortage: { limit: "unknown", pool, needed: size }, extra: 0 };
  let needed = 0;
  // Unlike `rbd du`, this includes the data of a clone's parents. Each line has an offset, a length and a type.
  await runProgram(
    "setpriv",
    ["--pdeathsig", "KILL", "rbd", ...adminConnection(node.deps.paths), "diff", from],
    {
      deadlineMs: copyTimeoutMs,
      signal,
      onLine: (line) => {
        needed += Number(/^\d+\s+(\d+)\s+data\b/.exec(line)?.[1] ?? 0);
      },
    },
  );
  // The unfinished copy of an earlier run is removed first, but Ceph reports its space as free only later.
  const isResumed = await hasImage(node, unfinishedImage(source, work), signal);
  return { shortage: needed <= free || isResumed ? null : { limit: "pool", pool, free, needed }, extra: 0 };
}

async function imageInfo(
  spec: string,
  { node, signal }: Pick<RestoreWork, "node" | "signal">,
): Promise<z.output<typeof infoSchema>> {
  const answer = await CephProgram.own(node.deps.paths).json("rbd", ["info", spec], { signal });
  return parseAnswer("rbd info", infoSchema, answer);
}

/** Creates an independent, sparse copy of a snapshot. A mere clone would keep the snapshot from being freed. */
async function copySnapshot(from: string, to: string, work: RestoreWork): Promise<void> {
  const info = await imageInfo(from, work);
  // Without this option, the pool's default data pool would apply.
  const dataPool = `--data-pool=${info.data_pool ?? poolOf({ pool: from })}`;
  const step = "copying the snapshot";
  if (info.parent === undefined) return runWithProgress(["cp", dataPool, from, to], step, work);
  // `rbd cp` skips the objects that the image's own object map lacks, and so loses what a clone reads from its parents.
  // Clone format 2 needs no protected snapshot.
  await runWithProgress(["clone", "--rbd-default-clone-format=2", dataPool, from, to], step, work);
  await runWithProgress(["flatten", to], step, work);
}

/** Copies a snapshot to a new image, which gets its name only when it is complete. The checkpoint lies before the rename. */
export async function restoreImageTo(
  source: ImageSource,
  snapshot: string,
  to: string,
  work: RestoreWork,
): Promise<void> {
  const { node, signal } = work;
  const rbd = CephProgram.own(node.deps.paths);
  const from = `${source.pool}/${source.name}@${snapshot}`;
  const unfinished = unfinishedImage(source, work);
  const restored = `${source.pool}/${to}`;
  if (!work.checkpoint.isPassed) {
    await discardImage(source, work);
    await copySnapshot(from, unfinished, work);
    // Blocks that are read from a removed snapshot can contain zeros.
    if (!(await hasImage(node, from, signal)))
      throw new MicrocephError("RESTORE_FAILED", `the snapshot ${snapshot} was removed during the restore`);
    work.checkpoint.pass();
  }
  await rbd.text("rbd", ["rename", unfinished, restored], { signal }).catch(async (error: unknown) => {
    if (isRefusal(error, "EEXIST"))
      throw new MicrocephError("NAME_TAKEN", `the image ${restored} already exists`);
    // An earlier run has renamed the copy.
    if (!isRefusal(error, "ENOENT") || !(await hasImage(node, restored, signal))) throw error;
  });
}

/**
 * How an image is set back in place. Mirroring by snapshots does not notice the blocks that a rollback changes, so the
 * other site would silently keep the newer data. Such an image gets ordinary writes instead.
 */
export async function inPlaceMethod(
  { pool, name }: ImageSource,
  work: Pick<RestoreWork, "node" | "signal">,
): Promise<"rollback" | "rewrite"> {
  const { mirroring } = await imageInfo(`${pool}/${name}`, work);
  return mirroring?.mode === "snapshot" ? "rewrite" : "rollback";
}

/** Sets an image back to a snapshot. No client may use the image. */
export async function rollBackImage(source: ImageSource, snapshot: string, work: RestoreWork): Promise<void> {
  const { pool, name } = source;
  const step = "rolling the image back";
  if ((await inPlaceMethod(source, work)) === "rollback")
    return runWithProgress(["snap", "rollback", `${pool}/${name}@${snapshot}`], step, work);
  const onProgress = (percent: unknown): void => work.report(5 + Math.floor(0.9 * Number(percent)), step);
  const { paths } = work.node.deps;
  // A scheduled mirror snapshot would send a half-restored image to the other site.
  await withoutMirrorSchedule(CephProgram.own(paths), pool, name, work.signal, () =>
    runAsAdmin(
      paths,
      { name: "snapshots.image_rewrite:rewrite", request: { pool, name, snapshot }, onProgress },
      { deadlineMs: copyTimeoutMs, signal: work.signal },
    ),
  );
}
