import { type PageAdvice, pageAdvice } from "#health/report.ts";
import { snapOf } from "#health/snap.ts";
import { sentence, type Text } from "#health/text.ts";
import { type ErrorCode, errorCodes, isErrorCode } from "./codes.ts";

/** Exit codes of the CLI: 0 ok, 1 failed, 2 usage, 3 not ready, 4 refused for safety. */
export type ExitCode = 0 | 1 | 2 | 3 | 4;

/** Structured facts that go with an error; never secrets. */
export type ErrorData = Readonly<Record<string, unknown>>;

/** An error's own advice, in the form in which replies and the records of jobs carry it. */
export interface OwnAdvice {
  /** For a terminal. */
  readonly hint?: string | undefined;
  /** The same advice for the page. An error of 0.4.0 has none. */
  readonly advice?: PageAdvice<ReportedButton> | undefined;
}

interface ReportedButton {
  readonly kind: string;
  readonly args: object;
  readonly label: string;
  readonly view?: string | undefined;
  readonly isRecommended: boolean;
}

interface ErrorDetails extends Pick<OwnAdvice, "advice"> {
  readonly data?: ErrorData;
  readonly cause?: unknown;
  /** What to do next, if the code's remedy is too general. With a `Text`, the page shows buttons for the commands. */
  readonly hint?: string | Text | undefined;
  /** The field of the request whose value is wrong, such as `new_user.name`. A form shows the error at that field. */
  readonly field?: string | undefined;
}

/**
 * The one error class of the product: a stable code, what happened (with the node, where one is
 * concerned) and structured data. Meaning, remedy, HTTP status and exit code come from the registry.
 */
export class MicrocephError extends Error {
  readonly code: ErrorCode;
  readonly data: ErrorData;
  /** To keep this advice in another error, spread it into that error's details. */
  readonly ownAdvice: OwnAdvice;

  constructor(code: ErrorCode, message: string, options: ErrorDetails = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = "MicrocephError";
    this.code = code;
    this.data = { ...options.data, ...(options.field !== undefined && { field: options.field }) };
    this.ownAdvice = ownAdviceOf(options);
  }

  get remedy(): string {
    return this.hint ?? errorCodes[this.code].remedy;
  }

  /** The remedy of this particular error, or undefined if the code's remedy applies. */
  get hint(): string | undefined {
    return this.ownAdvice.hint;
  }

  get exitCode(): ExitCode {
    return errorCodes[this.code].exit;
  }

  get httpStatus(): number {
    return errorCodes[this.code].http;
  }
}

function ownAdviceOf({ hint, advice }: ErrorDetails): OwnAdvice {
  if (typeof hint !== "object") return { ...(hint !== undefined && { hint }), ...(advice && { advice }) };
  // The page creates errors too, and a browser has no `process`.
  const snap = snapOf(globalThis.process?.env ?? {});
  const { text, command } = sentence(hint, { view: "terminal", snap });
  return {
    hint: command === null ? text : `${text} ${command}`,
    advice: advice ?? pageAdvice(hint, { snap }),
  };
}

export function isMicrocephError(error: unknown, code?: ErrorCode): error is MicrocephError {
  return error instanceof MicrocephError && (code === undefined || error.code === code);
}

/** The message of anything thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** An error as a reply, a plan or the record of a job carries it. */
export interface ReportedError extends OwnAdvice {
  readonly code?: string | undefined;
  readonly message: string;
  readonly data?: ErrorData | undefined;
}

/** A code that only a later version knows becomes INTERNAL. */
export function reportedError({ code, message, data = {}, hint, advice }: ReportedError): MicrocephError {
  return new MicrocephError(isErrorCode(code) ? code : "INTERNAL", message, { data, hint, advice });
}

/** Throws what a plan was refused for; nothing when it was not. */
export function refuse(refused: ReportedError | null | undefined): void {
  if (refused) throw reportedError(refused);
}

export function noCeph(): MicrocephError {
  return new MicrocephError("NOT_INITIALIZED", "Ceph is not bootstrapped yet");
}
