import { expect, it } from "vitest";
import { ResticMemory } from "#features/protection/backup/restic/restic-memory.ts";
import { defaultPlan } from "#features/protection/backup/targets/stored-targets.ts";
import { partialMember } from "#test/support/partial-member.ts";

const self = `12D3KooW${"a".repeat(44)}`;
const since = "2026-03-01T00:00:00Z";
const target = { name: "nas", id: "0123456789ab", kind: "sftp", url: "", addedAt: since };
const idle = {
  "backup.target.nas": { ...target, plan: defaultPlan },
  "backup.runner.0123456789ab": { node: self },
};
const running = { operation: "backup", node: self, job: "1", since };
const backingUp = { ...idle, "backup.state.0123456789ab": { running } };
const restoring = { [`backup.restoring.${self.toLowerCase()}`]: { url: "", since } };

function mibFor(
  services: object,
  memory = new ResticMemory(),
  isHealthKnown = true,
  objects = 5e6,
): number[] {
  const member = partialMember({
    self,
    document: { view: () => ({ services }) },
    cephView: { objects, health: isHealthKnown ? { usage: { usedBytes: 60 * 2 ** 40 } } : null },
  });
  return memory.use(member).map(({ fixedBytes = 0 }) => fixedBytes / 2 ** 20);
}

it("sets memory aside for restic's index only during a backup or a restore", () => {
  expect([mibFor(idle), mibFor(backingUp), mibFor(restoring)]).toEqual([[256], [4096], [4096]]);
});

it("sets more memory aside for millions of small objects", () => {
  expect(mibFor(backingUp, undefined, true, 7.2e6)).toEqual([4096 + 2 * 224]);
});

it("keeps restic's memory while Ceph's health is unknown", () => {
  const memory = new ResticMemory();
  mibFor(idle, memory);
  expect(mibFor(backingUp, memory, false)).toEqual([4096]);
});
