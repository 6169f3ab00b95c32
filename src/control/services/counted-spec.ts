import { z } from "zod";
import type { CountedDaemon, CountedSpec } from "../../ceph/plan/service-daemons.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";

const peers = z.array(z.custom<PeerId>(isPeerId)).max(1000);
export const countedSchema = z.object({ targets: peers, off: peers });

/**
 * The members on which the operator has enabled or disabled a monitor, manager or metadata server. Both lists are empty
 * by default.
 */
export function countedSpec(
  type: CountedDaemon | "mon",
  services: Readonly<Record<string, Json>>,
): CountedSpec {
  return countedSchema.safeParse(services[type]).data ?? { targets: [], off: [] };
}
