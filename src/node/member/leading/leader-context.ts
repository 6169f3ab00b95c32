import { estimateCrushChange } from "#control/crush/crush-estimate.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { newSubnets } from "../../network/address-history.ts";
import { addressIn } from "../../network/interface-facts.ts";
import { requestedRemovals } from "../admission/returned-members.ts";
import { fsidOf, lostForGood, networksOf } from "../cluster-facts.ts";
import { namesByHandle } from "../cluster-report.ts";
import { fileSystemCount } from "../expected-roles.ts";
import { isMaintained } from "../maintained.ts";
import type { LeaderContext, MemberContext } from "../member-context.ts";
import { plannedMembers, zonesOf } from "./planned-members.ts";

/** The parts of the leader's context that come from its etcd, its lease and its controller. */
export type LeaderParts = Pick<
  LeaderContext,
  "etcd" | "voters" | "key" | "callMs" | "later" | "handOver" | "explain"
>;

/** Builds the context that the leader's planners and executors use. */
export function leaderContext(runtime: MemberContext, parts: LeaderParts): LeaderContext {
  const { deps, journal } = runtime;
  return {
    ...parts,
    self: runtime.self,
    members: () => plannedMembers(runtime),
    isUnreachable: (peer) => runtime.isGone(peer),
    lostForGood: () => lostForGood(journal.entries()),
    networks: () => ({
      publicNetwork: runtime.publicNetwork(),
      clusterNetwork: networksOf(journal.entries())?.clusterNetwork ?? null,
      own: newSubnets(deps.interfaces()),
    }),
    addressIn,
    monitorsLost: (monitors) =>
      monitors.filter((name) => runtime.losses.isMonitorLost(name) && !isMaintained(runtime, name)),
    hasMonitorQuorum: () => (runtime.cephView.health?.monitors.inQuorum ?? 0) > 0,
    mappedMonitors: () => deps.cephNode.access?.monitors.map(({ name }) => name),
    entries: () => journal.entries(),
    // Planners see Ceph only once the journal records the bootstrap as done, even if this node can already
    // reach Ceph.
    ceph: () => (fsidOf(journal.entries()) === null ? null : deps.cephNode.commands),
    cephChanges: () => runtime.cephChanges,
    fileSystems: () => (runtime.cephView.health === null ? null : fileSystemCount(runtime)),
    setting: (name) => runtime.document.view().settings[name],
    removals: () => requestedRemovals(runtime),
    services: () => runtime.document.view().services,
    kinds: deps.cephNode.kinds,
    zones: () => ({ ...zonesOf(runtime), names: namesByHandle(runtime) }),
    estimate: async (change, call) => {
      const { placement } = deps.cephNode;
      const leaving = leavingOsds(requestedRemovals(runtime));
      return estimateCrushChange(placement, await placement.read(call), change, leaving, call.signal);
    },
    now: deps.steadyNow,
  };
}
