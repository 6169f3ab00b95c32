import { expect, it } from "vitest";
import type { RolloutReport } from "#features/lifecycle/rollouts/contract.ts";
import { planSteps } from "#features/lifecycle/rollouts/steps.ts";
import { pauseSentence, planPhases, rolloutHeadline } from "#web/model/rollout.ts";

const participants = ["n1", "n2"].map((name) => ({
  peer: name,
  name,
  needsPackage: name === "n1",
  needsReboot: name === "n2",
  isNeeded: false,
  osds: [],
  isStoppedVoter: false,
  holdsVirtualIp: false,
  isLeader: false,
  isVoter: true,
  isRequester: false,
}));

it.each([
  ["never", false, []],
  ["always", false, ["Reboot n1 and n2, one at a time."]],
  ["if-needed", false, ["Reboot n2."]],
  ["never", true, ["Update the operating system of n1 and n2, one at a time."]],
  [
    "always",
    true,
    [expect.stringMatching(/n1 and n2, one at a time\. Reboot each node after its update\.$/)],
  ],
  ["if-needed", true, [expect.stringMatching(/after its update, if it then needs a reboot\.$/)]],
] as const)(
  "words the planner's steps for the reboot %s and system updates %s",
  (reboot, system_updates, last) => {
    const steps = planSteps({ participants, daemonRestart: null, reboot, system_updates });
    const plan = steps.map(({ action, name }) => ({ action, node: name }));
    expect(planPhases(plan, reboot === "if-needed")).toEqual(["Install the new version on n1.", ...last]);
  },
);

const report: RolloutReport = {
  id: "1",
  state: "running",
  cause: "owner",
  build: null,
  startedAt: "2026-03-01T02:00:00Z",
  endedAt: null,
  steps: [{ action: "reboot", node: "n1", state: "running", detail: "" }],
  absent: [],
  error: null,
  longestPauseMs: null,
  isPausePartial: false,
};

it("does not show a rollout as progressing while it waits for a host that is overdue", () => {
  expect(rolloutHeadline(report).tone).toBe("info");
  expect(rolloutHeadline({ ...report, error: "n1 did not return" })).toEqual({
    text: "The reboot of the cluster has stopped.",
    tone: "error",
  });
});

it("never presents a partial measurement as the longest pause", () => {
  expect(pauseSentence({ ...report, isPausePartial: true })).toBe(
    "The pauses for clients could not be measured.",
  );
  expect(pauseSentence({ ...report, longestPauseMs: 2140, isPausePartial: true })).toMatch(
    /was 2\.1 seconds\. During some steps, the pause could not be measured\. Clients/,
  );
});
