// An NFS gateway may have its own port. The minimum version is the same for all gateways of an NFS cluster.

import type { Shape } from "#api/contract/shape.ts";
import type { PlacementSpec } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { byCurrentHost } from "#node/services/own-settings.ts";
import { namesOf } from "#node/services/placed-report.ts";
import { formatFor } from "#version/formats.ts";
import type { enableNfsRequest } from "./contract.ts";
import { nfsKind } from "./kind.ts";
import { clustersById, clustersOf } from "./nfs-clusters.ts";
import { type NfsSpec, refuseVirtualPort } from "./spec.ts";

/**
 * The spec's field `ports` after a request for `hosts`. `isForHostsOnly` is true if the request names some gateways of
 * an NFS cluster but not all, so that the cluster's port stays. Throws USAGE, MEMBERS_NOT_UPGRADED.
 */
export function ownPortsAfter(
  cluster: MemberContext,
  request: Shape<typeof enableNfsRequest>,
  hosts: readonly PeerId[],
  before: NfsSpec | null,
  { targets, count }: PlacementSpec,
): { readonly isForHostsOnly: boolean; readonly fields: Pick<NfsSpec, "ports"> } {
  const { cluster_id: id, bind_port: port, v4_min_version: minVersion } = request;
  const common = clustersById(before).get(id);
  const clusters = clustersOf(before);
  const hasOthers =
    count > targets.length ||
    targets.some((peer) => !hosts.includes(peer) && clusters.get(peer)?.cluster === id);
  const isNamed = request.targets.length > 0;
  const joins = targets.some((peer) => !clusters.has(peer));
  if (
    common !== undefined &&
    hasOthers &&
    (isNamed || joins) &&
    (minVersion ?? common.minVersion) !== common.minVersion
  ) {
    throw new MicrocephError(
      "USAGE",
      `all gateways of the NFS cluster ${id} must have the same minimum version, which is 4.${common.minVersion}`,
      {
        // No button: the page cannot change the settings of NFS gateways.
        hint: `Omit --v4-min-version. To change the version for all of them, run \`microceph enable nfs --cluster-id ${id} --v4-min-version ${minVersion}\` on a member that has one of these gateways.`,
      },
    );
  }
  const isForHostsOnly = common !== undefined && hasOthers && isNamed;
  const ports = before === null ? {} : byCurrentHost(cluster, nfsKind, before, before.ports);
  for (const peer of port === undefined || (!isNamed && request.count !== undefined) ? [] : hosts) {
    if (port !== undefined && isForHostsOnly && port !== common.port) ports[peer] = port;
    else delete ports[peer];
  }
  if (Object.keys(ports).length === 0) return { isForHostsOnly, fields: {} };
  requireFormat(formatOf(cluster), formatFor.memberGateways, "a port for a single NFS gateway");
  return { isForHostsOnly, fields: { ports } };
}

/** Throws USAGE if an NFS gateway has one of the virtual IP's ports. */
export function refuseGatewayPorts(
  cluster: MemberContext,
  spec: NfsSpec | null,
  virtualPorts: readonly number[],
): void {
  for (const { port } of clustersById(spec).values()) refuseVirtualPort(port, virtualPorts);
  const own = spec === null ? {} : byCurrentHost(cluster, nfsKind, spec, spec.ports);
  for (const [peer, port] of Object.entries(own))
    refuseVirtualPort(port, virtualPorts, namesOf(cluster, [peer as PeerId])[0]);
}
