import { describe, expect, it } from "vitest";
import { confirmRunner, takeOverTargets } from "#features/protection/backup/runner.ts";
import { defaultPlan } from "#features/protection/backup/targets/stored-targets.ts";
import { partialMember } from "#test/support/partial-member.ts";

const [self, other] = [`12D3KooW${"a".repeat(44)}`, `12D3KooW${"b".repeat(44)}`];
const target = { name: "nas", id: "0123456789ab" };

/** The leader of a cluster whose other member has failed. */
function leader(kind: string, runner: string, lostSince: number | null = null) {
  const clock = { ms: 0 };
  const services: Record<string, unknown> = {
    "backup.target.nas": { ...target, kind, url: "", addedAt: "2026-03-01T00:00:00Z", plan: defaultPlan },
    "backup.runner.0123456789ab": { node: runner },
  };
  const member = partialMember({
    self,
    voters: () => [self, other],
    presence: { stateOf: () => "failed" },
    quorum: { report: () => ({ holder: self, ok: lostSince === null }), lostSince },
    document: {
      view: () => ({ services }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
    deps: { now: () => clock.ms, steadyNow: () => clock.ms },
  });
  const unfitSince = new Map<string, number>();
  return {
    /** Whether this member may work on the target at that time. */
    runsAt(seconds: number): boolean {
      clock.ms = seconds * 1000;
      takeOverTargets(member, unfitSince);
      try {
        confirmRunner(member, target);
        return true;
      } catch {
        return false;
      }
    },
  };
}

describe("the runner of a backup target", () => {
  it("stops without a quorum before the leader takes over", () => {
    expect([0, 15, 16].map(leader("sftp", self, 0).runsAt)).toEqual([true, true, false]);
    expect([0, 29, 30].map(leader("sftp", other).runsAt)).toEqual([false, false, true]);
  });

  it("of a directory never changes, and needs no quorum", () => {
    expect([0, 3600].map(leader("directory", other).runsAt)).toEqual([false, false]);
    expect(leader("directory", self, 0).runsAt(3600)).toBe(true);
  });
});
