import { isMicrocephError } from "../../../errors/microceph-error.ts";
import { retryWhile } from "../../../process/wait-until.ts";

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
