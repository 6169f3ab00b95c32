import type { ShareRow } from "#features/access/shares/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";

export interface ShareState {
  readonly tone: "ok" | "info" | "warning" | "error";
  readonly label: string;
  readonly problems: readonly string[];
}

export function shareState(
  { endpoints }: Pick<ShareRow, "endpoints">,
  incidents: readonly Pick<Incident, "data">[],
): ShareState {
  const problemsOf = (kind?: "applying" | "unknown"): string[] =>
    endpoints.flatMap(({ problem, unconfirmed }) => (unconfirmed === kind ? (problem ?? []) : []));
  const problems = problemsOf();
  if (problems.length === endpoints.length) return { tone: "error", label: "Unavailable", problems };
  if (problems.length > 0) return { tone: "error", label: "Partly available", problems };
  // A gateway can be running while the data behind it is unavailable.
  const isDataInDoubt = incidents.some(({ data }) => data?.state === "blocked" || data?.state === "unknown");
  const doubts = problemsOf("unknown");
  if (isDataInDoubt || doubts.length > 0)
    return { tone: "warning", label: "May be unavailable", problems: [...new Set(doubts)] };
  const restrictions = endpoints.flatMap(({ restriction }) => restriction ?? []);
  if (restrictions.length > 0) return { tone: "warning", label: "Read only", problems: restrictions };
  return problemsOf("applying").length > 0
    ? { tone: "info", label: "Applying changes", problems }
    : { tone: "ok", label: "Available", problems };
}
