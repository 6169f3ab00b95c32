import type { Restored } from "../contract.ts";
import type { SnapshotNode } from "../sources.ts";

/** What a restore of files or of an image works with. */
export interface RestoreWork {
  readonly node: SnapshotNode;
  /** Names the unfinished copy. It is the same when the job runs again. */
  readonly id: string;
  /** Aborts when the job is cancelled or the daemon stops. */
  readonly signal: AbortSignal;
  /** The job's durable record that it has passed the middle step, as each restore defines it. */
  readonly checkpoint: { readonly isPassed: boolean; pass(damaged?: readonly string[]): void };
  /** The names of the RADOS objects that were given up. */
  readonly lost?: readonly string[];
  /** The files that an earlier run had left out when it passed the checkpoint. */
  readonly damaged?: string[] | undefined;
  /** Throws if the files that were copied may contain data that `lost` does not name. */
  requireNoNewLoss?(): void;
  report(percent: number, step: string): void;
}

export type Outcome = Pick<
  Restored,
  "files" | "replaced" | "deleted" | "skipped" | "skipped_count" | "damaged"
>;

/** A copy takes as long as its data needs. This is close to the longest time that a timer can wait. */
export const copyTimeoutMs = 24 * 24 * 3_600_000;
