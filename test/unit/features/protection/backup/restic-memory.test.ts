import { expect, it } from "vitest";
import { resticMemory } from "../../../../../src/features/protection/backup/restic-memory.ts";
import { defaultPlan } from "../../../../../src/features/protection/backup/stored-targets.ts";
import { partialMember } from "../../../../support/partial-member.ts";

const self = `12D3KooW${"a".repeat(44)}`;
const target = { name: "nas", id: "0123456789ab", kind: "sftp", url: "", addedAt: "2026-03-01T00:00:00Z" };
const services = {
  "backup.target.nas": { ...target, plan: defaultPlan },
  "backup.runner.0123456789ab": { node: self },
};

it("keeps restic's memory while Ceph's health is unknown", () => {
  const member = partialMember({
    self,
    document: { view: () => ({ services }) },
    cephView: { health: { usage: { usedBytes: 60 * 2 ** 40 } } },
  });
  const expected = [{ type: "backup", fixedBytes: 4 * 2 ** 30 }];
  expect(resticMemory(member)).toEqual(expected);
  Object.assign(member.cephView, { health: null });
  expect(resticMemory(member)).toEqual(expected);
});
