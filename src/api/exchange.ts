import { MicrocephError } from "#errors/microceph-error.ts";
import { openResponse, readBody } from "#process/http-request.ts";

const responseLimitBytes = 64 * 1024 * 1024;

export interface ApiRequest {
  readonly socketPath: string;
  readonly method: string;
  /** The path and query, percent-encoded. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly payload: string;
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface ApiResponse {
  readonly status: number;
  readonly content: string;
}

/**
 * Sends a request once, and reads the whole response.
 * Throws DEADLINE_EXCEEDED, CANCELLED or the socket's error, which is ECONNRESET if the response is cut off.
 */
export async function exchange({
  payload,
  deadlineMs,
  signal,
  ...options
}: ApiRequest): Promise<ApiResponse> {
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), deadlineMs);
  try {
    signal?.throwIfAborted();
    // Node sends the body of a DELETE request without a length unless it is given one.
    const headers = { ...options.headers, "content-length": Buffer.byteLength(payload) };
    const either = signal === undefined ? deadline.signal : AbortSignal.any([signal, deadline.signal]);
    const response = await openResponse({ ...options, headers, signal: either }, payload);
    return { status: response.statusCode ?? 0, content: await readBody(response, responseLimitBytes) };
  } catch (error) {
    if (signal?.aborted) throw new MicrocephError("CANCELLED", "the call was cancelled");
    if (deadline.signal.aborted)
      throw new MicrocephError("DEADLINE_EXCEEDED", `the daemon did not answer within ${deadlineMs} ms`);
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
