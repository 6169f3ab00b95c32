import type { PlainAdvice } from "./shape.ts";

/** How an operation can end. */
export const outcomeKinds = ["changed", "unchanged", "partial", "failed", "cancelled", "unknown"] as const;
export type OutcomeKind = (typeof outcomeKinds)[number];

/** What an operation has achieved. `features/outcomes.ts` derives it from the operation's result. */
export interface Outcome {
  readonly kind: OutcomeKind;
  /** An error's message if the operation has failed, was cancelled or is unconfirmed. Otherwise whole sentences. */
  readonly text: string;
  /** The code of that error, or of the failed parts of an operation that was partly done. */
  readonly code?: string;
  /** Replaces the text on the page, if the advice gives the reason in the page's words. */
  readonly headline?: string;
  /** What to do about that error. */
  readonly advice?: PlainAdvice;
  /** The advice for a terminal. */
  readonly hint?: string;
}

export const outcomeNames: Readonly<Record<OutcomeKind, string>> = {
  changed: "Done",
  unchanged: "Nothing to do",
  partial: "Partly done",
  failed: "Failed",
  cancelled: "Cancelled",
  unknown: "Not confirmed",
};

export const changed = (text: string): Outcome => ({ kind: "changed", text });
export const unchanged = (text: string): Outcome => ({ kind: "unchanged", text });
export const partial = (text: string): Outcome => ({ kind: "partial", text });
export const failed = (code: string, text: string): Outcome => ({ kind: "failed", text, code });

/** The part of a result that `unchangedFlag` describes. */
export interface MaybeUnchanged {
  readonly unchanged?: true | undefined;
}

export const unchangedIf = (isSame: boolean): { readonly unchanged?: true } =>
  isSame ? { unchanged: true } : {};

interface CodedError {
  readonly code: string;
  readonly message: string;
  readonly data?: Readonly<Record<string, unknown>> | undefined;
}

/** The data of a PEER_UNREACHABLE that refuses a request before anything was sent or changed. */
export const notStarted = { started: false } as const;

/** After these errors of a request, the operation may have happened, or may still be running. */
const uncertainCodes = [
  "NO_ANSWER",
  "DEADLINE_EXCEEDED",
  "PEER_UNREACHABLE",
  "DAEMON_NOT_RUNNING",
  "CANCELLED",
];

export function outcomeOfRequestError({ code, message, data }: CodedError): Outcome {
  const mayHaveArrived = uncertainCodes.includes(code) && data?.started !== false;
  return { kind: mayHaveArrived ? "unknown" : "failed", text: message, code };
}

export function outcomeOfJobError({ code, message }: CodedError): Outcome {
  return { kind: code === "CANCELLED" ? "cancelled" : "failed", text: message, code };
}
