import { ofKinds } from "#ids/derived.ts";
import type { Entry } from "#state/journal/types.ts";
import { kinds, osdPurgeBody } from "./decisions.ts";

const namedOsd = osdPurgeBody.pick({ uuid: true });

/**
 * The UUIDs of the OSDs whose purge decision has the given state. Once a purge is done, the OSD's host erases its
 * devices and its directory.
 */
export function purgedOsds(entries: readonly Entry[], state: Entry["state"] = "done"): Set<string> {
  const purges = ofKinds(entries, kinds.osdPurge).filter((entry) => entry.state === state);
  return new Set(purges.flatMap(({ body }) => namedOsd.safeParse(body).data?.uuid ?? []));
}
