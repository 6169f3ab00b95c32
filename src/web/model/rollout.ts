import type { RolloutPlan, RolloutReport, StepStatus } from "#features/lifecycle/rollouts/contract.ts";
import { successText } from "#features/lifecycle/rollouts/host-results.ts";
import { rolloutTitle } from "#features/lifecycle/rollouts/step-title.ts";
import { listed } from "#features/storage/capacity/words.ts";

type Tone = "ok" | "error" | "info" | "neutral";

export const actionTitles: Readonly<Record<StepStatus["action"], string>> = {
  install: "Install the new version",
  "restart-daemons": "Restart the storage services",
  "system-updates": "Update the operating system",
  reboot: "Reboot",
};

export const stepStates: Readonly<Record<StepStatus["state"], readonly [label: string, tone: Tone]>> = {
  waiting: ["Waiting", "neutral"],
  running: ["In progress", "info"],
  done: ["Done", "ok"],
  skipped: ["Skipped", "neutral"],
  failed: ["Failed", "error"],
  "rolled-back": ["Undone", "error"],
  "not-run": ["Not started", "neutral"],
};

export interface NodeSteps {
  /** Null for the steps that concern all nodes. */
  readonly node: string | null;
  readonly steps: readonly StepStatus[];
}

/** The nodes in the order of their first steps. */
export function stepsByNode(steps: readonly StepStatus[]): NodeSteps[] {
  const nodes = new Set(steps.map(({ node }) => node));
  return [...nodes].map((node) => ({ node, steps: steps.filter((step) => step.node === node) }));
}

/** A plan as at most three sentences, in the order in which the cluster acts. */
export function planPhases(steps: RolloutPlan["steps"], isRebootConditional: boolean): string[] {
  const nodesWith = (action: StepStatus["action"]): string[] =>
    steps.filter((step) => step.action === action).map(({ node }) => node ?? "");
  const inTurn = (nodes: readonly string[]): string =>
    `${listed(nodes)}${nodes.length > 1 ? ", one at a time" : ""}`;
  const [installing, updating, rebooting] = [
    nodesWith("install"),
    nodesWith("system-updates"),
    nodesWith("reboot"),
  ];
  const phases: string[] = [];
  if (installing.length > 0) phases.push(`Install the new version on ${inTurn(installing)}.`);
  if (nodesWith("restart-daemons").length > 0)
    phases.push("Restart the storage services that the new version changes, one at a time.");
  if (updating.length > 0) {
    const reboot = ` Reboot each node after its update${isRebootConditional ? ", if it then needs a reboot" : ""}.`;
    phases.push(`Update the operating system of ${inTurn(updating)}.${rebooting.length > 0 ? reboot : ""}`);
  } else if (rebooting.length > 0) phases.push(`Reboot ${inTurn(rebooting)}.`);
  return phases;
}

export function rolloutHeadline(report: RolloutReport): { text: string; tone: Tone } {
  const { state, error, steps } = report;
  const what = rolloutTitle(report);
  if (error !== null || state === "failed") return { text: `${what} has stopped.`, tone: "error" };
  if (state === "succeeded") return { text: successText(report, what), tone: "ok" };
  if (state === "cancelled") return { text: `${what} was cancelled.`, tone: "neutral" };
  const isEnding = steps.some((step) => step.state === "not-run");
  return {
    text: `${what} ${isEnding ? "was cancelled, and ends after the present step" : "is in progress"}.`,
    tone: "info",
  };
}

/** Null if no step has finished, because there was nothing to measure then. */
export function pauseSentence({ longestPauseMs, isPausePartial }: RolloutReport): string | null {
  if (longestPauseMs === null) return isPausePartial ? "The pauses for clients could not be measured." : null;
  const partial = isPausePartial ? " During some steps, the pause could not be measured." : "";
  return `The longest pause of a service was ${(longestPauseMs / 1000).toFixed(1)} seconds.${partial} Clients can need longer to reconnect.`;
}
