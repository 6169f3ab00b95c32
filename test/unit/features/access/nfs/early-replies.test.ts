import { expect, it, vi } from "vitest";
import { feature } from "#features/access/nfs/feature.ts";
import { feature as smbFeature } from "#features/access/smb/feature.ts";
import { partialMember } from "#test/support/partial-member.ts";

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
    journal: { entries: () => [] },
    deps: { cephNode: { commands, daemons: { of: () => ({ isHere }) } } },
  });
  const task = feature
    .reconcilers?.(member)
    .find(({ failureMessage }) => failureMessage.includes("mds_early_reply"));
  await task?.run(new AbortController().signal);
  expect(task).toBeDefined();
  expect(values).toEqual(after);
});

it.each([feature, smbFeature])(
  "switches early replies off again after the monitors were rebuilt",
  async (gateway) => {
    const configSet = vi.fn();
    let entries: { id: string; kind: string; state: string }[] = [];
    const member = partialMember({
      cephView: { answers: true },
      journal: { entries: () => entries },
      deps: {
        steadyNow: () => 0,
        cephNode: {
          commands: { configGet: vi.fn(), configSet },
          daemons: { of: () => ({ isHere: true, handover: {} }) },
        },
      },
    });
    const task = gateway
      .reconcilers?.(member)
      .find(({ failureMessage }) => failureMessage.includes("mds_early_reply"));
    const { signal } = new AbortController();
    await task?.run(signal);
    await task?.run(signal);
    expect(configSet).toHaveBeenCalledTimes(1);
    entries = [{ id: "1.7", kind: "ceph.mon-rebuild", state: "done" }];
    await task?.run(signal);
    expect(configSet).toHaveBeenCalledTimes(2);
  },
);
