import type { z } from "zod";
import type { MonMap, QuorumStatus } from "#ceph/command/commands.ts";
import { monitorAddresses, speakV2Only } from "#ceph/config/monitor-address.ts";
import {
  keepsClusterNetwork,
  lacksMajorityAfterMove,
  movedMonitors,
  type PlacedMonitor,
  planRebuild,
  planRenumbering,
} from "#ceph/plan/moves.ts";
import { planNamedMonitors } from "#ceph/plan/named-monitors.ts";
import {
  monitorsSilent,
  planQuorum,
  type QuorumMember,
  type QuorumStep,
  quorumSize,
} from "#ceph/plan/quorum.ts";
import { desiredQuorum } from "#ceph/plan/quorum-specs.ts";
import { leftByRemovedMember, removedByHand } from "#ceph/plan/removed-monitors.ts";
import { limitsFor, planDaemons, surplusDaemons } from "#ceph/plan/service-daemons.ts";
import { counted } from "#ids/counted.ts";
import { derived } from "#ids/derived.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import {
  bootstrapBody,
  kinds,
  lanes,
  laneWithout,
  monitorOutBody,
  renumberBody,
  takeOverBody,
} from "../decisions.ts";
import type { Planner, Proposal } from "../engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import { brokenLinksPlanner } from "../services/broken-links.ts";
import { countedSpec } from "../services/counted-spec.ts";
import { failedHostsPlanner } from "../services/failed-hosts.ts";
import { placedDaemons } from "../services/placed-daemons.ts";
import { isDeferred, isGuest, originOf, unlessGuest } from "./origin.ts";
import { quorumOrNull } from "./quorum-or-null.ts";
import { recordedEpoch } from "./recorded-epoch.ts";
import { wholeMaps } from "./renumber.ts";

const callTimeoutMs = 20_000;
/** One manager is placed at once, because Ceph reports little about itself without a manager. */
const firstDaemons = { mgr: 1, mds: 0 };
/**
 * While a cluster grows, standby managers and metadata servers are placed last. They wait up to `monitorWaitMs` for the
 * monitors to be created, and then `osdWaitMs` for the first OSDs.
 */
const monitorWaitMs = 30_000;
const osdWaitMs = 5_000;
/** Empty monitor state, which is passed to `planQuorum` to plan the voters without querying Ceph. */
const noMonitors = { monitors: null, monitorsInQuorum: [], monitorsLost: [] };
/**
 * No monitor is added while a decision in one of these lanes is open. Only changes of voters may run in parallel with
 * the addition of a monitor.
 */
const blockingLanes: ReadonlySet<string> = new Set([lanes.quorum, lanes.monitors, lanes.rebuild]);
/**
 * Two times that apply after a monitor's host has changed its IP address. `movedTimeoutMs` replaces the normal, longer
 * timeout for querying the monitors. `moveCheckMs` is the interval at which the hosts' addresses are checked again.
 */
const movedTimeoutMs = 8_000;
const moveCheckMs = 10_000;

/** The planners of the voters, the monitors, the managers and the metadata servers. */
export function cephPlanners(
  options: { readonly daemonLimit: number },
  deps: PlannerDeps,
): Record<string, Planner> {
  const moves = moveWatch(deps);
  /**
   * Set while the cluster is creating its monitors and first OSDs. Standby managers and metadata servers are not placed
   * before the time `until`. `monitors` is true during the wait for the monitors, and false during the wait for OSDs.
   */
  let growing: { readonly until: number; readonly monitors: boolean } | null = null;
  /** The latest admission, and when this planner first saw it. */
  let newest: { readonly revision: number; readonly at: number } | null = null;

  /**
   * Whether the cluster is still creating its monitors and first OSDs. Starting standby daemons would slow that down.
   * The result becomes false after a time limit, because the monitors and OSDs may never be created.
   */
  function isGrowing(members: readonly PlannedMember[]): boolean {
    const alive = members.filter((member) => member.alive).length;
    const target = quorumSize(members.length);
    const isComplete = decidedMonitors(deps.entries()).size >= target;
    if (alive < target) growing = null;
    else if (!isComplete)
      growing = growing?.monitors ? growing : { until: deps.now() + monitorWaitMs, monitors: true };
    else if (growing?.monitors) growing = { until: deps.now() + osdWaitMs, monitors: false };
    return growing !== null && isBefore(growing.until);
  }

  /** Whether a member joined so recently that it may still be creating its first OSDs. */
  function hasNewcomer(members: readonly PlannedMember[]): boolean {
    const revision = Math.max(0, ...members.map(({ admitted }) => admitted));
    if (newest === null) newest = { revision, at: Number.NEGATIVE_INFINITY };
    else if (revision > newest.revision) newest = { revision, at: deps.now() };
    return isBefore(newest.at + osdWaitMs);
  }

  /** Whether a time is in the future. If so, the planners run again at that time. */
  function isBefore(time: number): boolean {
    const leftMs = time - deps.now();
    if (leftMs > 0) deps.later(leftMs);
    return leftMs > 0;
  }

  /** How many managers and metadata servers may run now. Standby daemons wait while the cluster grows. */
  function limitNow(members: readonly PlannedMember[], placed: readonly { readonly type: string }[]) {
    if (isGuest(deps.entries())) return { mgr: 0, mds: 0 };
    // For compatibility with scripts that were written for MicroCeph, `cluster bootstrap-ceph` places one metadata
    // server immediately. Those scripts expect it on the node that bootstraps Ceph.
    const first = originOf(deps.entries()).deferCeph ? { ...firstDaemons, mds: 1 } : firstDaemons;
    if (isGrowing(members)) return first;
    if (!hasNewcomer(members)) return limitsFor(options.daemonLimit, deps.fileSystems() ?? 0);
    const count = (type: string): number => placed.filter((one) => one.type === type).length;
    return { mgr: Math.max(first.mgr, count("mgr")), mds: Math.max(first.mds, count("mds")) };
  }

  const quorumPlanner: Planner = async (signal) => {
    // During a rebuild, nothing is planned until the rebuilt monitor has its new key.
    if (deps.entries().some(({ kind, state }) => kind === kinds.rebuild && state === "open")) return [];
    const members = deps.members();
    const moved = moves.hasMoved(members);
    const voters = await deps.voters();
    const { self } = deps;
    const desired = desiredFor(members, voters);
    // Plan the voters first, without querying Ceph, so that an unresponsive Ceph cannot delay changes of voters. Ceph
    // is queried afterwards, and only if the monitors may have to change.
    const votesOnly = isDeferred(deps.entries()) || isGuest(deps.entries());
    let plan = planQuorum({ self, members: desired.members, voters, votesOnly, ...noMonitors });
    let monmap: MonMap | null = null;
    const ceph = votesOnly ? null : deps.ceph();
    const needsNoChange = !moved && isSettled(deps, desired.members, voters, plan.target);
    // A moved monitor does not wait for a change of the voters, which may fail again and again.
    const isUrgent = movedMonitors(placedMonitors(deps.entries()), members).length > 0;
    const ofVoters = voterProposals(plan.next);
    if ((plan.next === null || isUrgent) && ceph !== null && !needsNoChange) {
      // After a move, the queued commands may be waiting for a daemon at its old address.
      const quorum = moved
        ? await quorumOrNull(ceph, { deadlineMs: movedTimeoutMs, signal, urgent: true })
        : await ceph.quorumStatus({ deadlineMs: callTimeoutMs, signal }).catch((error: unknown) => {
            // The query to Ceph failed, but still publish the explanation of the plan that was made without Ceph.
            // Otherwise the status would keep showing the outdated explanation of the previous plan.
            deps.explain("seats", [...desired.reasons, ...plan.reasons]);
            throw error;
          });
      if (quorum === null) return [...ofVoters, ...moves.renumbering(members)];
      monmap = quorum.monMap;
      // A monitor whose host was restored from a snapshot may answer alone, with an outdated map. Acting on that map
      // would remove the cluster's real monitors.
      if (monmap.epoch < recordedEpoch(deps.entries())) {
        deps.explain("seats", [
          `a monitor answers with an outdated map (epoch ${monmap.epoch}), so no monitor is added or removed for now`,
        ]);
        return ofVoters;
      }
      const seen = monitorsIn(quorum);
      const monitorsLost = [...seen.monitorsLost, ...moves.lost(monmap.monitors, members)];
      plan = planQuorum({ self, members: desired.members, voters, ...seen, monitorsLost });
      plan = { ...plan, next: leftByRemovedMember(deps.zones().former, quorum, members) ?? plan.next };
      // Recreating one monitor is preferred, because a renumbering restarts every daemon of the cluster.
      if (plan.next?.kind !== "monitor-out" && lacksMajorityAfterMove(monmap.monitors, members))
        return [...ofVoters, ...moves.renumbering(members)];
    }
    // If no change is needed, this run has not queried the monitors, and the journal does not show whether they are
    // running. To say whether they have a quorum, the explanation uses the result of this node's last poll of Ceph.
    const settledReason = deps.hasMonitorQuorum()
      ? `the cluster has the ${counted(plan.target, "voter")} and ${counted(plan.target, "monitor")} that it needs`
      : `the cluster has the ${counted(plan.target, "voter")} that it needs, but the leader cannot reach a majority of Ceph's monitors`;
    const reasons = plan.reasons.map((reason) =>
      needsNoChange && reason === monitorsSilent ? settledReason : reason,
    );
    const next = plan.next ?? (monmap && removedByHand(decidedMonitors(deps.entries()), monmap, members));
    deps.explain("seats", [...desired.reasons, ...reasons, ...(next === null ? [] : [next.reason])]);
    if (plan.handOver) deps.handOver();
    if (next === null) return [];
    if (next.kind === "voter" || next.kind === "voter-out") return voterProposals(next);
    return monmap === null ? [] : [...ofVoters, ...monitorProposals(next, monmap, members)];
  };

  /**
   * Adds monitors while voters are still being added. `quorumPlanner` makes all other changes of voters and monitors.
   */
  const monitorsBeside: Planner = async (signal) => {
    const entries = deps.entries();
    const lane = laneWithout(deps.isUnreachable);
    if (entries.some((entry) => entry.state === "open" && blockingLanes.has(lane(entry)))) return [];
    const ceph = deps.ceph();
    const members = deps.members();
    const decided = decidedMonitors(entries);
    if (ceph === null || decided.size >= quorumSize(members.length)) return [];
    const { self } = deps;
    const voters = await deps.voters();
    const desired = desiredFor(members, voters).members;
    if (planQuorum({ self, members: desired, voters, ...noMonitors }).next?.kind !== "voter") return [];
    const status = await ceph.quorumStatus({ deadlineMs: callTimeoutMs, signal });
    const { beside } = planQuorum({ self, members: desired, voters, ...monitorsIn(status) });
    return beside === null ? [] : monitorProposals(beside, status.monMap, members);
  };

  /**
   * Adds and removes the monitors that the operator has named for an adopted Ceph, whose monitors are not tied to the
   * voters.
   */
  const namedMonitors: Planner = async (signal) => {
    const entries = deps.entries();
    const ceph = isGuest(entries) ? deps.ceph() : null;
    if (ceph === null) return [];
    const members = deps.members();
    const spec = countedSpec("mon", deps.services());
    const ours = decidedMonitors(entries);
    if (!members.some(({ peer, handle }) => (ours.has(handle) ? spec.off : spec.targets).includes(peer)))
      return [];
    const { quorum, monMap } = await ceph.quorumStatus({ deadlineMs: callTimeoutMs, signal });
    const step = planNamedMonitors({ members, spec, ours, quorum, monitors: monMap.monitors });
    return step === null ? [] : monitorProposals(step, monMap, members);
  };

  function monitorsIn({ quorum, monMap }: QuorumStatus) {
    const monitors = monMap.monitors.map(({ name }) => name as Handle);
    const monitorsInQuorum = quorum as readonly Handle[];
    const monitorsMoved = movedMonitors(monMap.monitors, deps.members()).map(({ name }) => name);
    return { monitors, monitorsInQuorum, monitorsMoved, monitorsLost: deps.monitorsLost(monitors) };
  }

  /** The desired quorum, given the monitors that the operator has enabled or disabled by name. */
  function desiredFor(members: readonly PlannedMember[], voters: readonly PeerId[]) {
    const monitors = decidedMonitors(deps.entries());
    const hasLostMonitor = deps.monitorsLost([...monitors]).length > 0;
    return desiredQuorum(members, voters, monitors, countedSpec("mon", deps.services()), hasLostMonitor);
  }

  function monitorProposals(step: QuorumStep, monmap: MonMap, members: readonly PlannedMember[]): Proposal[] {
    const { peer, handle, reason } = step;
    if (step.kind === "monitor-out") {
      const body = { peer, handle, monmapEpoch: monmap.epoch };
      return [{ kind: kinds.monitorOut, body, agent: null, reason, lane: lanes.monitors }];
    }
    const address = members.find((member) => member.peer === peer)?.address ?? null;
    if (address === null) {
      deps.explain("seats", [`${handle} has no address in the public network`]);
      return [];
    }
    const body = { handle, address, monmapEpoch: monmap.epoch };
    return [{ kind: kinds.monitor, body, agent: peer, reason, lane: lanes.monitors }];
  }

  const daemons: Planner = async (signal) => {
    const ceph = deps.ceph();
    if (!ceph) return [];
    const members = deps
      .members()
      .filter(({ leaving }) => leaving === null)
      .map((member) => ({
        ...member,
        lost: member.servicesLost,
        away: member.rolePreference === "away" && !member.isBarredFromVoting,
        preferred: member.rolePreference === "preferred",
      }));
    const placed = placedDaemons(deps.entries()).flatMap(({ type, handle, number, open }) =>
      (type === "mgr" || type === "mds") &&
      members.some((one) => one.handle === handle && one.admitted < number.revision)
        ? [{ type, handle, open } as const]
        : [],
    );
    const fileSystems = deps.fileSystems() ?? 0;
    const fullLimit = limitsFor(options.daemonLimit, fileSystems);
    const limit = limitNow(members, placed);
    const services = deps.services();
    const specs = { mgr: countedSpec("mgr", services), mds: countedSpec("mds", services) };
    const facts = { members, placed, limit, specs, fileSystems };
    // Find the daemons to remove by comparing with `fullLimit`, the normal number of daemons. `limit` is temporarily
    // lower while the cluster grows, and must only delay new daemons, never remove existing ones.
    const isKnown = deps.fileSystems() !== null;
    const surplus = (isKnown ? surplusDaemons({ ...facts, limit: fullLimit, monitors: [] }) : []).map(
      ({ type, handle, reason }): Proposal => ({
        kind: kinds.daemonOut,
        body: { type, handle },
        agent: null,
        reason,
        lane: `${type}.${handle}`,
      }),
    );
    if (planDaemons({ ...facts, monitors: [] }).length === 0) return surplus;
    const monmap = await ceph.monMap({ deadlineMs: callTimeoutMs, signal });
    const monitors = monmap.monitors.map((monitor) => monitor.name as Handle);
    return planDaemons({ ...facts, monitors }).map(
      ({ type, peer, handle, reason }): Proposal => ({
        kind: kinds.daemon,
        body: { type, handle },
        agent: peer,
        reason,
        lane: `${type}.${handle}`,
      }),
    );
  };

  return {
    // `seats` is this planner's name in logs and in `microceph explain`.
    seats: quorumPlanner,
    monitorsBeside: unlessGuest(deps, monitorsBeside),
    namedMonitors,
    daemons,
    failedHosts: unlessGuest(deps, failedHostsPlanner(deps)),
    brokenLinks: unlessGuest(deps, brokenLinksPlanner(deps)),
  };
}

function voterProposals(step: QuorumStep | null): Proposal[] {
  if (step === null) return [];
  const { peer, handle, reason } = step;
  const common = { body: { peer, handle }, reason, lane: lanes.votes };
  if (step.kind === "voter") return [{ ...common, kind: kinds.voter, agent: peer }];
  return step.kind === "voter-out" ? [{ ...common, kind: kinds.voterOut, agent: null }] : [];
}

/** Tracks how long the addresses of the monitors' hosts have been stable, and plans the moves after a change. */
function moveWatch(deps: PlannerDeps) {
  let seen = "";
  let since = deps.now();
  /** The time of the last `hasMoved`. All conclusions of one plan use the same time, however long Ceph takes. */
  let checkedAt = since;
  const stableMs = (): number => checkedAt - since;

  return {
    /**
     * True if a monitor's host has lost all the IP addresses that the journal records for that monitor.
     * Also true if a monitor's host is offline and the operator has declared it permanently lost.
     */
    hasMoved(members: readonly PlannedMember[]): boolean {
      const placed = placedMonitors(deps.entries());
      const hosts = members.filter(({ handle }) => placed.some(({ name }) => name === handle));
      const now = JSON.stringify(hosts.map(({ handle, alive, addresses }) => [handle, alive, addresses]));
      checkedAt = deps.now();
      if (now !== seen) since = checkedAt;
      seen = now;
      const lost = deps.lostForGood();
      const hasLostHost = hosts.some(({ peer, alive }) => !alive && lost.has(peer));
      const moved = hasLostHost || movedMonitors(placed, members).length > 0;
      if (moved) deps.later(moveCheckMs);
      return moved;
    },
    /**
     * The monitors whose hosts changed address while the other monitors kept a quorum. Each such monitor is treated as
     * lost, and so is recreated at its host's new address.
     */
    lost(monitors: readonly PlacedMonitor[], members: readonly PlannedMember[]): Handle[] {
      if (stableMs() < moveCheckMs) return [];
      const placeable = members.filter(({ address }) => address !== null);
      return movedMonitors(monitors, placeable).map(({ name }) => name);
    },
    renumbering(members: readonly PlannedMember[]): Proposal[] {
      const { addressIn } = deps;
      const { publicNetwork, clusterNetwork, own } = deps.networks();
      const monitors = placedMonitors(deps.entries());
      const networks = [...(publicNetwork === null ? [] : [publicNetwork]), ...own];
      const facts = { monitors, hosts: members, networks, addressIn, stableMs: stableMs() };
      const rebuild = planRebuild({ ...facts, lost: deps.lostForGood() });
      const { next, reasons } = rebuild.next ? rebuild : planRenumbering(facts);
      deps.explain("seats", [...new Set([...rebuild.reasons, ...reasons])]);
      if (next === null) return [];
      const isKept =
        clusterNetwork !== null && keepsClusterNetwork(clusterNetwork, { ...facts, publicNetwork });
      const body: Omit<z.input<typeof renumberBody>, "bereft" | "wish"> = {
        publicNetwork: next.publicNetwork,
        clusterNetwork: isKept ? clusterNetwork : null,
        monitors: next.places.map(({ name, peer, address }) => ({
          name,
          peer,
          addresses:
            address === null
              ? [...(monitors.find((monitor) => monitor.name === name)?.addresses ?? [])]
              : monitorAddresses(address, speakV2Only(monitors)),
        })),
      };
      const reason = reasons.join("; ");
      const decision = { kind: kinds.renumber, agent: null, reason };
      if (rebuild.next === null) return [{ ...decision, body, lane: lanes.monitors }];
      // This decision restores the monitors' quorum, so it needs a lane of its own. The normal lane may be blocked by
      // an open decision to add or remove a monitor, which cannot finish until there is a quorum again.
      return [{ ...decision, body: { ...body, bereft: true }, lane: lanes.rebuild }];
    },
  };
}

/**
 * Whether the voters, and the monitors that the journal lists, are already as desired. Ceph then need not be queried.
 */
function isSettled(
  deps: Pick<PlannerDeps, "entries" | "monitorsLost" | "mappedMonitors">,
  members: readonly QuorumMember[],
  voters: readonly PeerId[],
  target: number,
): boolean {
  const monitors = decidedMonitors(deps.entries());
  if (deps.monitorsLost([...monitors]).length > 0) return false;
  const mapped = deps.mappedMonitors?.();
  if (mapped && members.some(({ handle }) => mapped.includes(handle) !== monitors.has(handle))) return false;
  const leaves = members.some(
    ({ leaving, rolePreference, handle, peer }) =>
      (leaving !== null || rolePreference === "away") && (monitors.has(handle) || voters.includes(peer)),
  );
  return !leaves && monitors.size === target && voters.length === target;
}

const placedBody = bootstrapBody.pick({ handle: true, address: true, v2Only: true });
const namedBody = monitorOutBody.pick({ handle: true });

/**
 * The monitors according to the journal, with their addresses. A monitor is listed once the decision that added it is
 * done, which means that it was seen in quorum, and until a decision removes it. This list is used while the monitors
 * do not answer. The last monitor map that a node saw is not used, because that map may lack newer monitors that form a
 * majority.
 */
export function placedMonitors(entries: readonly Entry[]): (PlacedMonitor & { readonly name: Handle })[] {
  return [...derived(entries, foldMonitors)];
}

function foldMonitors(entries: readonly Entry[]): (PlacedMonitor & { readonly name: Handle })[] {
  const monitors = new Map<Handle, PlacedMonitor["addresses"]>();
  let v2Only = false;
  for (const { kind, state, body } of entries) {
    // An addition is decided only if the map lacks the monitor, for example after a removal with Ceph's own commands.
    const missing =
      kind === kinds.monitor && state === "abandoned" ? namedBody.safeParse(body).data : undefined;
    if (missing !== undefined) monitors.delete(missing.handle);
    if (state !== "done") continue;
    if (wholeMaps.includes(kind)) {
      monitors.clear();
      for (const { name, addresses } of renumberBody.parse(body).monitors) monitors.set(name, addresses);
    } else if (kind === kinds.takeOver) {
      const taken = takeOverBody.parse(body).monitors;
      v2Only = speakV2Only(taken);
      monitors.clear();
      for (const { name, addresses } of taken) monitors.set(name, addresses);
    } else if (kind === kinds.bootstrap || kind === kinds.monitor) {
      const placed = placedBody.safeParse(body).data;
      if (placed === undefined) continue;
      if (kind === kinds.bootstrap) v2Only = placed.v2Only === true;
      monitors.set(placed.handle, monitorAddresses(placed.address, v2Only));
    } else if (kind === kinds.monitorOut) {
      const out = namedBody.safeParse(body).data;
      if (out !== undefined) monitors.delete(out.handle);
    }
  }
  return [...monitors].map(([name, addresses]) => ({ name, addresses }));
}

/** The names of the monitors that `placedMonitors` returns. */
export function decidedMonitors(entries: readonly Entry[]): Set<Handle> {
  return new Set(placedMonitors(entries).map(({ name }) => name));
}
