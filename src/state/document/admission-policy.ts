import type { z } from "zod";
import type { DeepReadonly } from "#ids/json.ts";
import { clockSkewMs } from "./approval-policy.ts";
import type { admissionRequest } from "./entry-schemas.ts";

/**
 * `auto` claims every discovered fresh node. `approve` lists a node until an operator approves it. `closed` admits no
 * node.
 */
export type AdmissionMode = "auto" | "approve" | "closed";

export type AdmissionRequest = DeepReadonly<z.infer<typeof admissionRequest>>;

/** The admission policy that is currently in effect. */
export interface Admission {
  readonly mode: AdmissionMode;
  readonly until: string | null;
  /**
   * The stored requests for an admission mode that determine this policy. There are several if members made them
   * concurrently.
   */
  readonly specs: readonly AdmissionRequest[];
}

/** The longest founding period. */
export const foundingAdmissionMs = 24 * 60 * 60 * 1000;

const strictness: Readonly<Record<AdmissionMode, number>> = { auto: 0, approve: 1, closed: 2 };

/** What the founder of a cluster writes into the document: `auto` for the first 24 hours. */
export function foundingAdmission(foundedAt: number): { mode: AdmissionMode; until: string } {
  return { mode: "auto", until: new Date(foundedAt + foundingAdmissionMs).toISOString() };
}

/**
 * Whether the cluster is in its founding period, in which it admits every node because it holds nothing yet. The stored
 * end counts even if this node's clock has passed it, because the leader's clock may not have.
 */
export function isFounding(admission: Admission): boolean {
  return storedAdmissionEnd(admission) !== null && !admission.specs.some(({ isChosen }) => isChosen);
}

/**
 * Determines the admission policy at the time `now` (epoch milliseconds). Of several concurrent requests, the request
 * with the strictest mode wins. If there are no requests, the mode is `approve`.
 *
 * There is one exception. When a period of `auto` ends, the leader records that with a request for `approve`. That
 * request is ignored if an operator has asked for `auto` again since the period ended.
 */
export function resolveAdmission(requests: readonly AdmissionRequest[], now: number): Admission {
  const specs = requests.filter((request) => !requests.some((other) => reopens(other, request)));
  const current = specs.map((spec) => ({ spec, mode: modeAt(spec, now) }));
  const mode = current.reduce<AdmissionMode>(
    (strictest, each) => (strictness[each.mode] > strictness[strictest] ? each.mode : strictest),
    specs.length === 0 ? "approve" : "auto",
  );
  const until = mode === "auto" ? earliest(specs) : null;
  return { mode, until, specs };
}

/**
 * Corrects the end time of automatic admission if the clock of the member that requested the mode ran ahead. The
 * corrected period has the requested length, but starts now. Returns the corrected end time, or null if no correction
 * is needed. The result is never later than the stored end time. The period therefore cannot be extended, even if it is
 * this node's clock that is wrong.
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
 * Whether `request` switches automatic admission on again, and therefore overrides the request `ended`. Both of these
 * conditions must hold:
 * - `ended` is a request for `approve` with which the leader recorded that a period of `auto` was over.
 * - `request` asks for `auto`, and was made after that period was over.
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
