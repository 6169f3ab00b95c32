import { ofKinds } from "#ids/derived.ts";
import { fieldsOf } from "#ids/json.ts";
import { initialFormat } from "#version/formats.ts";
import type { Entry } from "./types.ts";

/** The kind of decision that switches the cluster to a new format. The entry's body names the format. */
export const formatKind = "cluster.format";

/**
 * The format in which members may store and send data. It is the format with which the cluster was created, until a
 * decision to switch formats is done. With `includeOpen`, a switch that is still in progress counts too.
 */
export function formatInForce(entries: readonly Entry[], { includeOpen = false } = {}): number {
  let inForce = initialFormat;
  for (const { kind, state, body } of ofKinds(entries, formatKind, "cluster.found")) {
    const isSwitch = kind === formatKind && (state === "done" || (includeOpen && state === "open"));
    if (!isSwitch && kind !== "cluster.found") continue;
    const { format } = fieldsOf(body);
    if (typeof format === "number" && format > inForce) inForce = format;
  }
  return inForce;
}
