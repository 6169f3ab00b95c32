import { isErrorCode } from "#errors/codes.ts";
import { describeInvalid, type InvalidField } from "#errors/invalid-fields.ts";
import { type ErrorData, isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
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
    metadata: { code: error.code, remedy: error.remedy, data: plainJson(error.data) },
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
 * Whatever a request threw, as a coded error: ours as it is, a request that validation or the HTTP parser
 * refused as USAGE, anything else as INTERNAL.
 */
export function codedError(error: unknown, bodyLimit = bodyLimitBytes): MicrocephError {
  if (isMicrocephError(error)) return error;
  const { validation, validationContext, statusCode } = (error ?? {}) as Partial<FastifyFault>;
  if (Array.isArray(validation)) {
    const invalid = validation
      .slice(0, 5)
      .map((issue) => invalidField(validationContext ?? "request", issue));
    return invalidRequest(invalid, error);
  }
  if (statusCode === 413) return bodyTooLarge(bodyLimit);
  if (typeof statusCode === "number" && statusCode >= 400 && statusCode < 500) {
    return new MicrocephError("USAGE", shortened(messageOf(error)), { cause: error });
  }
  return new MicrocephError("INTERNAL", messageOf(error), { cause: error });
}

/** The parts of a fault by fastify that matter here. */
interface FastifyFault {
  readonly validation: readonly { readonly instancePath?: string; readonly message?: string }[];
  readonly validationContext: string;
  readonly statusCode: number;
}

function invalidField(
  where: string,
  { instancePath = "", message }: FastifyFault["validation"][number],
): InvalidField {
  return {
    place: where === "querystring" ? "query" : where,
    path: instancePath.split("/").filter(Boolean),
    problem: message ?? "not valid",
  };
}

/** A validator's text can quote the request, which may be large. */
function shortened(text: string, length = 500): string {
  return text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text;
}

/** The message names each field as the API does, as in `body clients.0: …`. */
export function invalidRequest(fields: readonly InvalidField[], cause?: unknown): MicrocephError {
  const invalid = fields.map(({ place, path, problem }) => ({
    place,
    path: path.slice(0, 8).map((key) => shortened(key, 64)),
    problem: shortened(problem),
  }));
  const message = describeInvalid(
    { invalid },
    ({ place, path }) => `${place}${path.length > 0 ? ` ${path.join(".")}` : ""}: `,
  );
  return new MicrocephError("USAGE", message ?? "the request is invalid", { data: { invalid }, cause });
}

/** The error that an error envelope carries; a code from a newer daemon becomes INTERNAL, keeping its name. */
export function errorFromEnvelope(envelope: Envelope): MicrocephError {
  const detail = (envelope.metadata ?? {}) as { code?: unknown; remedy?: unknown; data?: unknown };
  const data = typeof detail.data === "object" && detail.data !== null ? (detail.data as ErrorData) : {};
  const hint = typeof detail.remedy === "string" && detail.remedy !== "" ? detail.remedy : undefined;
  if (isErrorCode(detail.code)) return new MicrocephError(detail.code, envelope.error, { data, hint });
  return new MicrocephError("INTERNAL", envelope.error || `request failed with ${envelope.error_code}`, {
    data: { ...data, code: String(detail.code) },
  });
}
