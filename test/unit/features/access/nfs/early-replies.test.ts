import { expect, it } from "vitest";
import { feature } from "../../../../../src/features/access/nfs/feature.ts";
import { partialMember } from "../../../../support/partial-member.ts";

it.each([
  ["switches early replies off for a gateway of an earlier release", true, {}, { mds: "false" }],
  ["keeps the operator's value", true, { global: "true" }, { global: "true" }],
  ["changes nothing on a host without a gateway", false, {}, {}],
])("%s", async (_, isHere, before, after) => {
  const values: Record<string, string> = { ...before };
  const commands = {
    configGet: async (section: string) => values[section],
    configSet: async (section: string, _option: string, value: string) => {
      values[section] = value;
    },
  };
  const member = partialMember({
    cephView: { answers: true },
    deps: { cephNode: { commands, daemons: { of: () => ({ isHere }) } } },
  });
  const task = feature
    .reconcilers?.(member)
    .find(({ failureMessage }) => failureMessage.includes("mds_early_reply"));
  await task?.run(new AbortController().signal);
  expect(task).toBeDefined();
  expect(values).toEqual(after);
});
