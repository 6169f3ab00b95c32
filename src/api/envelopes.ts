import { errorCodes, isErrorCode } from "#errors/codes.ts";
import { describeInvalid, type InvalidField } from "#errors/invalid-fields.ts";
import {
  type ErrorData,
  isMicrocephError,
  MicrocephError,
  messageOf,
  type OwnAdvice,
} from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import type { Envelope, ErrorEnvelope } from "./contract/envelope.ts";
import { bodyLimitBytes, bodyTooLarge } from "./limits.ts";

export function syncReply(metadata: unknown): Envelope {
  return {
    type: "sync",
    status: "Success",
    status_code: 200,
    operation: "",
    error_code: 0,
    error: "",
    metadata,
  };
}

export function asyncReply(job: { readonly id: string }): Envelope {
  const operation = `/1.0/jobs/${job.id}`;
  return { ...syncReply(job), type: "async", status: "Operation created", status_code: 100, operation };
}

export function errorReply(error: MicrocephError): ErrorEnvelope {
  return {
    type: "error",
    status: "",
    status_code: 0,
    operation: "",
    error_code: error.httpStatus,
    error: error.message,
    metadata: { code: error.code, remedy: error.remedy, ...error.ownAdvice, data: plainJson(error.data) },
  };
}

/** Error data as JSON; what cannot be written as JSON is left out. */
function plainJson(data: ErrorData): { readonly [key: string]: Json } {
  try {
    return JSON.parse(JSON.stringify(data));
  } catch {
    return {};
  }
}

/**
 * Whatever a request threw, as a coded error: ours as it is, a request that the HTTP parser refused as USAGE,
 * anything else as INTERNAL.
 */
export function codedError(error: unknown, bodyLimit = bodyLimitBytes): MicrocephError {
  if (isMicrocephError(error)) return error;
  const { statusCode } = (error ?? {}) as { readonly statusCode?: unknown };
  if (statusCode === 413) return bodyTooLarge(bodyLimit);
  if (typeof statusCode === "number" && statusCode >= 400 && statusCode < 500) {
    return new MicrocephError("USAGE", shortened(messageOf(error)), { cause: error });
  }
  return new MicrocephError("INTERNAL", messageOf(error), { cause: error });
}

/** A validator's text can quote the request, which may be large. */
function shortened(text: string, length = 500): string {
  return text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text;
}

/** The message names each field as the API does, as in `body clients.0: …`. */
export function invalidRequest(fields: readonly InvalidField[]): MicrocephError {
  const invalid = fields.map(({ place, path, problem }) => ({
    place,
    path: path.slice(0, 8).map((key) => shortened(key, 64)),
    problem: shortened(problem),
  }));
  const message = describeInvalid(
    { invalid },
    ({ place, path }) => `${place}${path.length > 0 ? ` ${path.join(".")}` : ""}: `,
  );
  return new MicrocephError("USAGE", message ?? "the request is invalid", { data: { invalid } });
}

/** The error that an error envelope carries; a code from a newer daemon becomes INTERNAL, keeping its name. */
export function errorFromEnvelope(envelope: Envelope): MicrocephError {
  const detail = (envelope.metadata ?? {}) as OwnAdvice & {
    code?: unknown;
    remedy?: unknown;
    data?: unknown;
  };
  const data = typeof detail.data === "object" && detail.data !== null ? (detail.data as ErrorData) : {};
  if (isErrorCode(detail.code)) {
    const { code, remedy, advice } = detail;
    // 0.4.0 sends an error's hint only as its `remedy`.
    const isOwn = typeof remedy === "string" && remedy !== "" && remedy !== errorCodes[code].remedy;
    return new MicrocephError(code, envelope.error, { data, hint: isOwn ? remedy : undefined, advice });
  }
  return new MicrocephError("INTERNAL", envelope.error || `request failed with ${envelope.error_code}`, {
    data: { ...data, code: String(detail.code) },
  });
}
