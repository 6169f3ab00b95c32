// The journal and the facts of a cluster with one member, whose update has stopped.
import { rolloutConditions } from "#features/lifecycle/rollouts/conditions.ts";
import type { Condition } from "#health/condition.ts";
import type { Entry } from "#state/journal/types.ts";

const at = "2027-01-03T02:00:00.000Z";
export const fault =
  "the SMB gateway on n1 does not work in the new version: it keeps exiting (see /var/log)";
export const install = { action: "install", peer: "n1", name: "n1" };
export const restart = { action: "restart-daemons", peer: null, name: null };
const reboot = { ...install, action: "reboot" };

const entry = (kind: string, body: object, rest = {}): Entry =>
  ({ kind, body, state: "done", result: null, reason: fault, openedAt: at, closedAt: at, ...rest }) as Entry;
export const rollout = (rest = {}): Entry =>
  entry("cluster.rollout", {
    ...{ id: "r", cause: "owner", build: "2", steps: [install, restart], absent: [], wasWhole: true },
    ...rest,
  });
export const turn = (step: object, result: object | null, id = "r"): Entry =>
  entry(
    "cluster.turn",
    { ...step, rollout: id, index: 0, build: "2", wasWhole: true, beginBy: at },
    { result, handed: true, ...(result === null && { state: "open" }) },
  );
export const stop = (rest: object): Entry =>
  entry("cluster.rollout-stop", { rollout: "r", fault: null, ...rest });

export const installed = [rollout(), turn(install, { outcome: "done", pauseMs: 1700 })];
export const crashed = [...installed, turn(restart, { outcome: "failed", canUndo: true })];
export const dismissed = [...crashed, stop({ dismisses: true })];
export const rebooted = (outcome: string): Entry[] => [
  rollout({ id: "b", build: null, steps: [reboot], node: "n1" }),
  turn(reboot, { outcome }, "b"),
];
export const unfinished = { previous_build: "1", kept_units: [], since: at };

export function clusterWith(entries: Entry[], unfinishedUpdate?: object, build = "2"): object {
  const view = { labels: {}, services: {}, settings: {}, nodes: { n1: { build, unfinishedUpdate } } };
  const members = new Map([["n1", { name: "n1", handle: "n1" }]]);
  return {
    self: "n1",
    journal: { entries: () => entries, members: () => members },
    document: { view: () => view },
    presence: { stateOf: () => "alive" },
  };
}

export function raised(...state: Parameters<typeof clusterWith>): Condition[] {
  return rolloutConditions(clusterWith(...state) as never, Date.parse(at));
}

export function conditionsAfterCrash(build: string, previous_build: string): Condition[] {
  return raised([rollout({ build }), ...dismissed.slice(1)], { ...unfinished, previous_build }, build);
}
