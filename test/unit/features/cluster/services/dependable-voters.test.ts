import { expect, it } from "vitest";
import {
  dependableVoters,
  type VoterFacts,
  withDiskFaults,
} from "#features/cluster/services/system-disk/dependable-voters.ts";

const members = ["n1", "n2", "n3", "n4"].map((handle): VoterFacts & { id: string } => ({
  id: `id-${handle}`,
  handle,
  voter: handle !== "n4",
  presence: "alive",
}));
const after = (code: string, summary: string) =>
  dependableVoters(withDiskFaults(members, () => false, [{ code, severity: "HEALTH_ERR", summary }]));

it.each([
  ["mon n2 is very low on available space", ["n1", "n3"]],
  ["mons n1,n3 are very low on available space", ["n2"]],
])("does not rely on a voter whose system disk is full: %s", (summary, hosts) => {
  expect(after("MON_DISK_CRIT", summary)).toEqual({ hosts, needed: 2 });
});

it("relies on a voter whose system disk is only filling up", () => {
  expect(after("MON_DISK_LOW", "mon n2 is low on available space").hosts).toHaveLength(3);
});

it("does not rely on a voter that is stopped or offline", () => {
  const facts = members.map(
    (one): VoterFacts => ({
      ...one,
      notVoting: one.handle === "n2",
      presence: one.handle === "n3" ? "failed" : "alive",
    }),
  );
  expect(dependableVoters(facts)).toEqual({ hosts: ["n1"], needed: 2 });
});

it("does not rely on a voter whose system disk has failed", () => {
  const facts = withDiskFaults(members, (id) => id === "id-n2", []);
  expect(dependableVoters(facts)).toEqual({ hosts: ["n1", "n3"], needed: 2 });
});
