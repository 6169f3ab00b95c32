import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { MemberContext } from "./member-context.ts";

/** Keeps one part of a member in its desired state. */
export interface Reconciler {
  /** The changes that trigger a run. The reconciler also runs at the start and every ten seconds. */
  readonly triggers: readonly ("journal" | "document" | "ceph" | "presence")[];
  /** The message that is logged when a run fails. The next run tries again. */
  readonly failureMessage: string;
  /** The log level of that message; default `warn`. */
  readonly level?: "debug";
  /** Establishes the desired state. It does nothing if that state already holds. */
  readonly run: (signal: AbortSignal) => Promise<void>;
}

/** Creates the reconcilers of one feature or component for a member. */
export type ReconcilerFactory = (member: MemberContext) => readonly Reconciler[];

/** The task that runs a reconciler and logs its failures. */
export function reconcilerTask(reconciler: Reconciler, log: Logger): PeriodicTask {
  const { level = "warn", failureMessage } = reconciler;
  return new PeriodicTask(
    (signal) => reconciler.run(signal),
    (error) => log[level]({ error: messageOf(error) }, failureMessage),
  );
}
