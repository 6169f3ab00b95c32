import { z } from "zod";
import { jsonIn } from "#ids/json.ts";
import type { FailureDomain } from "./failure-domain.ts";

/** The failure domain that the operator has configured. */
export interface DomainSpec {
  readonly level: FailureDomain | "auto";
  /** Whether the operator confirmed a narrower failure domain, which lets replicas share a host or a rack. */
  readonly downgrade: boolean;
  /**
   * The UUIDs of OSDs that are being removed, if the operator confirmed that their removal may narrow the failure
   * domain. The confirmation applies only during that removal, and only if the removal leaves too few hosts or racks.
   */
  readonly giveWayTo?: readonly string[] | undefined;
}

/** Names of the settings in the cluster's document. */
export const crushSettings = { spec: "crush.failure-domain", consent: "crush.consent" } as const;

const specSchema = z.object({
  level: z.enum(["auto", "osd", "host", "rack"]),
  downgrade: z.boolean(),
  giveWayTo: z.array(z.string().max(64)).max(1000).optional(),
});
const consentSchema = z.object({ bytes: z.number().nonnegative(), until: z.iso.datetime() });

const automatic: DomainSpec = { level: "auto", downgrade: false };

/**
 * Parses the setting `crush.failure-domain`. An unreadable value counts as the level `auto`. While a confirmed removal
 * may narrow the failure domain, the value lists the leaving OSDs in `giveWayTo`, and also counts as `auto`. Earlier
 * versions stored the level `osd` with that list.
 */
export function parseDomainSpec(text: string | undefined): DomainSpec {
  const spec = specSchema.safeParse(jsonIn(text)).data ?? automatic;
  return spec.giveWayTo === undefined ? spec : { ...automatic, giveWayTo: spec.giveWayTo };
}

/** The setting that is stored when the operator confirms that removing these OSDs may narrow the failure domain. */
export function narrowingForRemoval(uuids: readonly string[]): DomainSpec {
  return { ...automatic, giveWayTo: uuids };
}

/**
 * How many bytes of data a change of the CRUSH map may move. Up to `freeBytes` need no consent from the operator. A
 * consent raises the limit until that consent expires. `now` is in milliseconds since the epoch.
 */
export function allowedBytes(freeBytes: number, consent: string | undefined, now: number): number {
  const given = consentSchema.safeParse(jsonIn(consent)).data;
  if (given === undefined || Date.parse(given.until) <= now) return freeBytes;
  return Math.max(freeBytes, given.bytes);
}
