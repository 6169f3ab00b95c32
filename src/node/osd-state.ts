import type { ConfiguredDisk } from "../api/contract/disks.ts";

type ReportedState = Pick<ConfiguredDisk, "state" | "reason">;

export interface OsdFacts {
  /** What its host last said of it. */
  readonly reported: ReportedState;
  readonly host: string;
  /** Whether the host's daemon answers: else what it said may be long ago. */
  readonly alive: boolean;
  /** It is to be removed. */
  readonly leaving: boolean;
  /** What Ceph says of it now; undefined: it knows no such OSD; null: Ceph does not answer. */
  readonly seen: { readonly up: boolean; readonly in: boolean } | undefined | null;
}

/** Whether an OSD serves, by all that is known: its host's word counts for as long as nobody knows better. */
export function osdState(facts: OsdFacts): ReportedState {
  const state = serving(facts);
  const serves = state.state === undefined || state.state === "running" || state.state === "out";
  return facts.leaving && serves
    ? { state: "removing", reason: "its data moves to other disks before it is removed" }
    : state;
}

function serving({ reported, host, alive, seen }: OsdFacts): ReportedState {
  // Ceph notices a moment later that one has ended.
  if (alive && reported.state !== undefined && reported.state !== "running") return reported;
  const absent = `${host} does not answer`;
  // What Ceph has not heard of yet is being made.
  if (seen === null || seen === undefined) return alive ? reported : { state: "unknown", reason: absent };
  const isOut = seen.in ? [] : ["Ceph has marked it out and places no data on it"];
  if (!seen.up) {
    return { state: "down", reason: [alive ? "Ceph cannot reach it" : absent, ...isOut].join("; ") };
  }
  if (!seen.in) return { state: "out", reason: isOut.join() };
  // Without our daemon its OSDs go on, and what it last said of them is old.
  return alive ? { ...reported, state: "running" } : { state: "running" };
}
