import type { CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { retryWhile } from "#process/wait-until.ts";

const callTimeoutMs = 20_000;
/** A new OSD starts, and the leader then waits five seconds for more disks before it chooses the number of replicas. */
const settleTimeoutMs = 20_000;

interface CountsOsds {
  osdTree(call: { deadlineMs: number; signal: AbortSignal }): Promise<{ readonly osds: readonly unknown[] }>;
}

/** Repeats the creation of pools while it fails with OSD_NEEDED, which it does briefly after the first disk is added. */
export function whileDisksSettle<Result>(
  ceph: CountsOsds,
  create: () => Promise<Result>,
  signal: AbortSignal,
  { timeoutMs = settleTimeoutMs, intervalMs = 1_000 } = {},
): Promise<Result> {
  const isSettling = async (error: unknown): Promise<boolean> =>
    isMicrocephError(error, "OSD_NEEDED") &&
    (await ceph.osdTree({ deadlineMs: callTimeoutMs, signal })).osds.length > 0;
  return retryWhile(isSettling, create, { deadlineMs: timeoutMs, intervalMs, signal });
}

/**
 * Lets a script create the cluster's first pool straight after `disk add`. A request that chooses its own layout, or
 * that is not the first, is refused without a wait.
 */
export async function createFirstStorage<Result>(
  ceph: CountsOsds & Pick<CephCommands, "pools">,
  request: { readonly size?: unknown; readonly erasure?: unknown; readonly class?: unknown },
  create: () => Promise<Result>,
  signal: AbortSignal,
): Promise<Result> {
  if ((request.size ?? request.erasure ?? request.class) !== undefined) return create();
  const pools = await ceph.pools({ deadlineMs: callTimeoutMs, signal });
  return pools.every(({ name }) => name === ".mgr") ? whileDisksSettle(ceph, create, signal) : create();
}
