import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { RolloutReport } from "./contract.ts";
import { stepLine } from "./status-text.ts";

const pollIntervalMs = 1_000;
/** This member's daemon restarts during an update, and stays down for minutes if its package is rolled back. */
const silenceMs = 15 * 60_000;

/**
 * Prints the progress of a rollout until it ends or stops, and returns its last report. Throws CANCELLED after Ctrl-C,
 * which does not stop the rollout.
 */
export async function followRollout(
  { client, io, tell, format }: Session,
  id: string,
): Promise<RolloutReport> {
  const shown = new Map<number, string>();
  let answeredAt = io.now();
  while (!io.signal.aborted) {
    const status = await client.rolloutStatus({}).catch((error: unknown) => {
      if (!isMicrocephError(error) || io.now() - answeredAt > silenceMs) throw error;
      return null;
    });
    const report = status?.rollout;
    if (report?.id === id) {
      answeredAt = io.now();
      for (const [index, step] of report.steps.entries()) {
        const line =
          step.state === "waiting" || step.state === "not-run"
            ? ""
            : stepLine(step, index, report.steps.length);
        if (format === "table" && line !== (shown.get(index) ?? ""))
          tell(line, (clean) => clean && `${clean}\n`);
        shown.set(index, line);
      }
      if (report.state !== "running" || report.error !== null) return report;
    } else if (status !== null && (shown.size > 0 || io.now() - answeredAt > silenceMs)) {
      throw new MicrocephError(
        "ROLLOUT_FAILED",
        "cannot follow the update or reboot, because this member no longer reports it",
        { hint: "Run `microceph update status` to see whether it is still running." },
      );
    }
    await io.pause(pollIntervalMs);
  }
  throw new MicrocephError("CANCELLED", "The cluster continues with the remaining steps", {
    hint: "To follow them, run `microceph update status --watch`. To stop them, run `microceph update run --cancel`.",
  });
}
