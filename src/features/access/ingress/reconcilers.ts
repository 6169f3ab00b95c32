import { setTimeout as delay } from "node:timers/promises";
import { isFollowing } from "../../../control/services/follow-virtual-ip.ts";
import { isAlive } from "../../../node/member/cluster-report.ts";
import { heldVirtualIps } from "../../../node/member/facts/held-virtual-ips.ts";
import { isHandingOver } from "../../../node/member/maintained.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import type { Reconciler, ReconcilerFactory } from "../../../node/member/reconciler.ts";
import { daemonDepsOf } from "../../../node/runtime-of.ts";
import { clusterState, hostsOf, virtualIpCandidates } from "../../../node/services/placed-report.ts";
import { frontOf } from "./backends.ts";
import { addHolders } from "./holders.ts";
import { ingressKind } from "./kind.ts";
import { findObstacle, watchFailures } from "./obstacles.ts";
import { Precedence } from "./precedence.ts";
import { resetInheritedConnections } from "./tickles.ts";
import { probeRelays } from "./unreachable-relays.ts";

const pollIntervalMs = 500;

export const ingressReconcilers: ReconcilerFactory = (member) => [
  addHolders(member),
  updateBackends(member),
  probeRelays(member),
  publishVirtualIp(member),
  publishObstacle(member),
  updatePrecedence(member),
  resetInheritedConnections(member),
];

/** Keeps this node's haproxy in line with the gateways that are deployed. */
function updateBackends(
  member: KnowsMembers & Pick<MemberContext, "deps" | "handle" | "publicAddress">,
): Reconciler {
  const ingress = member.deps.cephNode.daemons.of(ingressKind);
  let applied = "";
  return {
    triggers: ["journal", "document"],
    failureMessage: "could not update the ingress configuration yet",
    run: async () => {
      if (!ingress.isHere) return;
      const front = frontOf(clusterState(member), member.handle);
      const text = JSON.stringify(front);
      if (text === applied) return;
      await ingress.updateBackends(front);
      applied = text;
    },
  };
}

/**
 * Publishes at once that this node has gained or lost the virtual IP, because gateways follow that address. A member
 * otherwise publishes it only every ten seconds.
 */
function publishVirtualIp(member: Pick<MemberContext, "deps" | "reconcilers">): Reconciler {
  const { cephNode } = member.deps;
  return onChange(member, {
    failureMessage: "could not check whether this node holds the virtual IP",
    read: () => heldVirtualIps(cephNode.deps.memory, [], 0).length,
    apply: () => member.reconcilers.settleFacts(),
  });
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

function updatePrecedence(member: KnowsMembers & Pick<MemberContext, "deps" | "presence">): Reconciler {
  const ingress = member.deps.cephNode.daemons.of(ingressKind);
  const precedence = new Precedence();
  return onChange(member, {
    failureMessage: "could not update the priority with which this node competes for the virtual IP",
    read: () => {
      const peers = [...member.journal.members().keys()];
      const online = peers.filter((peer) => isAlive(member, peer)).length;
      const holdsAddress = heldVirtualIps(daemonDepsOf(member).memory, [], 0).length > 0;
      const isUnfit =
        ingress.obstacle !== undefined && virtualIpCandidates(member).some(({ id }) => id !== member.self);
      return precedence.update(
        {
          online,
          total: peers.length,
          holdsAddress,
          isUnfit,
          isInMaintenance: isHandingOver(member, member.handle),
          isRivalOfGateways: isRivalOfGateways(member),
        },
        member.deps.steadyNow(),
      );
    },
    apply: (change) => ingress.setPrecedence(change),
  });
}

function isRivalOfGateways(member: KnowsMembers & Pick<MemberContext, "deps" | "presence">): boolean {
  const unreached = member.presence.unreached();
  if (unreached.length === 0) return false;
  const { kinds } = member.deps.cephNode;
  const { services, nodes } = member.document.view();
  const hosts = kinds.services
    .filter(({ type }) => isFollowing(kinds, type, services))
    .flatMap((kind) => hostsOf(member, kind));
  return (
    !hosts.includes(member.self) &&
    hosts.some((peer) => unreached.includes(peer) && nodes[peer]?.virtualIps?.length)
  );
}

/** A task that polls a value while this node runs the ingress, and applies the first value and every change. */
function onChange<Value>(
  { deps }: Pick<MemberContext, "deps">,
  watch: { readonly failureMessage: string; read(): Value; apply(value: Value): Promise<void> },
): Reconciler {
  const ingress = deps.cephNode.daemons.of(ingressKind);
  return {
    triggers: ["journal"],
    failureMessage: watch.failureMessage,
    run: async (signal) => {
      let applied: Value | undefined;
      while (ingress.isHere) {
        const value = watch.read();
        if (value !== applied) await watch.apply(value);
        applied = value;
        await delay(pollIntervalMs, undefined, { signal, ref: false });
      }
    },
  };
}
