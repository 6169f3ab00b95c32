import { z } from "zod";
import type { Entry } from "../../state/journal/types.ts";

/** The part of a permit's journal entry (features/cluster/permits) that names a host, a voter or a monitor. */
const permit = z.object({ scope: z.object({ peer: z.string().optional(), name: z.string().optional() }) });

/** The IDs of the hosts and voters, and the names of the monitors, that a granted permit allows to stop. */
export function permittedStops(entries: readonly Entry[]): string[] {
  return entries
    .filter(({ kind, state, handed }) => kind === "cluster.permit" && state === "open" && handed)
    .map(({ body }) => permit.parse(body).scope)
    .flatMap(({ peer, name }) => peer ?? name ?? []);
}
