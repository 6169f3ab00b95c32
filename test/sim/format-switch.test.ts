// The real planner and executor of a format switch, while members are upgraded, downgraded and stopped, holds are set,
// and the leader changes. Facts and settings reach the leader late.
import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { allowedFormat, formatExecutor, formatPlanner } from "#node/member/formats/format-switch.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { formatInForce } from "#state/journal/format.ts";
import type { Entry } from "#state/journal/types.ts";
import { adoptedMember, n1, n2, n3 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { Random } from "#test/support/virtual-time.ts";

const signal = new AbortController().signal;
const seeds = process.env.SIM_SEED ? [Number(process.env.SIM_SEED)] : [...Array(300).keys()];

interface SimMember {
  readonly peer: PeerId;
  format: number;
  isOnline: boolean;
  settings: Record<string, string>;
  /** What the other members know of this one. */
  published: { format: number; isOnline: boolean };
}

/** Returns what went wrong. Without `asksMembers`, the leader relies on what the members have published. */
async function story(seed: number, asksMembers: boolean): Promise<string[]> {
  const random = new Random(seed);
  const { journal, entries: list } = adoptedMember({});
  const entries = list as Entry[];
  const members = [n1, n2, n3].map(
    (peer): SimMember => ({
      peer,
      format: 6,
      isOnline: true,
      settings: {},
      published: { format: 6, isOnline: true },
    }),
  );
  const byPeer = (peer: PeerId): SimMember =>
    members.find((one) => one.peer === peer) ?? expect.unreachable();
  const contextOf = (member: SimMember): MemberContext =>
    partialMember({
      self: member.peer,
      options: { settings: { stateDir: "/nonexistent" } },
      journal,
      document: {
        view: () => ({
          nodes: Object.fromEntries(members.map(({ peer, published }) => [peer, published])),
          labels: {},
          settings: member.settings,
        }),
      },
      presence: { stateOf: (peer) => (byPeer(peer).published.isOnline ? "alive" : "failed") },
      mesh: {
        request: async (peer) => {
          if (!asksMembers) return { format: 7 };
          const asked = byPeer(peer);
          if (!asked.isOnline) throw new MicrocephError("PEER_UNREACHABLE", "offline");
          if (asked.format < 7) return { format: asked.format };
          return allowedFormat(contextOf(asked));
        },
      },
      deps: { now: () => 0, store: { requiredFormat: () => 6 } },
    });
  const publish = (member: SimMember): void => {
    member.published = { format: member.format, isOnline: member.isOnline };
  };
  const lead = async (leader: SimMember): Promise<void> => {
    if (!leader.isOnline || leader.format < 7) return;
    const open = entries.find(({ state }) => state === "open");
    if (open !== undefined) {
      Object.assign(open, await formatExecutor(contextOf(leader))(open, signal));
      return;
    }
    const proposals = await formatPlanner(contextOf(leader), () => undefined)(signal, 1);
    entries.push(...proposals.map((proposal) => ({ ...proposal, state: "open" }) as unknown as Entry));
  };
  const steps: ((member: SimMember) => unknown)[] = [
    (member) => Object.assign(member, { format: random.chance(0.8) ? 7 : 6 }),
    (member) => Object.assign(member, { isOnline: random.chance(0.8) }),
    (member) => Object.assign(member, { settings: random.chance(0.2) ? { format: "6" } : {} }),
    publish,
    lead,
  ];

  for (let step = 0; step < 200 && formatInForce(entries) < 7; step += 1) {
    await random.pick(steps)(random.pick(members));
  }
  if (formatInForce(entries) === 7) {
    const unready = members.filter(({ format, settings }) => format < 7 || settings.format === "6");
    return unready.map((member) => `seed ${seed}: switched despite ${JSON.stringify(member)}`);
  }
  for (const member of members) publish(Object.assign(member, { format: 7, isOnline: true, settings: {} }));
  await lead(byPeer(n1));
  await lead(byPeer(n2));
  return formatInForce(entries) === 7 ? [] : [`seed ${seed}: did not switch although nothing delayed it`];
}

const violations = async (asksMembers: boolean): Promise<string[]> =>
  (await Promise.all(seeds.map((seed) => story(seed, asksMembers)))).flat();

it("switches only when every member supports and allows the format, and then does switch", async () => {
  expect(await violations(true)).toEqual([]);
});

it("switches too early if the leader does not ask the members", async () => {
  expect((await violations(false)).join()).toContain("switched despite");
});
