import { expect, it } from "vitest";
import { type OsdFacts, osdState } from "#node/osd-state.ts";

const facts: OsdFacts = {
  ...{ reported: { state: "running" }, host: "n3", alive: true, leaving: false },
  seen: { up: true, in: true },
};
const stopped = { state: "stopped", reason: "stopped by an operator" };
const waiting = { state: "waiting", reason: "ended with status 1" };

it.each<[string, Partial<OsdFacts>, object]>([
  ["serves", {}, { state: "running" }],
  [
    "has something to say",
    { reported: { state: "running", reason: "slow" } },
    { state: "running", reason: "slow" },
  ],
  ["goes on without our daemon", { alive: false }, { state: "running" }],
  [
    "went with its host",
    { alive: false, seen: { up: false, in: true } },
    { state: "down", reason: "n3 does not answer" },
  ],
  [
    "went with its host for long",
    { alive: false, seen: { up: false, in: false } },
    { state: "down", reason: "n3 does not answer; Ceph has marked it out and places no data on it" },
  ],
  ["runs and holds nothing", { seen: { up: true, in: false } }, { state: "out" }],
  ["runs where nobody reaches it", { seen: { up: false, in: true } }, { state: "down" }],
  ["was stopped", { reported: stopped, seen: { up: false, in: true } }, stopped],
  ["was stopped just now", { reported: stopped }, stopped],
  ["ends again and again", { reported: waiting, seen: { up: false, in: true } }, waiting],
  ["starts", { reported: { state: "starting" }, seen: { up: false, in: true } }, { state: "starting" }],
  ["is being made", { reported: { state: "starting" }, seen: undefined }, { state: "starting" }],
  ["is where Ceph cannot be asked", { seen: null }, { state: "running" }],
  ["is on a lost host while Ceph cannot be asked", { seen: null, alive: false }, { state: "unknown" }],
  ["is being removed", { leaving: true }, { state: "removing" }],
  [
    "is being removed, and has no data any more",
    { leaving: true, seen: { up: true, in: false } },
    { state: "removing" },
  ],
  ["was to be removed, and ended", { leaving: true, reported: waiting }, waiting],
  ["is of an earlier version", { reported: {}, seen: { up: false, in: true } }, { state: "down" }],
])("an OSD that %s", (_what, change, state) => {
  expect(osdState({ ...facts, ...change })).toMatchObject(state);
});

it("is never said to run where somebody knows better, whatever else is said", () => {
  const flags = [true, false];
  const discoveredPeers = [
    null,
    undefined,
    ...flags.flatMap((up) => flags.map((isIn) => ({ up, in: isIn }))),
  ];
  for (const state of ["running", "starting", "waiting", "stopped", undefined]) {
    for (const alive of flags) {
      for (const seen of discoveredPeers) {
        const reported = state === undefined ? {} : { state };
        const shown = osdState({ reported, host: "n3", alive, leaving: false, seen }).state;
        const ended = alive && state !== undefined && state !== "running";
        const serves = !ended && (seen == null ? alive && state === "running" : seen.up && seen.in);
        if (!serves) expect([state, alive, seen, shown]).not.toEqual([state, alive, seen, "running"]);
      }
    }
  }
});
