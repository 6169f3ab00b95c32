import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { unreachableRelaysFact } from "#features/access/s3/relay-facts.ts";
import type { Feature } from "#node/feature.ts";
import { daemonDepsOf, runtimeOf } from "#node/runtime-of.ts";
import type { SavedSetting } from "#node/saved-settings.ts";
import { placedReport } from "#node/services/placed-report.ts";
import { disablePlaced, putSpec } from "#node/services/placed-services.ts";
import { foreignDeviceFact, unreachedEndpointsFact } from "#node/services/reach.ts";
import { serviceJob } from "#node/services/service-job.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { addressChangeConditions, addressDecisions } from "./address-change.ts";
import { awaitVirtualIp } from "./address-wait.ts";
import { checkIngress } from "./configure-ingress.ts";
import { ingressEndpoints } from "./contract.ts";
import { declinedEntry, declineVirtualIp } from "./first-gateway.ts";
import { ingressKind } from "./kind.ts";
import { checkLeaseRequest, isLeaseRequest, leaseJob, suggestVirtualIp } from "./lease-request.ts";
import { leaseConditions, leaseFact } from "./lease-state.ts";
import { reachConditions } from "./reach-conditions.ts";
import { ingressReconcilers } from "./reconcilers.ts";
import { ownConnections } from "./tickles.ts";
import { unreachableRelayConditions } from "./unreachable-relays.ts";

/** The virtual IP in front of the gateways. */
export const feature: Feature<typeof ingressEndpoints> = {
  endpoints: ingressEndpoints,
  services: [ingressKind],
  entries: [declinedEntry],
  jobs: [leaseJob],
  decisions: addressDecisions,
  reconcilers: ingressReconcilers,
  keptFacts: [leaseFact, unreachableRelaysFact, foreignDeviceFact, unreachedEndpointsFact],
  conditions: ({ cluster }) =>
    cluster === null
      ? []
      : [
          ...reachConditions(cluster),
          ...unreachableRelayConditions(cluster),
          ...leaseConditions(cluster),
          ...addressChangeConditions(cluster),
        ],
  awaitRestarts: awaitVirtualIp,
  savedSettings: (saved, node) => savedVirtualIp(saved.services, runtimeOf(node).document.view().services),
  handlers: {
    ingress: (_, { cluster }) => placedReport(cluster, ingressKind),
    suggestVirtualIp: (_, { cluster, signal }) => suggestVirtualIp(cluster, signal),
    virtualIpConnections: (_, { cluster, signal }) => ownConnections(daemonDepsOf(cluster), signal),
    enableIngress: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, ingressKind, request, signal);
      if (!isLeaseRequest(request.vip))
        return start(serviceJob, putSpec(cluster, ingressKind, await checkIngress(daemon, request, signal)));
      checkLeaseRequest(cluster, request.vip);
      return start(leaseJob, request);
    },
    disableIngress: (request, { cluster, daemon, start }) => {
      const wait = disablePlaced(daemon, ingressKind, request);
      declineVirtualIp(cluster);
      return start(serviceJob, wait);
    },
  },
};

/** Names the virtual IP of a lost cluster, to which its clients still connect, unless this cluster has a virtual IP. */
export function savedVirtualIp(saved: DesiredServices, present: DesiredServices): SavedSetting[] {
  const former = desiredSpec(ingressKind, saved);
  if (former === null || desiredSpec(ingressKind, present) !== null) return [];
  const command = `microceph enable ingress --vip ${former.lease === undefined ? `${former.vip}/${former.prefix}` : "dhcp"}`;
  const skipped = `the virtual IP ${former.vip} was not restored, because the former cluster may still use it, or the network may have changed. ${former.lease === undefined ? "To let clients connect at that address again" : "To lease an address again"}, run \`${command}\``;
  return [{ source: "virtual-ip", skipped }];
}
