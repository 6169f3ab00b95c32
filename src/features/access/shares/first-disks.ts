import { setTimeout as delay } from "node:timers/promises";
import { isMicrocephError } from "../../../errors/microceph-error.ts";

const callTimeoutMs = 20_000;
/** A new OSD starts, and the leader then waits five seconds for more disks before it chooses the number of replicas. */
const settleTimeoutMs = 20_000;

interface CountsOsds {
  osdTree(call: { deadlineMs: number; signal: AbortSignal }): Promise<{ readonly osds: readonly unknown[] }>;
}

/** Repeats the creation of pools while it fails with OSD_NEEDED, which it does briefly after the first disk is added. */
export async function whileDisksSettle<Result>(
  ceph: CountsOsds,
  create: () => Promise<Result>,
  signal: AbortSignal,
  { timeoutMs = settleTimeoutMs, intervalMs = 1_000 } = {},
): Promise<Result> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await create();
    } catch (error) {
      if (!isMicrocephError(error, "OSD_NEEDED") || performance.now() >= deadline) throw error;
      if ((await ceph.osdTree({ deadlineMs: callTimeoutMs, signal })).osds.length === 0) throw error;
    }
    await delay(intervalMs, undefined, { signal });
  }
}
