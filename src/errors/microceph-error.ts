import { type ErrorCode, errorCodes, isErrorCode } from "./codes.ts";

/** Exit codes of the CLI: 0 ok, 1 failed, 2 usage, 3 not ready, 4 refused for safety. */
export type ExitCode = 0 | 1 | 2 | 3 | 4;

/** Structured facts that go with an error; never secrets. */
export type ErrorData = Readonly<Record<string, unknown>>;

interface ErrorDetails {
  readonly data?: ErrorData;
  readonly cause?: unknown;
  /** What to do next, if the code's remedy is too general. */
  readonly hint?: string | undefined;
}

/**
 * The one error class of the product: a stable code, what happened (with the node, where one is
 * concerned) and structured data. Meaning, remedy, HTTP status and exit code come from the registry.
 */
export class MicrocephError extends Error {
  readonly code: ErrorCode;
  readonly data: ErrorData;
  readonly #hint: string | undefined;

  constructor(code: ErrorCode, message: string, options: ErrorDetails = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = "MicrocephError";
    this.code = code;
    this.data = options.data ?? {};
    this.#hint = options.hint;
  }

  get remedy(): string {
    return this.#hint ?? errorCodes[this.code].remedy;
  }

  /** The remedy of this particular error, or undefined if the code's remedy applies. */
  get hint(): string | undefined {
    return this.#hint;
  }

  get exitCode(): ExitCode {
    return errorCodes[this.code].exit;
  }

  get httpStatus(): number {
    return errorCodes[this.code].http;
  }
}

export function isMicrocephError(error: unknown, code?: ErrorCode): error is MicrocephError {
  return error instanceof MicrocephError && (code === undefined || error.code === code);
}

/** The message of anything thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Throws what a plan was refused for; nothing when it was not. */
export function refuse(
  refused:
    | { readonly code: string; readonly message: string; readonly hint?: string | undefined }
    | null
    | undefined,
): void {
  if (!refused) return;
  throw new MicrocephError(isErrorCode(refused.code) ? refused.code : "INTERNAL", refused.message, {
    hint: refused.hint,
  });
}

export function noCeph(): MicrocephError {
  return new MicrocephError("NOT_INITIALIZED", "Ceph is not bootstrapped yet");
}
