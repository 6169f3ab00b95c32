// Measures one piece of work on all members.
import { daemonCost, processorSeconds } from "#test/lab/support/daemon-cost.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { type Work, workDuring } from "#test/lab/support/work-counter.ts";

export interface Cost {
  readonly ms: number;
  /** The processor time of the members' daemons, and of the programs that they have started and waited for. */
  readonly processorMs: number;
  readonly programs: number;
  readonly cephCommands: number;
}

/** The figures include the daemons' periodic work. */
export async function costOf(lab: Lab, action: () => Promise<unknown>): Promise<Cost> {
  const pids = trio.map((node) => daemonCost(lab, node).pid);
  const used = (): number =>
    pids.reduce((sum, pid) => sum + processorSeconds(pid, { withEndedChildren: true }), 0);
  const [start, before] = [performance.now(), used()];
  const ended = Promise.withResolvers<void>();
  const counts = Promise.all(trio.map((node) => workDuring(lab, node, () => ended.promise)));
  await action().finally(ended.resolve);
  const times = { ms: performance.now() - start, processorMs: 1000 * (used() - before) };
  const work = await counts;
  const total = (kind: keyof Work): number => work.flatMap((one) => one[kind]).length;
  return { ...times, programs: total("programs"), cephCommands: total("cephCommands") };
}
