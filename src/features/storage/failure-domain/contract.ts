import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import type { Outlook } from "#api/contract/outlook.ts";
import { flag, name, nodeReference, type Shape } from "#api/contract/shape.ts";
import type { DomainSpec } from "#ceph/plan/crush-spec.ts";
import type { CrushPlan, CrushStep } from "#ceph/plan/failure-domain.ts";
import type { MovedData } from "#control/crush/crush-estimate.ts";
import { label } from "#ids/label.ts";

/** Result of the jobs that plan and set the failure domain. */
export interface FailureDomainReport extends Omit<CrushPlan, "next"> {
  readonly defaultRule: string | null;
  readonly wish: DomainSpec["level"];
  /** What the plan is, or would be with the level that was asked for. */
  readonly next: (CrushStep & { readonly moved: MovedData }) | null;
  /** Bytes that may move without, or by, consent. */
  readonly allowedBytes: number;
  /** Why the placement model rejects the change; `next` is null then. */
  readonly obstacles: readonly string[];
  /** The cluster after the change. */
  readonly outlook?: Outlook;
}

const dryRun = z.boolean().optional().describe("check the change and report its effect, without making it");

export const failureDomainRequest = z.strictObject({
  level: z.enum(["auto", "osd", "host", "rack"]),
  confirmDowngrade: z.boolean().default(false),
  consent: flag("accept the data movement, regardless of its size"),
  dryRun,
});

export const failureDomainPlanRequest = failureDomainRequest.pick({ level: true }).partial();

/** A member's zone, and the CRUSH bucket in which its host lies now. */
export const zone = z.object({ name, handle: name, zone: name.nullable(), bucket: name.nullable() });
export type Zone = Shape<typeof zone>;

export const zoneRequest = z.strictObject({
  node: nodeReference,
  zone: label.nullable(),
  consent: flag("accept the data movement, regardless of its size"),
  dryRun,
});
/** Result of the job that sets a zone. */
export type ZoneReply = Pick<Zone, "name" | "zone"> & {
  readonly moved: MovedData;
  /** In a dry run, the cluster after the change, and after `next` unless that needs consent. */
  readonly outlook?: Outlook;
  /** Present only if no member was in this zone before: the zones that existed. */
  readonly existingZones?: readonly string[];
  /** The change to racks that the new zone makes possible. Its `moved` includes the movement of the host. */
  readonly next?: CrushStep & { readonly moved: MovedData; readonly needsConsent: boolean };
};

export const failureDomainEndpoints = {
  planFailureDomain: {
    summary: "Report the failure domain, and how much data a planned or requested change of it would move",
    body: failureDomainPlanRequest,
    result: z.custom<FailureDomainReport>(),
  },
  setFailureDomain: {
    summary: "Set the failure domain, or return to automatic selection",
    body: failureDomainRequest,
    result: z.custom<FailureDomainReport>(),
  },
  zones: {
    summary: "The members' zones",
    reply: z.array(zone),
  },
  setZone: {
    summary: "Set a member's zone; null removes the member from its zone",
    body: zoneRequest,
    result: z.custom<ZoneReply>(),
  },
} as const satisfies Record<string, Endpoint>;
