import { allDoorGuards, type DoorGuards } from "./door/door-node.ts";
import { doorStory, strandedStory } from "./door/door-story.ts";
import { tokenStory } from "./door/token-story.ts";
import { sealStory } from "./journal/seal-story.ts";
import { allGuards, type Guards } from "./journal/sim-world.ts";
import { allTroubles, liars, restlessLease, story, type Temper } from "./journal/story.ts";
import { runScenario } from "./membership/scenario.ts";
import type { FormationGuards } from "./membership/weakened.ts";
import { soundLan, World } from "./membership/world.ts";
import {
  allPresenceGuards,
  backFromIsolation,
  brokenLink,
  type PresenceGuards,
  slowWitnesses,
} from "./presence/presence-story.ts";
import { allSurvivorGuards, type SurvivorGuards, survivorStory } from "./recovery/survivor-story.ts";
import { allSeatGuards, type SeatGuards, seatStory } from "./seats/seat-story.ts";

/** A safety guard of the design, and a simulation over the real cores that finds what happens without it. */
export interface Guard {
  readonly name: string;
  readonly prevents: string;
  /** What the violation looks like. */
  readonly found: RegExp;
  /** A seed that found it when this was written: tried first. */
  readonly seed: number;
  /** Run one seed with the guard on or off; the violations. */
  readonly run: (seed: number, on: boolean) => Promise<string[]>;
}

const journal =
  (guard: keyof Guards, temper: Temper): Guard["run"] =>
  async (seed, on) => {
    const { truth } = await story(seed, { ...allGuards, [guard]: on }, temper);
    return truth.violations.map(({ text }) => text);
  };

const door =
  (guard: keyof DoorGuards): Guard["run"] =>
  async (seed, on) => {
    const { violations } = await doorStory(seed, { ...allDoorGuards, [guard]: on });
    return violations.map(({ rule, text }) => `${rule}: ${text}`);
  };

/** Where the journal names everybody it keeps a removed one out, too: what is left is who has only certificates. */
const stranded =
  (looked: "stranger" | "returns", ...off: (keyof DoorGuards)[]): Guard["run"] =>
  async (seed, on) => {
    const switched = Object.fromEntries(off.map((guard) => [guard, on]));
    const { violations } = await strandedStory(seed, { ...allDoorGuards, ...switched });
    return violations.flatMap(({ rule, text }) => (rule === looked ? [`${rule}: ${text}`] : []));
  };

const token: Guard["run"] = async (seed, on) => {
  const admitted = tokenStory(seed, on);
  return admitted.size > 1 ? [`${admitted.size} nodes are admitted by one token`] : [];
};

const presence =
  (guard: keyof PresenceGuards, tell: typeof brokenLink): Guard["run"] =>
  (seed, on) =>
    tell(seed, { ...allPresenceGuards, [guard]: on });

const formation =
  (...off: (keyof FormationGuards)[]): Guard["run"] =>
  async (seed, on) => {
    const guards = on ? {} : Object.fromEntries(off.map((guard) => [guard, false]));
    const { violation } = await runScenario({ seed, weather: "hidden", guards });
    return violation === null ? [] : [violation];
  };

/** A founder that dies at its commit and is back after 40 s. */
const lateFounder: Guard["run"] = async (seed, on) => {
  const world = new World({ ...soundLan, seed, nodes: 4, guards: { confirmPhase: on } });
  const [founder] = world.byPeer();
  if (founder === undefined) throw new RangeError("no nodes");
  for (const node of world.nodes) world.start(node);
  await world.time.runUntil(20_000, () => founder.durable.state === "founded");
  world.kill(founder);
  world.time.after(40_000, null, () => world.start(founder));
  await world.time.runUntil(80_000, () => world.invariants.violation !== null);
  const { violation } = world.invariants;
  return violation === null ? [] : [violation];
};

const seats =
  (guard: keyof SeatGuards): Guard["run"] =>
  async (seed, on) =>
    seatStory(seed, { ...allSeatGuards, [guard]: on });

const survivor =
  (guard: keyof SurvivorGuards): Guard["run"] =>
  async (seed, on) =>
    survivorStory(seed, { ...allSurvivorGuards, [guard]: on });

export const guards: readonly Guard[] = [
  {
    name: "confirm before an irreversible step",
    prevents: "a step is taken under a decision that was overtaken before the agent began it",
    found: /overtaken|combined/,
    seed: 5,
    run: journal("confirm", allTroubles),
  },
  {
    name: "re-stamping by a new holder",
    prevents: "orders of the old holder are carried out beside those of the new one",
    found: /combined/,
    seed: 6,
    run: journal("restamp", allTroubles),
  },
  {
    name: "exact lease key in each decision",
    prevents: "a former holder writes decisions after its successor",
    found: /numbers|combined/,
    seed: 15,
    run: journal("exactLease", restlessLease),
  },
  {
    name: "cancel acknowledged before abandonment",
    prevents: "an act is carried out that the journal says was abandoned",
    found: /ended/,
    seed: 2,
    run: journal("cancelAcknowledgement", allTroubles),
  },
  {
    name: "orders matched with the journal",
    prevents: "one message of a member stops another from obeying decisions for good",
    found: /forged/,
    seed: 1,
    run: journal("decidedOnly", liars),
  },
  {
    name: "seals of the journal by the key in use",
    prevents: "who had a vote, was removed and is a member again, has others take its word for decisions",
    found: /nobody decided/,
    seed: 1,
    run: sealStory,
  },
  {
    name: "a seat is given before it is taken",
    prevents: "a monitor that is not wanted on a host goes before another has its place",
    found: /fewer than \d are left/,
    seed: 1,
    run: seats("givenFirst"),
  },
  {
    name: "yielding of a wish where too few others are there",
    prevents: "a cluster stays with fewer monitors than it needs, as none is wanted where one could be",
    found: /seats are needed/,
    seed: 8,
    run: seats("yields"),
  },
  {
    name: "a monitor's address is compared with its host's addresses",
    prevents: "a monitor stays in quorum at an address that nobody can reach",
    found: /at a vanished address/,
    seed: 1,
    run: seats("seesMoves"),
  },
  {
    name: "only who led goes on without the other of two voters",
    prevents: "a decision is lost that the one which is left does not know of",
    found: /without decision/,
    seed: 14,
    run: survivor("led"),
  },
  {
    name: "most members agree that the other of two voters is lost",
    prevents:
      "a voter that is cut off goes on alone beside the one that people recover where most members are",
    found: /both voters/,
    seed: 90,
    run: survivor("agreed"),
  },
  {
    name: "one claim at a time",
    prevents: "a node is counted by two founders, and a cluster loses those that it rests on",
    found: /founds a second|is held by|holds no claim/,
    seed: 34,
    run: formation("oneClaim"),
  },
  {
    // Another key keeps out most of those that a tombstone does: with the same one, the tombstone is alone.
    name: "tombstone (and no other key)",
    prevents: "a removed member is let in again on its old certificate",
    found: /returns/,
    seed: 1,
    run: stranded("returns", "tombstone", "key"),
  },
  {
    name: "another key after a voter's removal",
    prevents:
      "a removed voter gets at a member that no decision reaches, with a certificate that it signs itself",
    found: /stranger/,
    seed: 1,
    run: stranded("stranger", "key"),
  },
  {
    name: "the journal names the members",
    prevents: "a removed voter lets somebody in with a certificate that it signs itself",
    found: /stranger/,
    seed: 1,
    run: door("journal"),
  },
  {
    name: "a join token is bound to its first reservation",
    prevents: "one token admits several nodes that show it to members which do not hear of each other",
    found: /by one token/,
    seed: 1,
    run: token,
  },
  {
    name: "gater",
    prevents: "a stranger reaches a handler of the mesh before its connection is looked at",
    found: /stranger/,
    seed: 1,
    run: door("gater"),
  },
  {
    // Giving way to another founding covers most of what the majority prevents: without it, the majority is alone.
    name: "majority of the fresh nodes (and no giving way)",
    prevents: "two clusters are founded on one LAN",
    found: /founds a second|is held by/,
    seed: 27,
    run: formation("majority", "otherFounding"),
  },
  {
    name: "giving way to another founding",
    prevents: "two clusters are founded on one LAN",
    found: /founds a second|is held by/,
    seed: 72,
    run: formation("otherFounding"),
  },
  {
    name: "confirm round of a founding",
    prevents: "a founder that was away commits on promises that have lapsed",
    found: /is held by 2 of its 4 founders/,
    seed: 7,
    run: lateFounder,
  },
  {
    name: "two witnesses before failed",
    prevents: "a member fails, and its lease is revoked, as one link is broken",
    found: /believes that n\d failed/,
    seed: 1,
    run: presence("witnesses", brokenLink),
  },
  {
    name: "self-doubt of a member that was late itself",
    prevents: "a member fails on the word of witnesses that were stopped a moment ago",
    found: /believes that n2 failed/,
    seed: 1,
    run: presence("selfDoubt", slowWitnesses),
  },
  {
    name: "refutation",
    prevents: "of many members one that was cut off for a while is taken for gone for ever",
    found: /still sees n\d+ failed/,
    seed: 1,
    run: presence("refutation", backFromIsolation),
  },
];
