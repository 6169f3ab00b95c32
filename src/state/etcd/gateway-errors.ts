import type { ErrorCode } from "#errors/codes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

/** Maps etcd's messages (api/v3rpc/rpctypes/error.go, 3.4 to 3.6) to our error codes. The first match wins. */
const meanings: readonly (readonly [RegExp, ErrorCode])[] = [
  [/lease not found|member not found/, "NOT_FOUND"],
  [/database space exceeded/, "DISK_FULL"],
  [/corrupt/, "STATE_CORRUPT"],
  // etcd temporarily refuses a membership change. The caller retries until its deadline.
  [/unhealthy cluster|can only promote a learner|too many learner|not enough started members/, "NOT_READY"],
  [/not supported for learner/, "NOT_READY"],
  [
    /timed out|time out|timeout|leader changed|no leader|not leader|server stopped|too many requests|not capable|transport is closing|deadline exceeded|connection (error|refused)/,
    "NO_QUORUM",
  ],
];

/** Converts an error reply of etcd into a MicrocephError. `data.etcd` holds the original message. */
export function gatewayError(message: string, call: string): MicrocephError {
  const code = meanings.find(([pattern]) => pattern.test(message))?.[1] ?? "INTERNAL";
  return new MicrocephError(code, `etcd ${call}: ${message.slice(0, 300)}`, {
    data: { etcd: message.slice(0, 300), call },
  });
}

/** The error for a connection to the local etcd that failed or broke. */
export function connectionError(error: unknown, call: string): MicrocephError {
  const cause = error as NodeJS.ErrnoException;
  const message = cause.code ?? cause.message;
  return new MicrocephError("NO_QUORUM", `the local etcd does not answer (${call}: ${message})`, {
    data: { call, errno: cause.code ?? null },
    cause: error,
  });
}
