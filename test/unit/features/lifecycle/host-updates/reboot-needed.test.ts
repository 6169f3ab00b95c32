import { expect, it } from "vitest";
import { rebootConditions } from "#features/lifecycle/host-updates/reboot-needed.ts";
import { adoptedMember, n1, n2, n3 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

const day = 24 * 3_600_000;
const since = (days: number) => ({
  pendingReboot: {
    reason: "Linux 2 is installed, but 1 is running",
    since: new Date(days * day).toISOString(),
  },
});

function conditions(nodes: object, days: number) {
  const member = partialMember({
    self: n1,
    journal: adoptedMember({}).journal,
    document: { view: () => ({ nodes, labels: {} }) },
    presence: { stateOf: () => "alive" },
  });
  return rebootConditions(member, days * day);
}

it("is one notice for all hosts, and a warning only after a weekly window could have rebooted them", () => {
  const nodes = { [n2]: since(0), [n3]: since(5) };
  expect(conditions({}, 9)).toEqual([]);
  expect(conditions(nodes, 7.5)).toMatchObject([
    { severity: "info", text: expect.stringMatching(/n2, n3.*microceph cluster reboot --if-needed/) },
  ]);
  expect(conditions(nodes, 9)).toMatchObject([{ severity: "warning" }]);
});
