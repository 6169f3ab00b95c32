import { isErrorCode } from "#errors/codes.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";

export interface MemberFailure {
  readonly name: string;
  readonly error: unknown;
}

/** One error for the failures of several members. A failed verification decides the code, because it matters most. */
export function combinedError(what: string, failures: readonly MemberFailure[]): MicrocephError {
  const codes = failures.flatMap(({ error }) => {
    const code = isMicrocephError(error) ? String(error.data.jobCode ?? error.code) : "";
    return isErrorCode(code) ? [code] : [];
  });
  const reasons = [...Map.groupBy(failures, ({ error }) => messageOf(error))].map(
    ([reason, same]) => `on ${same.map(({ name }) => name).join(", ")}, ${reason}`,
  );
  const code = codes.includes("UPDATE_UNVERIFIED") ? "UPDATE_UNVERIFIED" : (codes[0] ?? "UPDATE_UNREACHABLE");
  return new MicrocephError(code, `${what}: ${reasons.join("; ")}`.slice(0, 2000));
}
