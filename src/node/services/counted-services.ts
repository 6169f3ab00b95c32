import { z } from "zod";
import { emptySummary, type PlacedReport } from "#api/contract/services.ts";
import type { Shape } from "#api/contract/shape.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";
import type { CountedDaemon, CountedSpec } from "#ceph/plan/service-daemons.ts";
import { kinds, monitorOutBody } from "#control/decisions.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { countedSpec } from "#control/services/counted-spec.ts";
import { type PlacedDaemon, placedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isMdsName } from "#ids/ceph-name.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { MemberWork } from "../define-job.ts";
import { type NamedMember, namedMembers } from "../member/cluster-report.ts";
import { fileSystemCount } from "../member/expected-roles.ts";
import { daemonLimit } from "../member/leading/voter-control.ts";
import type { MemberContext } from "../member/member-context.ts";
import { leavingNow, quorumSpecOf } from "../member/member-labels.ts";
import type { KnowsCephAccess, KnowsMembers, ReadsJournal, WritesDocument } from "../member/member-roles.ts";
import { electorateOf, requireElectable } from "../member/voting/electorate.ts";
import { resolveNode } from "../resolve-node.ts";
import { namesOf } from "./placed-report.ts";
import { retryRequester } from "./retry-request.ts";
import { countedEntry } from "./service-entries.ts";
import { placementTimeoutMs } from "./service-wait.ts";

const namedBody = monitorOutBody.pick({ handle: true });
const titles = { mon: "monitor", mgr: "manager", mds: "metadata server" } as const;

/** The daemons that are placed automatically, and that the operator can also enable or disable on named members. */
export type NamedDaemon = CountedDaemon | "mon";

/** The stored request of a job that waits for a monitor, manager or metadata server to start or stop. */
export const countedWait = z.object({
  service: z.enum(["mon", "mgr", "mds"]),
  peers: z.array(z.custom<PeerId>(isPeerId)),
  isWanted: z.boolean(),
});
export type CountedWait = Shape<typeof countedWait>;

/**
 * Pins a daemon to the named members, or to this node if none is named. Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE if the
 * daemon could not start there, and TOO_MANY_MONITORS if more monitors would be pinned than the cluster should have.
 */
export function configureCounted(
  cluster: KnowsMembers & WritesDocument,
  type: NamedDaemon,
  on: readonly string[],
): CountedWait {
  const members = named(cluster, on);
  const invalid = type === "mds" ? members.find(({ handle }) => !isMdsName(handle)) : undefined;
  if (invalid !== undefined) {
    throw new MicrocephError(
      "USAGE",
      `${invalid.name} cannot run a metadata server, because Ceph does not accept the name mds.${invalid.handle}; choose another member`,
    );
  }
  if (type === "mon") requireElectable(cluster, members);
  const peers = members.map(({ id }) => id);
  const { targets, off } = specOf(cluster, type);
  const desired = new Set([...targets, ...peers]);
  const monitorCount = isTiedToVoter(cluster, type) ? pinnableMonitors(cluster) : Number.POSITIVE_INFINITY;
  if (desired.size > monitorCount) {
    throw new MicrocephError(
      "TOO_MANY_MONITORS",
      `monitors would be enabled on ${namesOf(cluster, [...desired]).join(", ")}, but a cluster of this size runs only ${monitorCount} monitors`,
      { data: { seats: monitorCount } },
    );
  }
  put(cluster, type, [...desired], without(off, peers));
  return { service: type, peers, isWanted: true };
}

/**
 * Disables a monitor, manager or metadata server on the named members, or on this node if none is named. It
 * succeeds if the daemon is already disabled there. Throws DAEMON_NEEDED if it is the last daemon of its type, or if no
 * other member could take over the monitor.
 */
export function disableCounted(
  cluster: KnowsMembers & WritesDocument & Pick<MemberContext, "deps" | "cephView">,
  type: NamedDaemon,
  on: readonly string[],
): CountedWait {
  const members = named(cluster, on);
  const peers = members.map(({ id }) => id);
  const { targets, off } = specOf(cluster, type);
  const running = placedOn(cluster, type);
  const wait = { service: type, peers, isWanted: false };
  const isRunning = members.some(({ handle }) => running.has(handle));
  if (!isRunning && peers.every((peer) => off.includes(peer))) return wait;
  const excluded = [...off, ...peers];
  const names = members.map(({ name }) => name).join(", ");
  if (isTiedToVoter(cluster, type)) checkMonitorsWithout(cluster, excluded, names);
  else if (isRunning) {
    const isLast =
      type === "mon"
        ? (cluster.deps.cephNode.access?.monitors.length ?? 0) <= peers.length
        : !namedMembers(cluster).some(
            ({ id, handle, alive }) => !excluded.includes(id) && alive && running.get(handle)?.open === false,
          );
    if (isLast)
      throw needed(type, `disabling the ${titles[type]} on ${names} would leave the cluster without one`);
    const fileSystems = type === "mds" ? fileSystemCount(cluster) : 0;
    const able = stayingMembers(cluster).filter(({ id, alive }) => alive && !excluded.includes(id)).length;
    if (able < fileSystems) {
      const reason = `${fileSystems} file systems need a metadata server each, but without ${names} only ${able} of the members can run one`;
      throw needed(type, reason);
    }
  }
  put(cluster, type, without(targets, peers), excluded);
  return wait;
}

const needed = (type: NamedDaemon, why: string) =>
  new MicrocephError("DAEMON_NEEDED", why, { data: { type } });

/** Throws DAEMON_NEEDED unless enough members remain to run the desired number of monitors. */
function checkMonitorsWithout(cluster: KnowsMembers, excluded: readonly PeerId[], names: string): void {
  const { labels } = cluster.document.view();
  const staying = stayingMembers(cluster);
  const electorate = electorateOf(cluster.journal.entries());
  const mayVote = (peer: PeerId): boolean => electorate === null || electorate.has(peer);
  const eligible = staying.filter(
    ({ id, alive }) =>
      alive && mayVote(id) && !excluded.includes(id) && quorumSpecOf(labels[id]?.seats) !== "away",
  );
  const monitorCount = pinnableMonitors(cluster);
  if (eligible.length >= monitorCount) return;
  throw needed(
    "mon",
    `the cluster needs ${monitorCount} monitors, but without ${names} only ${eligible.length} members can run one`,
  );
}

/**
 * The number of monitors that the cluster should have. Throws DAEMON_NEEDED if that number is 1, because pinning a
 * monitor to a member cannot move the cluster's only monitor.
 */
function pinnableMonitors(cluster: KnowsMembers): number {
  const monitorCount = quorumSize(stayingMembers(cluster).length);
  if (monitorCount > 1) return monitorCount;
  throw needed(
    "mon",
    // No button: only a command moves a monitor.
    "a cluster of one or two members has exactly one monitor; to move the monitor, run: microceph cluster migrate SOURCE DESTINATION",
  );
}

/**
 * Whether the daemon moves together with the voter role. Monitors do, except in an adopted Ceph, where the operator
 * chooses their number.
 */
function isTiedToVoter({ journal }: ReadsJournal, type: NamedDaemon): boolean {
  return type === "mon" && !isGuest(journal.entries());
}

function stayingMembers(cluster: KnowsMembers): NamedMember[] {
  const leaving = leavingNow(cluster);
  return namedMembers(cluster).filter(({ id }) => leaving(id) === null);
}

function named(cluster: KnowsMembers, targets: readonly string[]): NamedMember[] {
  const members = namedMembers(cluster);
  if (targets.length === 0) return members.filter(({ id }) => id === cluster.self);
  return targets.map((node) => resolveNode(node, members));
}

const without = (peers: readonly PeerId[], excluded: readonly PeerId[]): PeerId[] =>
  peers.filter((peer) => !excluded.includes(peer));

function put(cluster: WritesDocument, type: NamedDaemon, targets: PeerId[], off: PeerId[]): void {
  const sorted = (peers: PeerId[]): PeerId[] => [...new Set(peers)].sort();
  // The document entry is written even if both lists are empty. Deleting the entry would override concurrent changes
  // that enable or disable the daemon on other members.
  countedEntry(type).put(cluster.document, { targets: sorted(targets), off: sorted(off) });
  cluster.wake(type);
}

/** The desired state, without the members that have been removed from the cluster. */
function specOf(cluster: KnowsMembers, type: NamedDaemon): CountedSpec {
  const { targets, off } = countedSpec(type, cluster.document.view().services);
  const members = cluster.journal.members();
  const present = (peers: readonly PeerId[]): PeerId[] => peers.filter((peer) => members.has(peer));
  return { targets: present(targets), off: present(off) };
}

/** The daemons of this type that are placed or being placed, by handle. */
function placedOn(cluster: ReadsJournal, type: NamedDaemon): Map<string, Pick<PlacedDaemon, "open">> {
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

/** Where the daemons run, and the members that they are pinned to. */
export function countedReport(cluster: KnowsMembers, type: NamedDaemon): PlacedReport {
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
  const desired = { ...emptySummary, targets: names, count };
  return { wanted: desired, nodes, waits_for: null };
}

/** The monitors' addresses from the monitor map. A monitor may listen on an address other than its host's first. */
export function monitorIps(cluster: KnowsCephAccess): string[] {
  return (cluster.deps.cephNode.access?.monitors ?? []).flatMap(
    ({ addresses: [first] }) => first?.address.replace(/^\[|\]?:\d+$/g, "") ?? [],
  );
}

/** Waits until the request has taken effect on the members that are online. Throws DEADLINE_EXCEEDED. */
export async function waitForCounted(
  { service, peers, isWanted }: CountedWait,
  tools: MemberWork,
): Promise<PlacedReport> {
  const { cluster, daemon } = tools;
  const end = performance.now() + placementTimeoutMs;
  const requestRetry = retryRequester(cluster);
  /**
   * Whether the cluster has more monitors or voters than it should. This is the case while a monitor is moving to a
   * member that the operator has named: the new monitor is added before the old one is removed.
   */
  const hasSurplusMonitor = (): boolean => {
    const monitorCount = quorumSize(stayingMembers(cluster).length);
    return (
      isTiedToVoter(cluster, service) &&
      Math.max(placedOn(cluster, service).size, cluster.voters().length) > monitorCount
    );
  };
  const pendingMembers = (): NamedMember[] => {
    const placed = placedOn(cluster, service);
    return namedMembers(cluster).filter(({ id, handle, alive }) => {
      if (!peers.includes(id) || !alive) return false;
      if (isWanted) return placed.get(handle)?.open !== false;
      // A member whose monitor is being disabled also stays pending until it has lost its voter role, which is removed
      // after the monitor.
      return placed.has(handle) || (isTiedToVoter(cluster, service) && cluster.voters().includes(id));
    });
  };
  for (let open = pendingMembers(); open.length > 0 || hasSurplusMonitor(); open = pendingMembers()) {
    const names = open.map(({ name }) => name).join(", ");
    const progress =
      open.length === 0
        ? "waiting for another member to give up its monitor"
        : isWanted
          ? `starting on ${names}`
          : `stopping on ${names}`;
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `timed out waiting for ${service} (${progress}); the change continues in the background`,
      );
    }
    requestRetry();
    tools.report(20, progress);
    await daemon.events.next(tools.signal, 500);
  }
  if (!isWanted && service !== "mon") await daemon.awaitRestarts({ service, after: 0, off: peers }, tools);
  return countedReport(cluster, service);
}
