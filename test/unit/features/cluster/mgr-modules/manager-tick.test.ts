import { beforeEach, describe, expect, it, vi } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import * as restTimers from "#ceph/daemons/rest-timers.ts";
import { lengthenTickAtRest, restoreTickOfLostMember } from "#features/cluster/mgr-modules/manager-tick.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";

const { signal } = new AbortController();
let world: { members: string[]; lost: string[]; tick: number; answers: boolean; queries: number };
let grace: string | undefined;

beforeEach(() => {
  world = { members: ["n1", "n2", "n3", "n4"], lost: [], tick: 10, answers: true, queries: 0 };
});

async function run(command: readonly string[]): Promise<Record<string, string>> {
  world.queries += 1;
  if (!world.answers) throw new Error("no quorum");
  if (command[0] === "config-key") return { "microceph/long-tick/n1": "1" };
  if (command.join(" ") === "tell mgr.n1 config unset mgr_tick_period") world.tick = 2;
  return { mgr_tick_period: String(world.tick) };
}

/** Only n1 has a monitor and a manager, so no other member sees that Ceph rests. */
function member(handle: string): MemberContext {
  return partialMember({
    self: handle,
    handle,
    journal: {
      entries: () => [],
      members: () => new Map(world.members.map((name) => [name, { name, handle: name }])),
    },
    document: { view: () => ({ labels: {}, nodes: {} }) },
    presence: { stateOf: (peer) => (world.lost.includes(peer) ? "failed" : "alive") },
    cephView: { restingManager: handle === "n1" ? "n1" : null, health: { checks: [] } },
    deps: {
      steadyNow: () => 0,
      cephNode: {
        commands: {
          run,
          configDump: async () => (grace ? [{ name: "mon_mgr_beacon_grace", value: grace }] : []),
          mgrStat: async () => ({ available: true, activeName: "n1" }),
        },
        deps: { paths: cephPaths("/nonexistent") },
      },
    },
  });
}

it.each([
  ["while all members are online", {}, true],
  ["not after another member's loss, even if Ceph does not answer", { lost: ["n2"], answers: false }, false],
  ["not if no other member could restore it", { members: ["n1"] }, false],
])("the manager's host lengthens the tick %s", async (_, change, isDesired) => {
  using useRestTimers = vi.spyOn(restTimers, "useRestTimers");
  Object.assign(world, change);
  await lengthenTickAtRest(member("n1")).run(signal);
  expect(useRestTimers.mock.lastCall?.[2]).toBe(isDesired);
});

it.each([
  [undefined, true],
  ["30", true],
  ["8", false],
])("with a beacon grace period of %s seconds, the tick is lengthened: %s", async (seconds, isLengthened) => {
  grace = seconds;
  using useRestTimers = vi.spyOn(restTimers, "useRestTimers");
  await lengthenTickAtRest(member("n1")).run(signal);
  const [{ status }] = await Promise.allSettled([useRestTimers.mock.lastCall?.[1].beforeSet?.()]);
  expect(status).toBe(isLengthened ? "fulfilled" : "rejected");
});

describe("after the loss of the manager's microcephd", () => {
  beforeEach(() => {
    world.lost = ["n1"];
  });

  it("a member without a monitor restores the tick, and repeats only a failed attempt", async () => {
    const reconciler = restoreTickOfLostMember(member("n2"));
    world.answers = false;
    await expect(reconciler.run(signal)).rejects.toThrow("no quorum");
    world.answers = true;
    await reconciler.run(signal);
    expect(world.tick).toBe(2);
    world.queries = 0;
    await reconciler.run(signal);
    expect(world.queries).toBe(0);
  });

  it("the owner's value stays", async () => {
    world.tick = 3;
    await restoreTickOfLostMember(member("n2")).run(signal);
    expect(world.tick).toBe(3);
  });

  it("only two members query Ceph", async () => {
    await restoreTickOfLostMember(member("n4")).run(signal);
    expect(world.queries).toBe(0);
  });
});
