import { setTimeout as delay } from "node:timers/promises";
import { followingKinds } from "#control/services/follow-virtual-ip.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { isAlive } from "#node/member/cluster-report.ts";
import { heldVirtualIps } from "#node/member/facts/held-virtual-ips.ts";
import { isHandingOver } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { Reconciler, ReconcilerFactory } from "#node/member/reconciler.ts";
import { clusterState, hostsOf, virtualIpCandidates } from "#node/services/placed-report.ts";
import { alignedDelayMs } from "#process/periodic-task.ts";
import { frontOf } from "./backends.ts";
import type { StandIn } from "./daemon-config.ts";
import { probeForeignDevice } from "./foreign-device.ts";
import { addHolders } from "./holders.ts";
import { ingressKind } from "./kind.ts";
import { watchLease } from "./lease-state.ts";
import { findObstacle, watchFailures } from "./obstacles.ts";
import { type Observation, Precedence, type PriorityChange } from "./precedence.ts";
import { probeEndpoints } from "./probe-endpoints.ts";
import { rememberClients } from "./recent-clients.ts";
import { standInOf } from "./stand-in.ts";
import { resetInheritedConnections } from "./tickles.ts";
import { probeRelays } from "./unreachable-relays.ts";

const pollIntervalMs = 500;
const retryIntervalMs = 5_000;

export const ingressReconcilers: ReconcilerFactory = (member) => [
  addHolders(member),
  watchLease(member),
  rememberClients(member),
  updateBackends(member),
  probeRelays(member),
  probeEndpoints(member),
  probeForeignDevice(member),
  publishObstacle(member),
  watchVirtualIp(member),
  resetInheritedConnections(member),
];

/** Keeps this node's haproxy in line with the gateways that are deployed. */
function updateBackends(
  member: KnowsMembers & Pick<MemberContext, "deps" | "handle" | "publicAddress">,
): Reconciler {
  const ingress = member.deps.cephNode.daemons.of(ingressKind);
  let applied = "";
  let standIn: StandIn | undefined;
  return {
    triggers: ["journal", "document"],
    failureMessage: "could not update the ingress configuration yet",
    run: async () => {
      if (!ingress.isHere) return;
      standIn = await standInOf(member, standIn);
      const front = { ...frontOf(clusterState(member), member.handle), standIn };
      const text = JSON.stringify(front);
      if (text === applied) return;
      await ingress.updateBackends(front);
      applied = text;
    },
  };
}

/** Publishes whether the gateways that follow the virtual IP could serve on this node. */
function publishObstacle(member: MemberContext): Reconciler {
  const findFailure = watchFailures(member);
  const ingress = member.deps.cephNode.daemons.of(ingressKind);
  return {
    triggers: ["journal", "document"],
    failureMessage: "could not check whether this node can run the gateways at the virtual IP",
    run: async () => {
      const obstacle = ingress.isHere ? ((await findFailure()) ?? (await findObstacle(member))) : undefined;
      if (obstacle === ingress.obstacle) return;
      ingress.obstacle = obstacle;
      await member.reconcilers.settleFacts();
    },
  };
}

type Competitor = KnowsMembers & Pick<MemberContext, "deps" | "presence">;

/**
 * Polls whether this node holds the virtual IP, and updates its precedence. A change is published at once, because
 * gateways follow that address. A member otherwise publishes it only every ten seconds.
 */
export function watchVirtualIp(member: Competitor & Pick<MemberContext, "reconcilers">): Reconciler {
  const { cephNode, log, steadyNow } = member.deps;
  const ingress = cephNode.daemons.of(ingressKind);
  const precedence = new Precedence();
  return {
    triggers: ["journal"],
    failureMessage: "could not check whether this node holds the virtual IP",
    run: async (signal) => {
      let published: boolean | undefined;
      let applied: PriorityChange | undefined;
      let retryAt = Number.POSITIVE_INFINITY;
      const retryLater = (error: unknown): void => {
        retryAt = steadyNow() + retryIntervalMs;
        log.warn(
          { error: messageOf(error) },
          "could not update the priority with which this node competes for the virtual IP",
        );
      };
      while (ingress.isHere) {
        const holdsAddress = heldVirtualIps(cephNode.deps.memory, [], 0).length > 0;
        const change = precedence.update(observe(member, holdsAddress), steadyNow());
        // Neither write is awaited, so that a slow or failed write does not delay the other one.
        if (change !== applied || steadyNow() >= retryAt) {
          retryAt = Number.POSITIVE_INFINITY;
          ingress.setPrecedence(change).catch(retryLater);
        }
        if (holdsAddress !== published) void member.reconcilers.settleFacts();
        [applied, published] = [change, holdsAddress];
        await delay(alignedDelayMs(pollIntervalMs), undefined, { signal, ref: false });
      }
    },
  };
}

function observe(member: Competitor, holdsAddress: boolean): Observation {
  const { obstacle } = member.deps.cephNode.daemons.of(ingressKind);
  const peers = [...member.journal.members().keys()];
  return {
    online: peers.filter((peer) => isAlive(member, peer)).length,
    total: peers.length,
    holdsAddress,
    isUnfit: obstacle !== undefined && virtualIpCandidates(member).some(({ id }) => id !== member.self),
    isInMaintenance: isHandingOver(member, member.handle),
    isRivalOfGateways: isRivalOfGateways(member),
  };
}

function isRivalOfGateways(member: Competitor): boolean {
  const unreached = member.presence.unreached();
  if (unreached.length === 0) return false;
  const { kinds } = member.deps.cephNode;
  const { services, nodes } = member.document.view();
  const hosts = followingKinds(kinds, services).flatMap((kind) => hostsOf(member, kind));
  return (
    !hosts.includes(member.self) &&
    hosts.some((peer) => unreached.includes(peer) && nodes[peer]?.virtualIps?.length)
  );
}
