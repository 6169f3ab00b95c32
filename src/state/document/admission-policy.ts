import type { PeerId } from "../../ids/ids.ts";
import { clockSkewMs } from "./approval-policy.ts";

/**
 * `auto` claims every discovered fresh node. `approve` lists a node until an operator approves it. `closed` admits no
 * node.
 */
export type AdmissionMode = "auto" | "approve" | "closed";

export interface AdmissionRequest {
  readonly mode: AdmissionMode;
  /**
   * For the mode `auto`: the time (RFC 3339) at which the mode changes to `approve`, or null for never. For the mode
   * `approve`, a time means that the leader wrote this request to record when a period of `auto` ended.
   */
  readonly until: string | null;
  /** When the request was made, and on which member. */
  readonly at: string;
  readonly by: PeerId;
}

/** The admission policy that is currently in effect. */
export interface Admission {
  readonly mode: AdmissionMode;
  readonly until: string | null;
  readonly reason: string;
  /**
   * The stored requests for an admission mode that determine this policy. There are several if members made them
   * concurrently.
   */
  readonly specs: readonly AdmissionRequest[];
}

/** How long a new cluster admits nodes automatically. */
export const foundingAdmissionMs = 24 * 60 * 60 * 1000;

const strictness: Readonly<Record<AdmissionMode, number>> = { auto: 0, approve: 1, closed: 2 };

/** What the founder of a cluster writes into the document: `auto` for the first 24 hours. */
export function foundingAdmission(foundedAt: number): { mode: AdmissionMode; until: string } {
  return { mode: "auto", until: new Date(foundedAt + foundingAdmissionMs).toISOString() };
}

/**
 * Determines the admission policy at the time `now` (epoch milliseconds). A request that only records the end of `auto`
 * is ignored if a later request has reopened `auto`. Of the remaining requests, the strictest wins. If there are no
 * requests, the mode is `approve`.
 */
export function resolveAdmission(requests: readonly AdmissionRequest[], now: number): Admission {
  const specs = requests.filter((request) => !requests.some((other) => reopens(other, request)));
  const current = specs.map((spec) => ({ spec, mode: modeAt(spec, now) }));
  const mode = current.reduce<AdmissionMode>(
    (strictest, each) => (strictness[each.mode] > strictness[strictest] ? each.mode : strictest),
    specs.length === 0 ? "approve" : "auto",
  );
  const until = mode === "auto" ? earliest(specs) : null;
  return { mode, until, reason: reasonOf(specs, mode), specs };
}

/**
 * Corrects the end of automatic admission if the member that requested it had a clock that ran ahead. The corrected
 * period has the requested length, but starts now. Returns the corrected end, or null if no correction is needed. The
 * result is never later than the stored end, so a member whose clock runs behind cannot extend the period.
 */
export function correctedAdmissionEnd({ mode, until, specs }: Admission, now: number): string | null {
  if (mode !== "auto" || until === null) return null;
  const ends = specs.flatMap((spec) => {
    const aheadMs = Date.parse(spec.at) - now;
    return spec.until !== null && aheadMs > clockSkewMs ? [Date.parse(spec.until) - aheadMs] : [];
  });
  return ends.length === 0 ? null : new Date(Math.min(...ends, Date.parse(until))).toISOString();
}

/**
 * The stored end time of automatic admission, even if that time has passed. Null if automatic admission never ends, or
 * if a request for a stricter mode is stored.
 */
export function storedAdmissionEnd({ specs }: Admission): string | null {
  return specs.every(({ mode }) => mode === "auto") ? earliest(specs) : null;
}

/**
 * Whether `request` switches automatic admission on again. That is the case if `ended` records the end of a period of
 * `auto`, and `request` asked for `auto` after that end. `request` then overrides `ended`.
 */
export function reopens(request: AdmissionRequest, ended: AdmissionRequest): boolean {
  if (request.mode !== "auto" || ended.mode !== "approve" || ended.until === null) return false;
  return Date.parse(request.at) >= Date.parse(ended.until);
}

function modeAt(spec: AdmissionRequest, now: number): AdmissionMode {
  if (spec.mode === "auto" && spec.until !== null && Date.parse(spec.until) <= now) return "approve";
  return spec.mode;
}

function earliest(specs: readonly AdmissionRequest[]): string | null {
  const ends = specs.flatMap((spec) => (spec.until === null ? [] : [spec.until]));
  ends.sort((a, b) => Date.parse(a) - Date.parse(b));
  return ends[0] ?? null;
}

function reasonOf(specs: readonly AdmissionRequest[], mode: AdmissionMode): string {
  if (specs.length === 0) return "the admission mode has not been set";
  if (specs.length > 1) return `the strictest of ${specs.length} conflicting settings applies`;
  const spec = specs[0];
  return spec !== undefined && mode === "approve" && spec.until !== null
    ? "the period of automatic admission has ended"
    : "as configured";
}
