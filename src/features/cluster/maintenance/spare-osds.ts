import type { CephCommands } from "../../../ceph/command/commands.ts";
import { evaluateNow } from "../../../ceph/placement/evaluate.ts";
import type { Forecast } from "../../../ceph/placement/forecast.ts";
import { blockedText, poolNamed, summarize } from "../../../ceph/placement/obstacles.ts";
import type { Placement } from "../../../ceph/placement/placement-model.ts";
import { readReported } from "../../../ceph/placement/read-reported.ts";
import { osdId } from "../../../ids/ids.ts";
import type { NodeContext } from "../../../node/node-context.ts";

export interface StopVerdict {
  /** The cluster while the OSDs are stopped. */
  readonly forecast: Forecast;
  /** Why the OSDs must not stop now; null if all data stays available. */
  readonly objection: string | null;
}

/**
 * Whether all data stays available while these OSDs are stopped. The placement model names the pools that would block,
 * and Ceph's `ok-to-stop` has the last word. A manager that has just taken over does not know the placement groups yet,
 * so it is asked again until the deadline. Throws DEADLINE_EXCEEDED.
 */
export async function judgeStop(
  { events }: Pick<NodeContext, "events">,
  { ceph, placement }: { readonly ceph: CephCommands; readonly placement: Placement },
  osds: readonly number[],
  call: { readonly deadlineMs: number; readonly signal: AbortSignal },
): Promise<StopVerdict> {
  const end = performance.now() + call.deadlineMs;
  for (;;) {
    const snapshot = await readReported(placement, call, osds);
    const now = evaluateNow(snapshot);
    const forecast = evaluateNow(snapshot, osds);
    const blocked = forecast.pools.filter(
      ({ name, belowMinSize }) => belowMinSize > (poolNamed(now, name)?.belowMinSize ?? 0),
    );
    if (blocked.length > 0) return { forecast, objection: summarize(blocked.map(blockedText)) };
    const isOk = await ceph.okToStop(osds.map(osdId), call);
    if (isOk === true) return { forecast, objection: null };
    if (isOk === false) return { forecast, objection: "Ceph reports that some data would be unavailable" };
    if (performance.now() > end)
      return { forecast, objection: "Ceph cannot tell whether all data would stay available" };
    await events.next(call.signal, 1_000);
  }
}
