import { MicrocephError } from "#errors/microceph-error.ts";
import { checkOverview, mayRun, mention, say, worded } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { JobTools } from "../jobs.ts";

/** A change that may make further daemons restart. */
export interface RestartCause {
  /** The service that was changed; null if something else was changed. */
  readonly service: string | null;
  /** The journal's revision before the change. */
  readonly after: number;
  /** Set if the service was only disabled on these members. */
  readonly off?: readonly PeerId[] | undefined;
}

export type WaitTools = Pick<JobTools, "signal" | "report">;

const restartTimeoutMs = 300_000;

/** Waits until `awaited` returns null. Its other results complete the words "waiting for". Throws DEADLINE_EXCEEDED. */
export async function untilRestarted(
  service: string,
  { signal, report }: WaitTools,
  awaited: () => Promise<string | null>,
): Promise<void> {
  let step: string | null = null;
  const check = async (): Promise<true | undefined> => {
    step = await awaited();
    if (step !== null) report(80, `waiting for ${step}`);
    return step === null || undefined;
  };
  if (await pollUntil(check, { deadlineMs: restartTimeoutMs, intervalMs: 250, signal })) return;
  throw new MicrocephError("DEADLINE_EXCEEDED", `timed out waiting for ${step}`, {
    hint: say`the change is stored and continues in the background, so do not repeat {the command|it}. To see the cause, ${checkOverview} and ${worded(mention("explain", { subject: service }), mayRun("explain", { subject: service }))}`,
  });
}
