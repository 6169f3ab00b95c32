import type { Shape } from "../../api/contract/shape.ts";
import { isUnanswered } from "../../ceph/command/words.ts";
import type { CertificatePair } from "../../control/decisions.ts";
import { parseCertificate } from "../../control/services/given-certificate.ts";
import {
  defaultTlsPort,
  ingressPorts,
  type PlacedService,
  type Spec,
} from "../../control/services/placed-spec.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { assertNobodyAnswers } from "../../features/ingress/address-use.ts";
import { commonAddress } from "../../features/ingress/parse-virtual-ip.ts";
import { clustersById } from "../../features/nfs/nfs-clusters.ts";
import { exportsOf, refuseHiddenClients } from "../../features/nfs/stored-exports.ts";
import { keepCertificate, readCertificate } from "../../features/s3/certificate-store.ts";
import {
  type GivenCertificate,
  notShownBy,
  recipients,
  renews,
  withCertificate,
} from "../../features/s3/gateway-certificates.ts";
import type {
  certificateRequest,
  disableServiceRequest,
  enableGatewayRequest,
  enableIngressRequest,
  enableMirrorRequest,
} from "../../features/services/contract.ts";
import { canonicalAddress } from "../../ids/address.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { addressIn } from "../interface-facts.ts";
import { namedMembers } from "../member/cluster-report.ts";
import type { MemberContext } from "../member/member-context.ts";
import type { NodeContext } from "../node-context.ts";
import { checkGatewayRoom } from "../pool-places.ts";
import { resolveNode } from "../resolve-node.ts";
import { commandsOf, runtimeOf } from "../runtime-of.ts";
import {
  defaultNfsPort,
  defaultPort,
  type FollowedService,
  hostsOf,
  namesOf,
  specOf,
} from "./placed-report.ts";

const secretMs = 20_000;
const roomMs = 20_000;
/** How many stand ready for the common address when nothing else is said. */
export const defaultIngress = 2;

/**
 * Configure S3 gateways. With a certificate they speak TLS, and, as in MicroCeph, only that unless a port is given. Throws
 * NOT_FOUND, AMBIGUOUS_NODE, USAGE, OSD_NEEDED. @returns what the job waits for
 */
export async function configureGateways(
  daemon: NodeContext,
  asked: Shape<typeof enableGatewayRequest>,
  signal: AbortSignal,
): Promise<FollowedService> {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, "rgw");
  const targets = targetsOf(cluster, asked, before ?? { targets: [], count: 0 });
  const { commands } = cluster.deps.cephNode;
  if (before === null && commands !== null) {
    await checkGatewayRoom(commands, { deadlineMs: roomMs, signal }).catch((error: unknown) => {
      // What is wanted can be said before Ceph is there.
      if (!isUnanswered(error)) throw error;
    });
  }
  return gatewaysOn(daemon, targets, asked, signal);
}

async function gatewaysOn(
  daemon: NodeContext,
  targets: readonly PeerId[],
  asked: Shape<typeof enableGatewayRequest>,
  signal: AbortSignal,
): Promise<FollowedService> {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, "rgw") ?? { port: defaultPort, targets: [], count: 0 };
  const pair = givenPair(asked);
  const tlsPort = asked.ssl_port ?? before.tls?.port ?? defaultTlsPort;
  if (pair === null && before.tls === undefined && asked.ssl_port !== undefined) {
    throw new MicrocephError("USAGE", "--ssl-port requires a certificate");
  }
  const port = asked.port ?? (pair === null ? before.port : null);
  refuseOwnPorts(daemon, port, pair === null ? undefined : tlsPort);
  if (port === tlsPort && (pair !== null || before.tls !== undefined)) {
    throw new MicrocephError("USAGE", `port ${port} cannot be used for both HTTP and HTTPS`);
  }
  const given = pair === null ? undefined : await keep(daemon, pair, signal);
  const running = hostsOf(cluster, "rgw");
  const added = targets.filter((peer) => !running.includes(peer));
  const hosts = [...running, ...added];
  const certificate = given ?? (before.tls && { digest: before.tls.certificate, renewed: [] });
  const named = asked.targets.map((node) => resolveNode(node, namedMembers(cluster)).id);
  const to = given ? recipients(before, running, [...named, ...added], given.renewed) : added;
  return putSpec(cluster, "rgw", {
    port,
    targets: [...targets],
    count: asked.count ?? before.count,
    ...zoneOf(asked.zone, before.zone),
    ...(certificate && withCertificate(before, hosts, { ...certificate, to, port: tlsPort })),
  });
}

/** Before a spec names it: whoever places a gateway reads it. */
async function keep(
  daemon: NodeContext,
  given: CertificatePair,
  signal: AbortSignal,
): Promise<Pick<GivenCertificate, "digest" | "renewed">> {
  const cluster = runtimeOf(daemon);
  const [ceph, call] = [commandsOf(cluster), { deadlineMs: secretMs, signal }];
  const pair = parseCertificate(given, daemon.now());
  const { tls, certificates = {} } = specOf(cluster, "rgw") ?? {};
  const renewed: string[] = [];
  for (const digest of new Set(tls && [tls.certificate, ...Object.values(certificates)])) {
    const earlier = await readCertificate(ceph, digest, call);
    if (!earlier || renews(pair.certificate, earlier.certificate)) renewed.push(digest);
  }
  return { digest: await keepCertificate(ceph, pair, call), renewed };
}

/** A certificate and its key as they were given, unread; null where none was. Throws USAGE for one alone. */
export function givenPair({
  ssl_certificate: certificate,
  ssl_private_key: key,
}: Pick<Shape<typeof enableGatewayRequest>, "ssl_certificate" | "ssl_private_key">): CertificatePair | null {
  if ((certificate === undefined) !== (key === undefined)) {
    throw new MicrocephError("USAGE", "a certificate and its private key must be given together");
  }
  return certificate === undefined || key === undefined ? null : { certificate, key };
}

/** Have the gateway of one member, or all, show another certificate. Throws NOT_FOUND where none is wanted, USAGE. */
export async function setCertificate(
  daemon: NodeContext,
  { node, ...pair }: Shape<typeof certificateRequest>,
  signal: AbortSignal,
): Promise<FollowedService> {
  const cluster = runtimeOf(daemon);
  const current = (): Spec<"rgw"> => {
    const spec = specOf(cluster, "rgw");
    if (spec === null)
      throw new MicrocephError("NOT_FOUND", "the rgw service is not enabled", {
        hint: "Enable it first with `microceph enable rgw`, which also accepts a certificate.",
      });
    return spec;
  };
  const { port, targets, tls } = current();
  const hosts = hostsOf(cluster, "rgw");
  const host = node === undefined ? undefined : resolveNode(node, namedMembers(cluster));
  if (host !== undefined && !hosts.includes(host.id)) {
    throw new MicrocephError("NOT_FOUND", `${host.name} has no S3 gateway`, {
      hint: "Run `microceph status` to see the services of each member.",
    });
  }
  // Gateways speak TLS all or none, so the first certificate is everyone's.
  if (host === undefined || tls === undefined) {
    return gatewaysOn(daemon, targets, { targets: [], ...(port === null ? {} : { port }), ...pair }, signal);
  }
  const given = { certificate: pair.ssl_certificate, key: pair.ssl_private_key };
  const kept = await keep(daemon, given, signal);
  const before = current();
  const { certificates: _, ...spec } = before;
  // Other gateways keep theirs, also one that it renews.
  const others = hosts.filter((peer) => peer !== host.id);
  const renewed = notShownBy(before, others, kept.renewed);
  return putSpec(cluster, "rgw", {
    ...spec,
    ...withCertificate(before, hosts, { ...kept, renewed, to: [host.id], port: tls.port }),
  });
}

/**
 * Configure one address before the gateways. Throws NOT_FOUND, USAGE, ADDRESS_IN_USE, NFS_CLIENTS_HIDDEN. @returns what the
 * job waits for
 */
export async function configureIngress(
  daemon: NodeContext,
  asked: Shape<typeof enableIngressRequest>,
  signal: AbortSignal,
): Promise<FollowedService> {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, "ingress");
  const networks = [
    ...cluster.deps.interfaces().map(({ cidr }) => cidr),
    cluster.publicNetwork() ?? [],
  ].flat();
  const { vip, prefix } = commonAddress(asked.vip, before, networks);
  // Without a word of where, it is not here but wherever it fits.
  const targets = targetsOf(cluster, asked, { targets: before?.targets ?? [], count: defaultIngress });
  const port = asked.port ?? before?.port ?? defaultPort;
  const tlsPort = asked.ssl_port ?? before?.tlsPort ?? defaultTlsPort;
  const { fronts, nfsPort } = frontsOf(asked, before);
  refuseOwnPorts(daemon, port, tlsPort, nfsPort);
  if (nfsPort !== undefined) refuseHiddenClients(exportsOf(cluster.document.view().services));
  const nfs = clustersById(specOf(cluster, "nfs"));
  if (nfsPort !== undefined && nfs.size > 1) {
    throw new MicrocephError(
      "USAGE",
      `the virtual IP can serve only one NFS cluster, but ${[...nfs.keys()].join(" and ")} exist; remove the others with: microceph disable nfs --all --cluster-id ID`,
    );
  }
  for (const one of nfs.values()) refusePort(one.port, ingressPorts({ port, tlsPort, nfsPort }));
  if (nfsPort === port || nfsPort === tlsPort) {
    throw new MicrocephError("USAGE", `port ${nfsPort} cannot be used for both S3 and NFS`);
  }
  if (port === tlsPort)
    throw new MicrocephError("USAGE", `port ${port} cannot be used for both HTTP and HTTPS`);
  const members = namedMembers(cluster);
  const owner = members.find(({ id }) => cluster.addressesOf(id).includes(vip));
  if (owner !== undefined) {
    throw new MicrocephError("ADDRESS_IN_USE", `${vip} is already assigned to ${owner.name}`);
  }
  const near = members.filter(({ id }) => addressIn(cluster.addressesOf(id), `${vip}/${prefix}`) !== null);
  if (near.length === 0)
    throw new MicrocephError("USAGE", `no member has an address in the network of ${vip}/${prefix}`);
  // Who has it already by our own doing is no stranger.
  if (before === null || canonicalAddress(before.vip) !== vip) await assertNobodyAnswers(vip, signal);
  const count = asked.count ?? before?.count ?? (targets.length > 0 ? 0 : defaultIngress);
  const zone = zoneOf(asked.zone, before?.zone);
  const of = { ...(fronts === undefined ? {} : { fronts }), ...(nfsPort === undefined ? {} : { nfsPort }) };
  return putSpec(cluster, "ingress", { vip, prefix, port, tlsPort, targets, count, ...zone, ...of });
}

/** Whose address it is to be, as the document has it. */
function frontsOf(
  asked: Pick<Shape<typeof enableIngressRequest>, "services" | "nfs_port">,
  before: Spec<"ingress"> | null,
): Pick<Spec<"ingress">, "fronts" | "nfsPort"> {
  const { services, nfs_port } = asked;
  const nfsPort = nfs_port ?? before?.nfsPort ?? defaultNfsPort;
  if (services === undefined) {
    const isOf = before?.nfsPort !== undefined;
    return { fronts: before?.fronts, nfsPort: isOf ? nfsPort : undefined };
  }
  return {
    fronts: (["rgw", "dashboard"] as const).filter((one) => services.includes(one)),
    nfsPort: services.includes("nfs") ? nfsPort : undefined,
  };
}

/** Configure daemons that copy the images of other sites to here, or folders to there. Throws NOT_FOUND, AMBIGUOUS_NODE. */
export function configureMirrors(
  daemon: NodeContext,
  service: "rbd-mirror" | "cephfs-mirror",
  asked: Shape<typeof enableMirrorRequest>,
): FollowedService {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, service) ?? { targets: [], count: 0 };
  const count = asked.count ?? before.count;
  return putSpec(cluster, service, {
    targets: targetsOf(cluster, asked, before),
    count,
    ...zoneOf(asked.zone, before.zone),
  });
}

/**
 * Those named now and before; as in MicroCeph, without a word of where, here. A number is one in all: where more were
 * named before, those names stand no longer. Throws USAGE for more names than that number.
 */
export function targetsOf(
  cluster: MemberContext,
  asked: { readonly targets: readonly string[]; readonly count?: number | undefined },
  before: { readonly targets: readonly PeerId[]; readonly count: number },
): PeerId[] {
  const named = [...new Set(asked.targets.map((node) => resolveNode(node, namedMembers(cluster)).id))];
  const { count } = asked;
  if (count !== undefined && named.length > count) {
    throw new MicrocephError("USAGE", `${named.length} members are specified, but --count is only ${count}`);
  }
  const here = named.length === 0 && count === undefined && before.count === 0 ? [cluster.self] : [];
  const all = [...new Set([...before.targets, ...named, ...here])].sort();
  return count !== undefined && all.length > count ? named.sort() : all;
}

/** The zone in which those are that nobody names: as before when nothing is said, "*" for anywhere. */
export function zoneOf(asked: string | undefined, before: string | undefined): { zone?: string } {
  const zone = asked ?? before;
  return zone === undefined || zone === "*" ? {} : { zone };
}

/** Both may run on one host, and NFS gateways listen on all of its addresses. */
export function refusePort(nfs: number | undefined, ingress: readonly number[]): void {
  if (nfs === undefined || !ingress.includes(nfs)) return;
  throw new MicrocephError(
    "USAGE",
    `NFS gateways and ingress cannot both listen on port ${nfs}: move the gateways to another port (enable nfs --bind-port 12049)`,
  );
}

/** What listens on every member by our own doing: a gateway there would never start. */
export function refuseOwnPorts(daemon: NodeContext, ...ports: readonly (number | null | undefined)[]): void {
  const own: readonly (readonly [number, string])[] = [
    [3300, "Ceph's monitors"],
    [6789, "Ceph's monitors"],
    [daemon.settings.meshPort, "microcephd"],
  ];
  const taken = own.find(([port]) => ports.includes(port));
  if (taken !== undefined) throw new MicrocephError("USAGE", `port ${taken[0]} is reserved for ${taken[1]}`);
}

/** Throws NOT_FOUND for a member, or this one, that was not asked for by name. */
export function disablePlaced(
  daemon: NodeContext,
  service: PlacedService,
  asked: Shape<typeof disableServiceRequest>,
): FollowedService {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, service);
  if (before === null)
    throw new MicrocephError("NOT_FOUND", `the ${service} service is not enabled`, {
      hint: "There is nothing to disable. `microceph status` shows the services of each member.",
    });
  if (asked.all) return putSpec(cluster, service, null);
  const named = asked.targets.map((node) => resolveNode(node, namedMembers(cluster)));
  const gone = named.length === 0 ? [{ id: cluster.self, name: daemon.settings.name }] : named;
  const stranger = gone.find(({ id }) => !before.targets.includes(id));
  if (stranger !== undefined) {
    const hint =
      before.count > 0
        ? `Instances are placed automatically (--count ${before.count}). Stop them with \`microceph disable ${service} --all\`, or change their number with \`microceph enable ${service} --count N\`.`
        : `The service is enabled on ${namesOf(cluster, before.targets).join(", ")}. Choose a member with --target, or use --all.`;
    throw new MicrocephError(
      "NOT_FOUND",
      `the ${service} service was not enabled on ${stranger.name} by name`,
      { hint },
    );
  }
  const targets = before.targets.filter((peer) => gone.every(({ id }) => id !== peer));
  const isLeft = targets.length > 0 || before.count > 0;
  const followed = putSpec(cluster, service, isLeft ? { ...before, targets } : null);
  // Those that stay may wait for something else for long. Where a number is wanted, one of these may keep its own.
  return before.count > 0 ? followed : { ...followed, off: gone.map(({ id }) => id) };
}

export function putSpec<Service extends PlacedService>(
  cluster: MemberContext,
  service: Service,
  spec: Spec<Service> | null,
): { readonly service: Service; readonly after: number } {
  cluster.document.setService(service, spec as Json);
  cluster.wake(service);
  // What was refused before is no answer to this.
  return { service, after: cluster.journal.head()?.revision ?? 0 };
}
