import { fieldsOf } from "../../ids/json.ts";
import { initialFormat } from "../../version/formats.ts";
import type { Entry } from "./types.ts";

/** The kind of decision that switches the cluster to a new format. The entry's body names the format. */
export const formatKind = "cluster.format";

/** The format that members may store and send. It is the cluster's first format until a switch has completed. */
export function formatInForce(entries: readonly Entry[], { includeOpen = false } = {}): number {
  let inForce = initialFormat;
  for (const { kind, state, body } of entries) {
    const isSwitch = kind === formatKind && (state === "done" || (includeOpen && state === "open"));
    if (!isSwitch && kind !== "cluster.found") continue;
    const { format } = fieldsOf(body);
    if (typeof format === "number" && format > inForce) inForce = format;
  }
  return inForce;
}
