import type { ConfiguredDisk } from "#api/contract/disks.ts";

type ReportedState = Pick<ConfiguredDisk, "state" | "reason" | "logLines">;

export interface OsdFacts {
  /** The state that the OSD's host last published. */
  readonly reported: ReportedState;
  readonly host: string;
  /** Whether the host's microcephd answers. If it does not, the published state may be outdated. */
  readonly alive: boolean;
  /** Whether the OSD's removal has been requested. */
  readonly leaving: boolean;
  /** The OSD's state in Ceph. Undefined if Ceph has no such OSD, and null if Ceph does not answer. */
  readonly seen: { readonly up: boolean; readonly in: boolean } | undefined | null;
}

/** The state of an OSD. The host's published state applies unless Ceph has better information. */
export function osdState(facts: OsdFacts): ReportedState {
  const state = serving(facts);
  const serves = state.state === undefined || state.state === "running" || state.state === "out";
  return facts.leaving && serves
    ? { state: "removing", reason: "its data moves to other disks before it is removed" }
    : state;
}

function serving({ reported, host, alive, seen }: OsdFacts): ReportedState {
  // The host notices an exited OSD before Ceph does.
  if (alive && reported.state !== undefined && reported.state !== "running") return reported;
  const absent = `${host} does not answer`;
  // Ceph does not answer, or does not list the OSD because the OSD is still being created. Use the state that the host
  // has published, provided that the host is online.
  if (seen === null || seen === undefined) return alive ? reported : { state: "unknown", reason: absent };
  const isOut = seen.in ? [] : ["Ceph has marked it out and places no data on it"];
  if (!seen.up) {
    return {
      state: "down",
      reason: [alive ? (reported.reason ?? "Ceph cannot reach it") : absent, ...isOut].join("; "),
      ...(alive && reported.logLines && { logLines: reported.logLines }),
    };
  }
  if (!seen.in) return { state: "out", reason: isOut.join() };
  // Ceph shows the OSD as up and in. OSDs keep running without microcephd, so if the host's microcephd does not answer,
  // the state that the host last published is outdated and is ignored.
  return alive ? { ...reported, state: "running" } : { state: "running" };
}
