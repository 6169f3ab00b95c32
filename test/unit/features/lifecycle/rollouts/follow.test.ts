import { expect, it } from "vitest";
import { printableData } from "#cli/render/sanitize.ts";
import { followRollout } from "#features/lifecycle/rollouts/follow.ts";

it("prints each step of a rollout on a line of its own", async () => {
  const steps = ["n1", "n2"].map((node) => ({
    action: "reboot",
    node,
    state: "done",
    detail: `${node} has rebooted`,
  }));
  let output = "";
  const session = {
    format: "table",
    io: { now: () => 0, signal: new AbortController().signal },
    client: { rolloutStatus: async () => ({ rollout: { id: "r", state: "succeeded", steps } }) },
    tell: (data: string, render: (clean: string) => string) => {
      output += render(printableData(data));
    },
  };
  await followRollout(session as never, "r");
  expect(output).toBe("[1/2] n1 has rebooted\n[2/2] n2 has rebooted\n");
});
