import { type BudgetedDaemon, mib } from "../../../ceph/plan/memory-budget.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import { targetsIn } from "./stored-targets.ts";

const tib = 2 ** 40;
const defaultCopies = 3;
const baseBytes = 256 * mib;
/** restic holds an index of about a million chunks per TiB in memory, at 64 bytes each, and twice that while it prunes. */
const bytesPerTib = 192 * mib;
/** Each member's last reading of Ceph's usage. Without it, an outage would hand restic's memory to the OSDs. */
const lastUsedBytes = new WeakMap<object, number>();

/** The memory that this member sets aside for restic. Each of its targets counts, because they back up concurrently. */
export function resticMemory(
  cluster: Pick<MemberContext, "self" | "document" | "cephView">,
): BudgetedDaemon[] {
  const usedBytes = cluster.cephView.health?.usage.usedBytes ?? lastUsedBytes.get(cluster) ?? 0;
  lastUsedBytes.set(cluster, usedBytes);
  // Whole TiB keep the published budget from changing with every write.
  const storedTib = Math.round(usedBytes / defaultCopies / tib);
  return targetsIn(cluster)
    .filter(({ runner }) => runner === cluster.self)
    .map(() => ({ type: "backup", fixedBytes: baseBytes + storedTib * bytesPerTib }));
}

/** Gives a command a low CPU and I/O priority. When memory runs out, the kernel kills that command first. */
export function expendable(argv: readonly string[]): string[] {
  return ["nice", "-n", "10", "ionice", "-t", "-c", "2", "-n", "7", "choom", "-n", "1000", "--", ...argv];
}
