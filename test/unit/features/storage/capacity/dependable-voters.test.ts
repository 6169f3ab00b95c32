import { expect, it } from "vitest";
import { dependableVoters } from "../../../../../src/features/storage/capacity/dependable-voters.ts";

const voters = ["n1", "n2", "n3"].map((handle) => ({
  handle,
  alive: true,
  isStopped: false,
  hasFailedDisk: false,
}));
const check = (code: string, summary: string) => [{ code, severity: "HEALTH_ERR", summary }];

it.each([
  ["mon n2 is very low on available space", ["n1", "n3"]],
  ["mons n1,n3 are very low on available space", ["n2"]],
])("does not rely on a voter whose system disk is full: %s", (summary, hosts) => {
  expect(dependableVoters(voters, check("MON_DISK_CRIT", summary))).toEqual({ hosts, needed: 2 });
});

it("relies on a voter whose system disk is only filling up", () => {
  expect(
    dependableVoters(voters, check("MON_DISK_LOW", "mon n2 is low on available space")).hosts,
  ).toHaveLength(3);
});

it("does not rely on a voter that is stopped or offline", () => {
  const facts = voters.map((one) => ({ ...one, isStopped: one.handle === "n2", alive: one.handle !== "n3" }));
  expect(dependableVoters(facts, [])).toEqual({ hosts: ["n1"], needed: 2 });
});

it("does not rely on a voter whose system disk has failed", () => {
  const facts = voters.map((one) => ({ ...one, hasFailedDisk: one.handle === "n2" }));
  expect(dependableVoters(facts, [])).toEqual({ hosts: ["n1", "n3"], needed: 2 });
});
