import type { Shape } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { clustersById } from "#features/access/nfs/nfs-clusters.ts";
import { refuseGatewayPorts } from "#features/access/nfs/own-ports.ts";
import { defaultNfsPort } from "#features/access/nfs/spec.ts";
import { exportsOf, refuseHiddenClients } from "#features/access/nfs/stored-exports.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { defaultPort, defaultTlsPort, spareTlsPort } from "#features/access/s3/spec.ts";
import { canonicalAddress } from "#ids/address.ts";
import { isHostLocal } from "#mesh/membership/cidr.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { ClusterDeps } from "#node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers } from "#node/member/member-roles.ts";
import { refuseIfHostLocal } from "#node/network/host-local.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { specOf } from "#node/services/placed-report.ts";
import { refuseOwnPorts, targetsOf, zoneOf } from "#node/services/placed-services.ts";
import { isAddressInUse } from "./address-use.ts";
import type { enableIngressRequest } from "./contract.ts";
import { automaticCount } from "./holders.ts";
import { ingressKind } from "./kind.ts";
import { parseVirtualIp } from "./parse-virtual-ip.ts";
import { fewestHolders, type IngressSpec, ingressPorts, isCountAutomatic, type LeaseTerms } from "./spec.ts";
import { suggestAddress } from "./suggest-address.ts";

export type IngressRequest = Shape<typeof enableIngressRequest>;

/** An IPv4 address with its prefix length at which no host answers; null if none was found. */
export async function suggestFixedAddress(
  cluster: KnowsMembers & KnowsAddresses & { readonly deps: Pick<ClusterDeps, "interfaces"> },
  signal: AbortSignal,
): Promise<string | null> {
  if (isHostLocal(cluster.publicNetwork())) return null;
  return await suggestAddress({
    interfaces: cluster.deps.interfaces(),
    members: namedMembers(cluster).map(({ id }) => cluster.addressesOf(id)),
    isInUse: (address) => isAddressInUse(address, signal),
  });
}

/**
 * The desired state of the ingress after a request whose `vip` is an address or absent. It changes nothing. Throws
 * NOT_FOUND, USAGE, ADDRESS_IN_USE, NFS_CLIENTS_HIDDEN.
 * @param leased the terms on which the request's address has just been leased
 */
export async function checkIngress(
  daemon: NodeContext,
  request: IngressRequest,
  signal: AbortSignal,
  leased?: LeaseTerms,
): Promise<IngressSpec> {
  const cluster = runtimeOf(daemon);
  refuseIfHostLocal(cluster, "it cannot have a virtual IP");
  const before = specOf(cluster, ingressKind);
  const networks = [
    ...cluster.deps.interfaces().map(({ cidr }) => cidr),
    cluster.publicNetwork() ?? [],
  ].flat();
  const address = request.vip ?? before?.vip;
  if (address === undefined) {
    throw new MicrocephError("USAGE", "the cluster has no virtual IP yet, so --vip is required", {
      // No button: the page always names an address.
      hint: "To lease an address from your router, run: microceph enable ingress --vip dhcp",
    });
  }
  const { vip, prefix } = parseVirtualIp(address, before, networks);
  const lease = request.vip === undefined ? before?.lease : leased;
  // Without targets or a count, the ingress is placed automatically rather than on this node.
  const targets = targetsOf(cluster, request, { targets: before?.targets ?? [], count: fewestHolders });
  const port = request.port ?? before?.port ?? defaultPort;
  // The gateways have their spare port because another program holds the default port, which haproxy cannot open either.
  const usesSparePort = specOf(cluster, s3Kind)?.tls?.port === spareTlsPort;
  const tlsPort = request.ssl_port ?? before?.tlsPort ?? (usesSparePort ? spareTlsPort : defaultTlsPort);
  const { fronts, nfsPort: requestedNfsPort } = frontsOf(request, before);
  // A gateway that follows the virtual IP is reached there without haproxy.
  const nfsPort = specOf(cluster, nfsKind)?.followsVip ? undefined : requestedNfsPort;
  refuseOwnPorts(daemon, port, tlsPort, nfsPort);
  if (nfsPort !== undefined) refuseHiddenClients(exportsOf(cluster.document.view().services));
  const nfs = clustersById(specOf(cluster, nfsKind));
  if (nfsPort !== undefined && nfs.size > 1) {
    throw new MicrocephError(
      "USAGE",
      // No button: the page cannot disable an NFS cluster.
      `the virtual IP can serve only one NFS cluster, but there are several (${[...nfs.keys()].join(" and ")}); remove all except one with: microceph disable nfs --all --cluster-id ID`,
    );
  }
  refuseGatewayPorts(cluster, specOf(cluster, nfsKind), ingressPorts({ port, tlsPort, nfsPort }));
  if (nfsPort === port || nfsPort === tlsPort) {
    throw new MicrocephError("USAGE", `port ${nfsPort} cannot be used for both S3 and NFS`);
  }
  if (port === tlsPort)
    throw new MicrocephError("USAGE", `port ${port} cannot be used for both HTTP and HTTPS`);
  const members = namedMembers(cluster);
  const owner = members.find(({ id }) => cluster.addressesOf(id).includes(vip));
  if (owner !== undefined) {
    throw new MicrocephError(
      "ADDRESS_IN_USE",
      `${vip} is already an address of the member ${owner.name}, so it cannot be the virtual IP`,
    );
  }
  const inNetwork = members.filter(
    ({ id }) => addressIn(cluster.addressesOf(id), `${vip}/${prefix}`) !== null,
  );
  if (inNetwork.length === 0)
    throw new MicrocephError("USAGE", `no member has an address in the network of ${vip}/${prefix}`);
  // If the address is unchanged, one of our own hosts answers there.
  const isNew = before === null || canonicalAddress(before.vip) !== vip;
  if (isNew && leased === undefined && (await isAddressInUse(vip, signal)))
    throw new MicrocephError("ADDRESS_IN_USE", `the address ${vip} is already in use on the network`, {
      data: { address: vip },
    });
  const zone = zoneOf(request.zone, before?.zone);
  const fronted = {
    ...(fronts === undefined ? {} : { fronts }),
    ...(nfsPort === undefined ? {} : { nfsPort }),
  };
  const count = countOf(request, before);
  const spec = {
    vip,
    prefix,
    ...(lease && { lease }),
    port,
    tlsPort,
    targets,
    ...count,
    ...zone,
    ...fronted,
  };
  return spec.isAutomatic ? { ...spec, count: await automaticCount(cluster, spec, signal) } : spec;
}

/** Named members end an automatic count, and replace the holders that the cluster has added to the first two. */
function countOf(
  { count, targets }: Pick<IngressRequest, "count" | "targets">,
  before: IngressSpec | null,
): Pick<IngressSpec, "count" | "isAutomatic"> {
  if (count !== undefined) return { count, isAutomatic: false };
  if (before !== null && !isCountAutomatic(before)) return { count: before.count, isAutomatic: false };
  if (targets.length > 0) return { count: before === null ? 0 : fewestHolders, isAutomatic: false };
  return { count: before?.count ?? fewestHolders, isAutomatic: true };
}

/** The fields of the desired state that say which services the virtual IP serves. */
function frontsOf(
  request: Pick<IngressRequest, "services" | "nfs_port">,
  before: IngressSpec | null,
): Pick<IngressSpec, "fronts" | "nfsPort"> {
  const { services, nfs_port } = request;
  const nfsPort = nfs_port ?? before?.nfsPort ?? defaultNfsPort;
  if (services === undefined) {
    const servesNfs = before?.nfsPort !== undefined;
    return { fronts: before?.fronts, nfsPort: servesNfs ? nfsPort : undefined };
  }
  return {
    fronts: (["rgw", "dashboard"] as const).filter((one) => services.includes(one)),
    nfsPort: services.includes("nfs") ? nfsPort : undefined,
  };
}
