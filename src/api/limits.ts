import { MicrocephError } from "#errors/microceph-error.ts";

export const bodyLimitBytes = 1024 * 1024;
/** Anybody on the network can reach the web page's server, so it accepts less. */
export const pageBodyLimitBytes = 64 * 1024;

export interface ConnectionLimits {
  /** Requests that are answered at a time, for anybody. More than this are a fault of some script. */
  readonly shared: number;
  /** Further ones for `microceph` alone, so that an operator can still look and act. No event stream takes them. */
  readonly reserved: number;
  /** Connections that ask nothing; one more closes the oldest. */
  readonly idle: number;
}

export const connectionLimits: ConnectionLimits = { shared: 512, reserved: 64, idle: 512 };

export function bodyTooLarge(limit = bodyLimitBytes): MicrocephError {
  return new MicrocephError("BODY_TOO_LARGE", `the request is larger than ${limit} bytes`, {
    data: { limit },
  });
}
