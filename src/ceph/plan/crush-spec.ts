import { z } from "zod";
import type { FailureDomain } from "./failure-domain.ts";

/** What operators want of the failure domain. */
export interface DomainSpec {
  readonly level: FailureDomain | "auto";
  /** Whether a step down was confirmed: it makes copies share what they did not share before. */
  readonly downgrade: boolean;
  /** OSDs, by uuid, with whose removal a step down was confirmed: for as long as they go, if it takes one. */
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

/** Anything that cannot be read counts as no spec, and so does a level that was only confirmed with a removal. */
export function parseDomainSpec(text: string | undefined): DomainSpec {
  const spec = parsed(specSchema, text) ?? automatic;
  return spec.giveWayTo === undefined ? spec : { ...automatic, giveWayTo: spec.giveWayTo };
}

/** What is kept when a step down is confirmed with a removal. Members of an earlier version read the level alone. */
export function narrowingForRemoval(uuids: readonly string[]): DomainSpec {
  return { level: "osd", downgrade: true, giveWayTo: uuids };
}

/** Bytes that may be moved at a time (ms since the epoch): what always may, or more by a consent that has not lapsed. */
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
