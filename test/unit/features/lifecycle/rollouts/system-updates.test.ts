// test/package/operating-system.test.ts runs these turns with real apt.
import { expect, it } from "vitest";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import type { StepStatus } from "#features/lifecycle/rollouts/contract.ts";
import { partialRebootResult } from "#features/lifecycle/rollouts/host-results.ts";
import { runSystemTurn } from "#test/support/system-turn.ts";

it.each<[string, Pick<HostState, "systemUpdates">, string[], boolean]>([
  ["has nothing to install", { systemUpdates: { installable: 0, gaps: [] } }, ["t-download"], true],
  ["does not know its updates", { systemUpdates: null }, ["t-download", "t"], false],
])("takes the turn of a host that %s", async (_, updates, expected, isCurrent) => {
  const tasks: string[] = [];
  const { reason, hasMoved } = await runSystemTurn("t", {
    hostState: async () => ({
      ...({ installation: "deb", canReboot: true, build: "1", bootId: "b", rebootReason: null } as const),
      ...updates,
      task: { id: tasks.at(-1) ?? "old", action: "system-updates", state: "succeeded", step: "", error: "" },
    }),
    startDownload: async () => {
      tasks.push("t-download");
      return [];
    },
    sendTask: async () => {
      tasks.push("t");
      return null;
    },
    pause: async () => undefined,
  });
  expect(tasks).toEqual(expected);
  expect(hasMoved).toBe(!isCurrent);
  expect(reason?.includes("up to date")).toBe(isCurrent);
});

it("installs the updates only while it holds the host's permit", async () => {
  const events: string[] = [];
  const obstacles = ["the replacement of osd.2 is in progress"];
  await runSystemTurn("t", {
    hostState: async () => ({
      ...({ installation: "deb", canReboot: true, build: "1", bootId: "b", rebootReason: null } as const),
      systemUpdates: null,
      task: {
        id: events.includes("install") ? "t" : "t-download",
        action: "system-updates",
        state: "succeeded",
        step: "",
        error: "",
      },
    }),
    startDownload: async () => [],
    requestPermit: async () => {
      events.push(obstacles.length > 0 ? "refused" : "granted");
      return obstacles.splice(0);
    },
    releasePermit: async () => void events.push("released"),
    sendTask: async () => {
      events.push("install");
      return null;
    },
    pause: async () => undefined,
  });
  expect(events).toEqual(["refused", "released", "granted", "granted", "install", "released"]);
});

it.each<[StepStatus["state"], StepStatus["state"], string | null]>([
  ["skipped", "skipped", "Nothing was installed or rebooted, and no service was moved."],
  ["done", "skipped", "Updates were installed on n1. Nothing was rebooted."],
  ["done", "done", null],
])("sums up updates that were %s and a reboot that was %s", (updates, reboot, expected) => {
  const steps: StepStatus[] = [
    { action: "system-updates", node: "n1", state: updates, detail: "" },
    { action: "reboot", node: "n1", state: reboot, detail: "" },
  ];
  expect(partialRebootResult({ build: null, steps })).toBe(expected);
});
