import type { PlacedReport } from "#api/contract/services.ts";
import type { VirtualIp } from "#control/services/daemon-kind.ts";
import type { MemberContext } from "../member/member-context.ts";
import { placedReport } from "./placed-report.ts";
import { type KnowsGateways, virtualIpState } from "./reach.ts";

/** The virtual IP, with the members that are ready to hold it; null if none is ready, or if clients cannot use it. */
export function activeVirtualIp(
  cluster: KnowsGateways & Pick<MemberContext, "cephView">,
): (VirtualIp & { readonly nodes: PlacedReport["nodes"] }) | null {
  const state = virtualIpState(cluster);
  if (state?.fault !== null) return null;
  const nodes = cluster.deps.cephNode.kinds.services
    .flatMap((kind) => (kind.virtualIp === undefined ? [] : placedReport(cluster, kind).nodes))
    .filter(({ state }) => state === "placed");
  const { address, ports, services } = state;
  return nodes.length === 0 ? null : { address, ports, services, nodes };
}
