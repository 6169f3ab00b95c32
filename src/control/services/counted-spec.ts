import { z } from "zod";
import type { CountedDaemon, CountedSpec } from "#ceph/plan/service-daemons.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";

const peers = z.array(z.custom<PeerId>(isPeerId)).max(1000);
export const countedSchema = z.object({ targets: peers, off: peers });

/**
 * The operator's placement choices for monitors, managers or metadata servers. `targets` lists the members on which the
 * daemon was explicitly enabled, and `off` the members on which it was disabled. Both are empty by default.
 */
export function countedSpec(
  type: CountedDaemon | "mon",
  services: Readonly<Record<string, Json>>,
): CountedSpec {
  return countedSchema.safeParse(services[type]).data ?? { targets: [], off: [] };
}
