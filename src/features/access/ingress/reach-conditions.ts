import { nfsKind } from "#features/access/nfs/kind.ts";
import { isBehindVirtualIp } from "#features/access/nfs/spec.ts";
import { lanHostName } from "#features/cluster/host-names/spec.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { run, say, type Text } from "#health/text.ts";
import { isMaintained } from "#node/member/maintained.ts";
import { isFailing, placedOn, specOf } from "#node/services/placed-report.ts";
import {
  type Endpoint,
  type KnowsGateways,
  type VirtualIpFault,
  type VirtualIpState,
  virtualIpState,
} from "#node/services/reach.ts";
import { clientAddress, faultText, unreachedEndpoints, unreachedText } from "./client-address.ts";
import { ingressKind } from "./kind.ts";

interface Unusable {
  /** The fault, and what it means for clients. */
  readonly problem: Text;
  readonly isLeased: boolean;
}

const unusable = {
  causes: ["SMB_UNREACHABLE", "GATEWAY_UNREACHABLE"],
  affectsData: true,
  healthCheck: "clients cannot use the virtual IP",
  problem: ({ problem }: Pick<Unusable, "problem">) => problem,
};
/** The cluster replaces a leased address by itself. */
const severity = ({ isLeased }: Unusable): "warning" | "error" => (isLeased ? "warning" : "error");
const leasedAdvice = say`The cluster is asking the router for another address. If this lasts for more than a few minutes, check the router's DHCP server, or ${run("replaceVirtualIp")}`;

const outside = defineCondition<Unusable>({
  ...unusable,
  code: "VIRTUAL_IP_OUTSIDE_NETWORK",
  severity,
  advice: ({ isLeased }) =>
    isLeased
      ? leasedAdvice
      : say`If the network has changed, for example with a new router, ${run("replaceVirtualIp")}`,
});

const taken = defineCondition<Unusable>({
  ...unusable,
  code: "VIRTUAL_IP_TAKEN",
  severity,
  advice: ({ isLeased }) =>
    isLeased ? leasedAdvice : say`Give that device another address, or ${run("replaceVirtualIp")}`,
});

const blocked = defineCondition<Unusable & { readonly holder: MemberRef }>({
  ...unusable,
  code: "VIRTUAL_IP_UNREACHABLE",
  severity: "error",
  advice: ({ holder }) =>
    say`Check the firewall of ${holder.name}. If a switch or a hypervisor limits the addresses that a {host|node} may use, allow the virtual IP there`,
});

const unheld = defineCondition<Unusable & { readonly member: MemberRef }>({
  ...unusable,
  code: "VIRTUAL_IP_UNREACHABLE",
  severity: "warning",
  advice: ({ member }) =>
    say`If this lasts for more than a minute, ${run("restartService", { service: "ingress", member })}`,
});

/** The incident of the failed host or service has the advice. */
const unheldAfterFailure = defineCondition<Unusable>({
  code: "VIRTUAL_IP_UNREACHABLE",
  severity: "info",
  problem: unusable.problem,
});

const gatewayUnreachable = defineCondition<Endpoint & { readonly host: MemberRef }>({
  code: "GATEWAY_UNREACHABLE",
  severity: "warning",
  healthCheck: "a gateway is unreachable",
  subject: ({ host: { id, name }, kind }) => ({ member: { id, name }, service: kind.type }),
  problem: (endpoint) => say`${unreachedText(endpoint)}, so clients probably cannot either`,
  advice: ({ host, port }) => say`allow TCP port ${port} in the firewall of ${host.name}`,
});

/** The advice belongs to the fault of the virtual IP. */
const gatewayOffline = defineCondition<{ readonly service: string; readonly problem: string }>({
  code: "GATEWAY_UNREACHABLE",
  severity: "info",
  subject: ({ service }) => ({ service }),
  problem: ({ problem }) => say`${problem}`,
});

/** A virtual IP that clients cannot use, and the gateways that other members do not reach. */
export function reachConditions(cluster: KnowsGateways): Condition[] {
  const state = virtualIpState(cluster);
  const nfs = specOf(cluster, nfsKind);
  const isNfsThere = nfs !== null && (nfs.followsVip || isBehindVirtualIp(state));
  // SMB has a condition of its own for this state.
  const nfsProblem = isNfsThere ? clientAddress(cluster, state)?.problem : null;
  return [
    ...(nfsProblem
      ? [gatewayOffline.raise({ service: nfsKind.type, problem: `NFS shares are offline: ${nfsProblem}` })]
      : []),
    ...(state?.fault ? [faultCondition(cluster, state, state.fault)] : []),
    ...unreachedEndpoints(cluster).map(({ host, ...endpoint }) =>
      host === undefined || endpoint.address === state?.standIn?.address
        ? gatewayOffline.raise({ service: endpoint.kind.type, problem: unreachedText({ ...endpoint, host }) })
        : gatewayUnreachable.raise({ ...endpoint, host }),
    ),
  ];
}

function faultCondition(cluster: KnowsGateways, state: VirtualIpState, fault: VirtualIpFault): Condition {
  const name = lanHostName(cluster);
  const { standIn } = state;
  const effect =
    name === null || standIn === undefined
      ? "so clients cannot use that address"
      : `so ${name} points to ${standIn.name} (${standIn.address}) for now${clientAddress(cluster, state)?.isStandIn ? "" : ", unlike your own DNS name"}`;
  const isLeased = specOf(cluster, ingressKind)?.lease !== undefined;
  const args = { problem: say`${faultText(state, fault)}, ${effect}`, isLeased };
  if (fault.cause === "outside") return outside.raise(args);
  if (fault.cause === "taken") return taken.raise(args);
  if (fault.cause === "blocked") return blocked.raise({ ...args, holder: fault.holder });
  const { nodes } = cluster.document.view();
  const [idle] = placedOn(cluster, ingressKind).flatMap(([{ id, name, handle, alive }, daemon]) =>
    alive && daemon?.open === false && !isFailing(nodes[id], ingressKind) && !isMaintained(cluster, handle)
      ? { id, name }
      : [],
  );
  return idle === undefined ? unheldAfterFailure.raise(args) : unheld.raise({ ...args, member: idle });
}
