import { type OutcomeKind, outcomeOfRequestError } from "#api/contract/outcome.ts";
import { Cancellation, Refusal } from "../api.ts";
import { labelled } from "../model/words.ts";
import type { Tone } from "./icon.tsx";

export const outcomeTones: Readonly<Record<OutcomeKind, Tone>> = {
  changed: "ok",
  unchanged: "info",
  partial: "warning",
  failed: "error",
  cancelled: "info",
  unknown: "warning",
};

/** The content and the tone of the toast for an action that has thrown. */
export function toastOfThrown(error: unknown): [string | Refusal, Tone] {
  if (error instanceof Cancellation) return [labelled("Note", error.message), outcomeTones.cancelled];
  const refusal = Refusal.of(error);
  return [refusal, outcomeTones[outcomeOfRequestError(refusal).kind]];
}
