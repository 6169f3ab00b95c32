import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { overview, say } from "#health/text.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { CallOptions } from "../command/commands.ts";
import type { Placement } from "./placement-model.ts";
import type { PlacementSnapshot } from "./snapshot.ts";

const pollIntervalMs = 1_000;
const defaultDeadlineMs = 10_000;

/**
 * Whether every OSD that is up and in has reported its usage to the manager. A manager that has just become active has
 * no reports for a few seconds.
 */
export function isReported({ osds }: PlacementSnapshot, except: readonly number[] = []): boolean {
  return osds.every(
    ({ id, up, reweight, sizeBytes }) => sizeBytes > 0 || !up || reweight === 0 || except.includes(id),
  );
}

/**
 * Reads a snapshot of Ceph's maps and usage that is complete enough for a decision. This function waits until every OSD
 * that is up and in has reported its usage (`isReported`). The OSDs in `except` need not report. Throws
 * DEADLINE_EXCEEDED.
 */
export async function readReported(
  placement: Pick<Placement, "read">,
  call: CallOptions,
  except: readonly number[] = [],
): Promise<PlacementSnapshot> {
  let cause = "";
  const read = async (): Promise<PlacementSnapshot | undefined> => {
    try {
      const snapshot = await placement.read(call);
      cause = "";
      return isReported(snapshot, except) ? snapshot : undefined;
    } catch (error) {
      if (!isMicrocephError(error, "NOT_READY")) throw error;
      cause = `: ${error.message}`;
      return undefined;
    }
  };
  // Stop polling one interval early, so that the last read still starts before the caller's deadline.
  const deadlineMs = (call.deadlineMs ?? defaultDeadlineMs) - pollIntervalMs;
  const reported = await pollUntil(read, { deadlineMs, intervalMs: pollIntervalMs, signal: call.signal });
  if (reported !== undefined) return reported;
  throw new MicrocephError(
    "DEADLINE_EXCEEDED",
    `timed out waiting for Ceph's manager to report how full each OSD is${cause}`,
    { hint: say`check ${overview}, then try again` },
  );
}
