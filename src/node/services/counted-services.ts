import { z } from "zod";
import { emptySummary, type PlacedReport } from "../../api/contract/services.ts";
import type { Shape } from "../../api/contract/shape.ts";
import { quorumSize } from "../../ceph/plan/quorum.ts";
import type { CountedDaemon, CountedSpec } from "../../ceph/plan/service-daemons.ts";
import { kinds, monitorOutBody } from "../../control/decisions.ts";
import { decidedMonitors } from "../../control/monitors/ceph-planner.ts";
import { isGuest } from "../../control/monitors/origin.ts";
import { countedSpec } from "../../control/services/counted-spec.ts";
import { type PlacedDaemon, placedDaemons } from "../../control/services/placed-daemons.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { isMdsName } from "../../ids/ceph-name.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { MemberWork } from "../define-job.ts";
import { type NamedMember, namedMembers } from "../member/cluster-report.ts";
import { electorateOf, requireElectable } from "../member/electorate.ts";
import type { MemberContext } from "../member/member-context.ts";
import { leavingNow, quorumSpecOf } from "../member/member-labels.ts";
import { daemonLimit } from "../member/voter-control.ts";
import { resolveNode } from "../resolve-node.ts";
import { namesOf } from "./placed-report.ts";

/** Milliseconds that a job waits; what is wanted stays so, and is followed later. */
const placingMs = 300_000;
const namedBody = monitorOutBody.pick({ handle: true });
const words = { mon: "monitor", mgr: "manager", mds: "metadata server" } as const;

/** What may be wanted, or not, on members by name, and is placed by number for the rest. */
export type NamedDaemon = CountedDaemon | "mon";

/** What a job waits for. */
export const followedCounted = z.object({
  service: z.enum(["mon", "mgr", "mds"]),
  peers: z.array(z.custom<PeerId>(isPeerId)),
  isWanted: z.boolean(),
});
export type FollowedCounted = Shape<typeof followedCounted>;

/**
 * Configure one on those members; without a word of where, here. Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE where it would not
 * start, and TOO_MANY_MONITORS for more monitors by name than there are to be.
 */
export function configureCounted(
  cluster: MemberContext,
  type: NamedDaemon,
  on: readonly string[],
): FollowedCounted {
  const members = named(cluster, on);
  const unable = type === "mds" ? members.find(({ handle }) => !isMdsName(handle)) : undefined;
  if (unable !== undefined) {
    throw new MicrocephError(
      "USAGE",
      `Ceph does not accept ${unable.handle}, the handle of ${unable.name}, as the name of a metadata server: choose another member`,
    );
  }
  if (type === "mon") requireElectable(cluster, members);
  const peers = members.map(({ id }) => id);
  const { targets, off } = specOf(cluster, type);
  const wanted = new Set([...targets, ...peers]);
  const monitorCount = goesWithVote(cluster, type) ? monitorsByName(cluster) : Number.POSITIVE_INFINITY;
  if (wanted.size > monitorCount) {
    throw new MicrocephError(
      "TOO_MANY_MONITORS",
      `monitors would be pinned to ${namesOf(cluster, [...wanted]).join(", ")}, but a cluster of this size has only ${monitorCount}`,
      { data: { seats: monitorCount } },
    );
  }
  put(cluster, type, [...wanted], without(off, peers));
  return { service: type, peers, isWanted: true };
}

/**
 * Configure none there. Throws NOT_FOUND for a member that has none, DAEMON_NEEDED when nobody else runs one, or could have
 * the monitor.
 */
export function disableCounted(
  cluster: MemberContext,
  type: NamedDaemon,
  on: readonly string[],
): FollowedCounted {
  const members = named(cluster, on);
  const peers = members.map(({ id }) => id);
  const { targets, off } = specOf(cluster, type);
  const running = placedOn(cluster, type);
  const stranger = members.find(({ id, handle }) => !targets.includes(id) && !running.has(handle));
  if (stranger !== undefined) {
    throw new MicrocephError(
      "NOT_FOUND",
      `${stranger.name} has no ${words[type]}, and none is configured there`,
      { hint: "Run `microceph status` to see the services of each member." },
    );
  }
  const gone = [...off, ...peers];
  const names = members.map(({ name }) => name).join(", ");
  if (goesWithVote(cluster, type)) checkMonitorsWithout(cluster, gone, names);
  else {
    const isLast =
      type === "mon"
        ? (cluster.deps.cephNode.access?.monitors.length ?? 0) <= peers.length
        : !namedMembers(cluster).some(
            ({ id, handle, alive }) => !gone.includes(id) && alive && running.get(handle)?.open === false,
          );
    if (isLast)
      throw needed(type, `disabling the ${words[type]} on ${names} would leave the cluster without one`);
  }
  put(cluster, type, without(targets, peers), gone);
  return { service: type, peers, isWanted: false };
}

const needed = (type: NamedDaemon, why: string) =>
  new MicrocephError("DAEMON_NEEDED", why, { data: { type } });

/** Throws DAEMON_NEEDED unless there are members enough to have all monitors that there are to be. */
function checkMonitorsWithout(cluster: MemberContext, gone: readonly PeerId[], names: string): void {
  const { labels } = cluster.document.view();
  const staying = stayingMembers(cluster);
  const electorate = electorateOf(cluster.journal.entries());
  const mayVote = (peer: PeerId): boolean => electorate === null || electorate.has(peer);
  const able = staying.filter(
    ({ id, alive }) =>
      alive && mayVote(id) && !gone.includes(id) && quorumSpecOf(labels[id]?.seats) !== "away",
  );
  const monitorCount = monitorsByName(cluster);
  if (able.length >= monitorCount) return;
  throw needed(
    "mon",
    `the cluster needs ${monitorCount} monitors, but without ${names} only ${able.length} members can run one`,
  );
}

/** How many monitors there are to be. Throws DAEMON_NEEDED for one: it is not moved for a spec that stays. */
function monitorsByName(cluster: MemberContext): number {
  const monitorCount = quorumSize(stayingMembers(cluster).length);
  if (monitorCount > 1) return monitorCount;
  throw needed(
    "mon",
    "a cluster of one or two members has exactly one monitor; to move it, run: microceph cluster migrate",
  );
}

/** Monitors do, but for those of an adopted Ceph, whose number is the operator's. */
function goesWithVote({ journal }: MemberContext, type: NamedDaemon): boolean {
  return type === "mon" && !isGuest(journal.entries());
}

function stayingMembers(cluster: MemberContext): NamedMember[] {
  const leaving = leavingNow(cluster);
  return namedMembers(cluster).filter(({ id }) => leaving(id) === null);
}

function named(cluster: MemberContext, targets: readonly string[]): NamedMember[] {
  const members = namedMembers(cluster);
  if (targets.length === 0) return members.filter(({ id }) => id === cluster.self);
  return targets.map((node) => resolveNode(node, members));
}

const without = (peers: readonly PeerId[], gone: readonly PeerId[]): PeerId[] =>
  peers.filter((peer) => !gone.includes(peer));

function put(cluster: MemberContext, type: NamedDaemon, targets: PeerId[], off: PeerId[]): void {
  const sorted = (peers: PeerId[]): PeerId[] => [...new Set(peers)].sort();
  const isNothing = targets.length === 0 && off.length === 0;
  cluster.document.setService(type, isNothing ? null : { targets: sorted(targets), off: sorted(off) });
  cluster.wake(type);
}

/** The spec without removed members. */
function specOf(cluster: MemberContext, type: NamedDaemon): CountedSpec {
  const { targets, off } = countedSpec(type, cluster.document.view().services);
  const members = cluster.journal.members();
  const present = (peers: readonly PeerId[]): PeerId[] => peers.filter((peer) => members.has(peer));
  return { targets: present(targets), off: present(off) };
}

/** By handle. */
function placedOn(cluster: MemberContext, type: NamedDaemon): Map<string, Pick<PlacedDaemon, "open">> {
  const entries = cluster.journal.entries();
  if (type !== "mon") {
    const placed = placedDaemons(entries).filter((one) => one.type === type);
    return new Map(placed.map((one) => [one.handle, one]));
  }
  const monitors = new Map<string, { readonly open: boolean }>();
  for (const { kind, state, body } of entries) {
    const handle = kind === kinds.monitor && state === "open" ? namedBody.safeParse(body).data?.handle : null;
    if (handle != null) monitors.set(handle, { open: true });
  }
  for (const handle of decidedMonitors(entries)) monitors.set(handle, { open: false });
  return monitors;
}

/** Where they are, and where they are wanted by name. */
export function countedReport(cluster: MemberContext, type: NamedDaemon): PlacedReport {
  const { targets } = specOf(cluster, type);
  const placed = placedOn(cluster, type);
  const members = namedMembers(cluster).sort((a, b) => (a.name < b.name ? -1 : 1));
  const nodes = members.flatMap(({ id, name, handle }) => {
    const one = placed.get(handle);
    if (one === undefined && !targets.includes(id)) return [];
    const state = one === undefined ? "waiting" : one.open ? "being placed" : "placed";
    return [{ node: name, url: null, state } as const];
  });
  const names = namesOf(cluster, targets);
  const count = type === "mon" ? quorumSize(stayingMembers(cluster).length) : daemonLimit;
  const wanted = { ...emptySummary, targets: names, count };
  return { wanted, nodes, waits_for: null };
}

/** From the monitor map: a monitor may listen at another address than its host's first. */
export function monitorIps(cluster: MemberContext): string[] {
  return (cluster.deps.cephNode.access?.monitors ?? []).flatMap(
    ({ addresses: [first] }) => first?.address.replace(/^\[|\]?:\d+$/g, "") ?? [],
  );
}

/** Waits until it is so on members that are there. Throws DEADLINE_EXCEEDED. */
export async function followCounted(
  { service, peers, isWanted }: FollowedCounted,
  tools: MemberWork,
): Promise<PlacedReport> {
  const { cluster, daemon } = tools;
  const end = performance.now() + placingMs;
  /** A monitor that was named is there, and the one that gives way has not gone yet. */
  const isDoubled = (): boolean => {
    const monitorCount = quorumSize(stayingMembers(cluster).length);
    return (
      goesWithVote(cluster, service) &&
      Math.max(placedOn(cluster, service).size, cluster.voters().length) > monitorCount
    );
  };
  const left = (): NamedMember[] => {
    const placed = placedOn(cluster, service);
    return namedMembers(cluster).filter(({ id, handle, alive }) => {
      if (!peers.includes(id) || !alive) return false;
      if (isWanted) return placed.get(handle)?.open !== false;
      // The vote goes after the monitor.
      return placed.has(handle) || (goesWithVote(cluster, service) && cluster.voters().includes(id));
    });
  };
  for (let open = left(); open.length > 0 || isDoubled(); open = left()) {
    const names = open.map(({ name }) => name).join(", ");
    const doing =
      open.length === 0
        ? "waiting for another member to give up its monitor"
        : isWanted
          ? `starting on ${names}`
          : `stopping on ${names}`;
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `timed out waiting for ${service} (${doing}); the change continues in the background`,
      );
    }
    tools.report(20, doing);
    await daemon.events.next(tools.signal, 500);
  }
  return countedReport(cluster, service);
}
