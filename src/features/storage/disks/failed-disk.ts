import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { DiskReport } from "./contract.ts";

export type FailedDisk = DiskReport["report"][number] & { readonly report: "Failure" };

/** The line of a report for a disk that could not be added. */
export function failedDisk(path: string, error: unknown): FailedDisk {
  if (!isMicrocephError(error)) return { path, report: "Failure", error: messageOf(error) };
  const { code, message } = error;
  return { path, report: "Failure", error: `${message} [${code}]`, cause: { code, message } };
}
