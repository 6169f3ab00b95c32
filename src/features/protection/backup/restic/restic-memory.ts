import { type BudgetedDaemon, mib } from "#ceph/plan/memory-budget.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Resident } from "#node/node-context.ts";
import { isSnap } from "#process/snap.ts";
import { restoringEntry } from "../restoring/active-restores.ts";
import { targetsIn } from "../targets/stored-targets.ts";

const tib = 2 ** 40;
const defaultCopies = 3;
const baseBytes = 256 * mib;
/** restic holds an index of about a million chunks per TiB in memory, at 64 bytes each, and twice that while it prunes. */
const bytesPerTib = 192 * mib;
/** A full RADOS object has 4 MiB. Each further object stands for a small file or S3 object, with a chunk of its own. */
const fullObjectsPerTib = tib / (4 * mib);
/** This also covers the helper's listing of a bucket. */
const bytesPerMillionSmallObjects = 224 * mib;

/** The memory that this member sets aside for restic. */
export class ResticMemory implements Resident {
  /** The last reading of Ceph's usage. Without it, an outage would hand restic's memory to the OSDs. */
  #usedBytes = 0;

  async follow(): Promise<void> {}
  async stop(): Promise<void> {}

  /**
   * Each of the member's targets counts, because they back up concurrently, and so does a restore. The memory for the
   * index is taken from Ceph's caches only during an operation, because it can be half of a small host's memory.
   */
  use(cluster: Pick<MemberContext, "self" | "document" | "cephView">): BudgetedDaemon[] {
    this.#usedBytes = cluster.cephView.health?.usage.usedBytes ?? this.#usedBytes;
    const storedTib = this.#usedBytes / defaultCopies / tib;
    const smallObjects = Math.max(0, cluster.cephView.objects - storedTib * fullObjectsPerTib);
    // Rounding keeps the published budget from changing with every write.
    const activeBytes =
      baseBytes +
      Math.round(storedTib) * bytesPerTib +
      Math.round(smallObjects / 1e6) * bytesPerMillionSmallObjects;
    const targets = targetsIn(cluster)
      .filter(({ runner }) => runner === cluster.self)
      .map(({ state }) => (state.running === null ? baseBytes : activeBytes));
    const restore = restoringEntry.get(cluster.document.view().services, cluster.self.toLowerCase());
    return [...targets, ...(restore ? [activeBytes] : [])].map((fixedBytes) => ({
      type: "backup",
      fixedBytes,
    }));
  }
}

/** Gives a command a low CPU and I/O priority. When memory runs out, the kernel kills that command first. */
export function expendable(argv: readonly string[]): string[] {
  // The snap may set neither an I/O priority nor an OOM score.
  if (isSnap()) return ["nice", "-n", "10", ...argv];
  return ["nice", "-n", "10", "ionice", "-t", "-c", "2", "-n", "7", "choom", "-n", "1000", "--", ...argv];
}
