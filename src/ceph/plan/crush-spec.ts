import { z } from "zod";
import type { FailureDomain } from "./failure-domain.ts";

/** The failure domain that the operator has configured. */
export interface DomainSpec {
  readonly level: FailureDomain | "auto";
  /** Whether the operator confirmed a narrower failure domain, which lets replicas share a host or a rack. */
  readonly downgrade: boolean;
  /**
   * The UUIDs of the OSDs whose removal was confirmed together with a narrower failure domain. The confirmation
   * applies only during that removal, and only if the removal needs it.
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
 * Parses the setting. An unreadable value counts as `auto`, and so does a level that was stored only for a
 * removal.
 */
export function parseDomainSpec(text: string | undefined): DomainSpec {
  const spec = parsed(specSchema, text) ?? automatic;
  return spec.giveWayTo === undefined ? spec : { ...automatic, giveWayTo: spec.giveWayTo };
}

/**
 * The setting that is stored when a narrower failure domain is confirmed for a removal. Members of an earlier
 * version read only the level.
 */
export function narrowingForRemoval(uuids: readonly string[]): DomainSpec {
  return { level: "osd", downgrade: true, giveWayTo: uuids };
}

/**
 * How many bytes a change may move: `freeBytes` without consent, or more if the operator's consent has not
 * expired. `now` is in milliseconds since the epoch.
 */
export function allowedBytes(freeBytes: number, consent: string | undefined, now: number): number {
  const given = parsed(consentSchema, consent);
  if (given === undefined || Date.parse(given.until) <= now) return freeBytes;
  return Math.max(freeBytes, given.bytes);
}

function parsed<T>(schema: z.ZodType<T>, text: string | undefined): T | undefined {
  if (text === undefined) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
