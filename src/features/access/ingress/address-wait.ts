import type { ServiceKind } from "#control/services/service-kind.ts";
import { hostsStillRemoving, unansweredServices } from "#features/cluster/services/answers.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { awaitedHosts } from "#node/services/awaited-hosts.ts";
import { placedReport, specOf, waitsForStorage } from "#node/services/placed-report.ts";
import { type RestartCause, untilRestarted, type WaitTools } from "#node/services/restart-wait.ts";
import { ingressKind } from "./kind.ts";

/**
 * Waits for the effects of a change of the ingress. A host that loses the ingress restarts its S3 gateway, and the
 * gateways that follow the virtual IP move to its holder. Throws DEADLINE_EXCEEDED.
 */
export async function awaitVirtualIp(
  { service, after }: RestartCause,
  node: NodeContext,
  tools: WaitTools,
): Promise<void> {
  if (service !== ingressKind.type) return;
  const cluster = runtimeOf(node);
  const { signal } = tools;
  const kinds = [ingressKind, ...followersOf(cluster)];
  const isAwaited = awaitedHosts(cluster);
  await untilRestarted(service, tools, async () => {
    const hosts = await hostsStillRemoving(cluster, ingressKind, { after, isAwaited }, signal);
    return hosts.length === 0 ? null : `the ingress on ${hosts.join(", ")} to stop`;
  });
  await untilRestarted(service, tools, async () => {
    const vip = specOf(cluster, ingressKind)?.vip;
    if (vip === undefined) return null;
    if (!isHeld(cluster, vip)) return `a member to hold ${vip}`;
    const problems = await unansweredServices(cluster, signal, { kinds });
    return problems.length === 0 ? null : `the services at ${vip} (${problems.join("; ")})`;
  });
}

/** The services that follow the virtual IP, except those that are already known to be down. */
function followersOf(cluster: MemberContext): ServiceKind[] {
  return cluster.deps.cephNode.kinds.services.filter((kind) => {
    const spec = specOf(cluster, kind);
    if (spec === null || !kind.followsVirtualIp?.(spec) || waitsForStorage(cluster, kind)) return false;
    return placedReport(cluster, kind).nodes.every(({ state }) => state !== "waiting");
  });
}

function isHeld({ document }: MemberContext, vip: string): boolean {
  return Object.values(document.view().nodes).some((facts) =>
    facts?.virtualIps?.some(({ address }) => address === vip),
  );
}
