import { expect, it } from "vitest";
import { leftOutConditions } from "#features/lifecycle/members/conditions.ts";

it("names each member of which something is left out, and how much", () => {
  const members = [
    { name: "n1", leftOut: {} },
    { name: "n2", leftOut: { addresses: 12, disks: 1 } },
  ];
  expect(leftOutConditions(members)).toMatchObject([
    {
      code: "FACTS_LEFT_OUT",
      severity: "warning",
      text: "n2 has more disks, addresses or other items than it can report, so the other members do not list 12 of its addresses, 1 of its disks; these items still work. To see all disks, on n2 run: microceph disk list --host-only",
    },
  ]);
});
