// What a rollout has done to the hosts' operating systems, in the words of the terminal and of the page.

import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import { shortBuild } from "#version/build-text.ts";
import type { RolloutReport, StepStatus } from "./contract.ts";

/** The result of a step `system-updates`. It says "up to date" only if apt has confirmed that. */
export function systemResult(
  name: string,
  updates: HostState["systemUpdates"],
  hasInstalled: boolean,
): string {
  const action = hasInstalled ? `${name} has installed apt's updates` : `${name} has nothing to install`;
  if (!updates) return action;
  const gaps = [...updates.gaps, ...(updates.installable ? ["further updates are waiting"] : [])];
  return gaps.length === 0
    ? `${action}, and its operating system is up to date`
    : `${action}, but its operating system may lack updates: ${gaps.join(", and ")}`;
}

/** The headline of a successful rollout, whose title is `what`. */
export function successText(report: RolloutReport, what: string): string {
  if (report.isUndo) return `The update was undone. The version is ${shortBuild(report.build ?? "")} again.`;
  return partialRebootResult(report) ?? `${what} has finished.`;
}

/** The headline of a successful rollout without a package, unless it has rebooted all hosts; otherwise null. */
export function partialRebootResult({ build, steps }: Pick<RolloutReport, "build" | "steps">): string | null {
  const reboots = steps.filter(({ action }) => action === "reboot");
  if (build !== null || (reboots.length > 0 && reboots.every(({ state }) => state === "done"))) return null;
  const hosts = (wanted: StepStatus["action"]): string =>
    steps
      .flatMap(({ action, state, node }) => (action === wanted && state === "done" ? [node] : []))
      .join(", ");
  const [updated, rebooted] = [hosts("system-updates"), hosts("reboot")];
  if (updated === "" && rebooted === "")
    return "Nothing was installed or rebooted, and no service was moved.";
  const installation = updated === "" ? "Nothing was installed." : `Updates were installed on ${updated}.`;
  return `${installation} ${rebooted === "" ? "Nothing was rebooted." : `Only ${rebooted} rebooted.`}`;
}
