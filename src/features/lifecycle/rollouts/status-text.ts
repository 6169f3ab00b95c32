import { compactTable } from "#cli/render/table.ts";
import { warningLines } from "#cli/render/words.ts";
import { shownLogLines } from "#health/log-quote.ts";
import type { RolloutPlan, RolloutReport, RolloutStatus, StepStatus } from "./contract.ts";
import { successText } from "./host-results.ts";
import { rolloutTitle, stepTitle } from "./step-title.ts";

const noDowngrade =
  "If the new microcephd does not work on a host, that host returns to its previous package, and the update stops. Ceph itself cannot be downgraded, so its daemons restart only after every member has the package.\n";

function absentText(absent: readonly string[]): string {
  if (absent.length === 0) return "";
  return `These members are offline, and install the package when they return: ${absent.join(", ")}. Ceph's daemons are restarted after that.\n`;
}

export function planText({
  steps,
  absent,
  downtime,
  delays = [],
  warnings = [],
  refusal,
}: RolloutPlan): string {
  if (refusal !== null) return "";
  if (steps.length === 0) return "No host needs a reboot.\n";
  const lines = steps.map(({ action, node }, index) => `${index + 1}. ${stepTitle(action, node)}\n`);
  const installs = steps.some(({ action }) => action === "install");
  const outage = downtime.length === 0 ? "" : `The storage would be unavailable. ${downtime.join(" ")}\n`;
  return `${lines.join("")}${absentText(absent)}${outage}${installs ? noDowngrade : ""}${warningLines([...warnings, ...delays])}`;
}

/** One line of progress, which changes whenever the step does something else. */
export function stepLine({ action, node, state, detail }: StepStatus, index: number, count: number): string {
  const title = stepTitle(action, node);
  return `[${index + 1}/${count}] ${state === "running" ? `${title}${detail && `: ${detail}`}` : detail}`;
}

export function summaryText(report: RolloutReport): string {
  const { state, error, longestPauseMs, isPausePartial, absent } = report;
  const what = rolloutTitle(report);
  const isEnding = report.steps.some((step) => step.state === "not-run");
  const progress = isEnding ? "ends after the current step" : "is in progress";
  const headline = {
    running: error === null ? `${what} ${progress}.` : `${what} has stopped, because ${error}.`,
    succeeded: successText(report, what),
    failed: `${what} has stopped: ${error}`,
    cancelled: `${what} was cancelled.`,
  }[state];
  const partial = isPausePartial ? " During some steps, the pause could not be measured." : "";
  const pause =
    longestPauseMs === null
      ? ""
      : `The longest pause of a service was ${(longestPauseMs / 1000).toFixed(1)} s.${partial} Clients can need longer to reconnect.\n`;
  const skipped = report.steps.find((step) => step.action === "restart-daemons" && step.state === "skipped");
  return `${[headline, ...shownLogLines(report)].join("\n")}\n${skipped ? `${skipped.detail}\n` : ""}${pause}${state === "succeeded" ? absentText(absent) : ""}`;
}

export function statusText({ rollout: report, preparation }: RolloutStatus): string {
  if (preparation !== undefined)
    return `${preparation.node} is preparing an update: ${preparation.step}. No host has been changed yet.\n`;
  if (report === null)
    return "The cluster has not updated or rebooted itself yet. To look for a release, run: microceph update check\n";
  const rows = report.steps.map(({ action, node, state, detail }) => [
    stepTitle(action, node),
    state.replace("-", " "),
    detail,
  ]);
  return `${summaryText(report)}Started: ${report.startedAt}\n${compactTable(["STEP", "STATE", "DETAIL"], rows)}`;
}
