import type { Entry } from "../state/journal/types.ts";
import { kinds, osdPurgeBody } from "./decisions.ts";

const namedOsd = osdPurgeBody.pick({ uuid: true });

/** The uuids of the OSDs whose purge is in this state. The host of a purged OSD cleans up what is left of it. */
export function purgedOsds(entries: readonly Entry[], state: Entry["state"] = "done"): Set<string> {
  const purges = entries.filter((entry) => entry.kind === kinds.osdPurge && entry.state === state);
  return new Set(purges.flatMap(({ body }) => namedOsd.safeParse(body).data?.uuid ?? []));
}
