import { beforeEach, expect, it } from "vitest";
import { parseMonStatus } from "#ceph/command/schemas.ts";
import { electionsConflict, electWithout } from "#ceph/daemons/mon/elect-without.ts";
import { PaxosInterval } from "#ceph/daemons/mon/paxos-interval.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";

const mons = ["n1", "n2", "n3"].map((name, rank) => ({
  ...{ rank, name },
  public_addrs: { addrvec: [{ type: "v2", addr: `192.0.2.${rank + 1}:3300`, nonce: 0 }] },
}));
let quorum: number[];
let asked: string[];
let tried: string[];
let listening: boolean[];
/** Whether n1 answers; `listening` is for n3. */
let firstLives: boolean;
let strategy: number;
/** Whether a witness reaches the silent host. */
let isReached: boolean;

const timers = (verb: string): string[] =>
  ["mon_election_timeout", "paxos_propose_interval"].map((name) => `config ${verb} ${name}`);

function statusOf(self: string): Json {
  const state = quorum.length === 0 ? "electing" : "leader";
  const fsid = "00000000-0000-4000-8000-000000000000";
  const monmap = { epoch: 3, fsid, created: "", mons, election_strategy: strategy };
  return { name: self, rank: Number(self[1]) - 1, state, election_epoch: 4, quorum, monmap };
}

const elect = (self = "n1", elected = [0, 1], silent = "n3") =>
  electWithout(silent, {
    isReached: async () => isReached,
    paxosInterval: new PaxosInterval(async ({ prefix, var: name }) => asked.push(`${prefix} ${name}`)),
    ask: async ({ prefix, var: name = "" }) => {
      if (prefix !== "mon_status") asked.push(`${prefix} ${name}`.trim());
      if (prefix === "quorum enter") {
        quorum = elected;
        throw new MicrocephError("CEPH_REFUSED", "answered with no JSON");
      }
      return statusOf(self);
    },
    listens: async ({ host, port }) => {
      if (host === "192.0.2.1") return firstLives;
      tried.push(`${host}:${port}`);
      return listening.shift() ?? false;
    },
    takeOverMs: 0,
    signal: new AbortController().signal,
  });

beforeEach(() => {
  quorum = [0, 1, 2];
  asked = [];
  tried = [];
  listening = [];
  firstLives = true;
  strategy = 1;
  isReached = false;
});

it("has the monitor elect at once, and gives it its usual time back", async () => {
  expect(await elect()).toBe(true);
  expect(asked).toEqual([...timers("set").reverse(), "quorum enter", ...timers("unset")]);
  expect(tried).toEqual(["192.0.2.3:3300", "192.0.2.3:3300"]);
});

it("does nothing about a monitor that takes connections, also when the first packet is lost", async () => {
  listening = [false, true];
  expect(await elect()).toBe(false);
  expect(asked).toEqual([]);
});

it("does nothing about one that the others have gone on without", async () => {
  quorum = [0, 1];
  expect(await elect()).toBe(false);
  expect([asked, tried]).toEqual([[], []]);
});

it("shortens the timer of a higher rank, too, where monitors elect by connectivity", async () => {
  strategy = 3;
  expect(await elect("n2")).toBe(true);
  expect(asked).toEqual([...timers("set").reverse(), "quorum enter", ...timers("unset")]);
});

it("leaves the election to the lower rank where only the link is broken", async () => {
  [isReached, firstLives] = [true, false];
  expect([await elect("n2", [0, 2], "n1"), asked]).toEqual([false, []]);
  expect(await elect("n1")).toBe(true);
  expect(asked).toEqual([...timers("set").reverse(), "quorum enter", ...timers("unset")]);
});

it("leaves a peon its timer, which must not fire before the leader's", async () => {
  expect(await elect("n2")).toBe(true);
  expect(asked).toEqual(["quorum enter"]);
});

it("shortens the timer of the lowest rank that is left when those before it are silent, too", async () => {
  firstLives = false;
  await elect("n2");
  expect(asked).toEqual([...timers("set").reverse(), "quorum enter", ...timers("unset")]);
});

it.each([
  ["n1", [...timers("set").reverse(), "quorum enter", ...timers("unset")]],
  ["n2", []],
])("lets only the next leader hurry an election that another has called: %s", async (self, expected) => {
  quorum = [];
  await elect(self);
  expect(asked).toEqual(expected);
});

it("reports no success without a quorum", async () => {
  expect(await elect("n1", [])).toBe(false);
});

it.each([
  ["the leader and a peon", "n1", 2, 1, true, true],
  ["a peon and the leader", "n3", 0, 1, true, true],
  ["two peons whose leader answers", "n2", 2, 1, true, false],
  ["two peons whose leader is gone", "n2", 2, 1, false, true],
  ["the leader and a peon that elect by connectivity", "n1", 2, 3, true, false],
])("knows whether monitors that miss each other are torn: %s", async (_case, self, rank, by, lives, torn) => {
  strategy = by;
  expect(await electionsConflict(parseMonStatus(statusOf(self)), { rank }, async () => lives)).toBe(torn);
});
