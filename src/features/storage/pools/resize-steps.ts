// Ceph serves no client from a placement group that has fewer complete replicas than `min_size`, and raises `min_size`
// with the size. A pool therefore grows in steps, each of which waits for the replicas that it relies on.
import { z } from "zod";
import type { PoolFacts } from "#ceph/placement/snapshot.ts";
import { minSizeFor } from "#ceph/plan/pool-profile.ts";
import { readCopyRecords, recordCopies } from "#control/crush/copy-records.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { CephWork } from "#node/define-job.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { pollUntil } from "#process/wait-until.ts";
import { readWithAnyUsage } from "./pool-forecast.ts";
import { resizePool } from "./pool-target.ts";

const callTimeoutMs = 30_000;
const pollIntervalMs = 3_000;

/** The pools that were chosen when the job began, each with the size that the job has last set. */
export const resizeProgress = z.array(z.object({ id: z.int(), reached: z.int().nullable() }));
type ResizeProgress = z.output<typeof resizeProgress>;

interface Resize {
  readonly size: number;
  readonly onlyRaise: boolean;
  /** True if the caller cannot wait for the replicas, so that the clients have to. */
  readonly isImmediate: boolean;
  /** The IDs of the pools whose new size is recorded as the cluster's own choice. */
  readonly following: readonly number[];
  /** Throws if the pool must not get the size. A step can follow days after the request was checked. */
  readonly checkStep: (pool: string) => Promise<void>;
}

/** The complete copies of the pool's worst placement group. A group that is peering lists OSDs that have no data yet. */
export function completeCopies({ size, groups }: PoolFacts): number {
  return groups.reduce(
    (least, { state, complete }) => Math.min(least, /\bactive\b/.test(state) ? complete.length : 0),
    size,
  );
}

/** The size nearest to `desired` that interrupts no client now. */
export function nextSize(pool: PoolFacts, desired: number): number {
  const [size, fewest] = [pool.size, completeCopies(pool)];
  return desired <= size || fewest >= minSizeFor(desired) ? desired : Math.max(size, 2, fewest + 1);
}

/** Every step leaves a usable pool, so the job may be cancelled or resumed at any point. Throws CANCELLED. */
export async function resizeInSteps(
  { size, onlyRaise, isImmediate, following, checkStep }: Resize,
  progress: ResizeProgress,
  save: (progress: ResizeProgress) => void,
  { cluster, ceph, signal, report, isCancelled }: CephWork,
): Promise<void> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const reached = new Map(progress.map(({ id, reached }) => [id, reached]));
  const advance = async (): Promise<true | undefined> => {
    if (isCancelled?.()) throw new MicrocephError("CANCELLED", `the change to ${size} copies was cancelled`);
    const { snapshot, hasUsage } = await readWithAnyUsage(cluster.deps.cephNode.placement, call);
    const unfinished = snapshot.pools.filter(({ id }) => reached.has(id) && reached.get(id) !== size);
    for (const pool of unfinished) {
      const last = reached.get(pool.id) ?? null;
      if (last !== null && (pool.size < last || pool.size > size))
        throw new MicrocephError("CANCELLED", `another command has changed the copies of ${pool.name}`);
      const next = isImmediate ? size : nextSize(pool, size);
      if (next === last) continue;
      if (last !== null) await checkStep(pool.name);
      report(10, `setting ${pool.name} to ${next} copies`);
      await resizePool(ceph, pool.name, next, call, onlyRaise);
      // The owner may have set a number since the job began, or the leader may have added a further copy.
      if (following.includes(pool.id) && ((await readCopyRecords(ceph, call))(pool.id) ?? next) < next)
        await recordCopies(ceph, pool.id, next, call);
      reached.set(pool.id, next);
      save([...reached].map(([id, size]) => ({ id, reached: size })));
    }
    const waiting = unfinished.flatMap(({ id, name }) => (reached.get(id) === size ? [] : name));
    if (waiting.length === 0) return true;
    const event = hasUsage ? "Ceph has copied the data" : "a Ceph manager is active and reports the copies";
    report(
      50,
      `waiting until ${event} of ${waiting.join(", ")}, before the next copy is added; \`microceph status\` shows the progress`,
    );
    return undefined;
  };
  const wait = { deadlineMs: Number.POSITIVE_INFINITY, intervalMs: pollIntervalMs, signal };
  await pollUntil(() => untilAnswered(advance, { signal, timeoutMs: wait.deadlineMs }), wait);
}
