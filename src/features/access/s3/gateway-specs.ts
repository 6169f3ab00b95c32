// The desired state of the S3 gateways after a request. Nothing here writes it.

import type { Shape } from "#api/contract/shape.ts";
import { withoutSettingsOf } from "#control/services/own-settings.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { byCurrentHost, hostsUnder } from "#node/services/own-settings.ts";
import { namesOf, specOf } from "#node/services/placed-report.ts";
import { refuseOwnPorts, targetsOf, zoneOf } from "#node/services/placed-services.ts";
import { formatFor } from "#version/formats.ts";
import type { enableGatewayRequest } from "./contract.ts";
import { s3Kind } from "./kind.ts";
import {
  changeCluster,
  changeMembers,
  inheritPorts,
  type ListenerChange,
  tidy,
  unify,
  withCommon,
  withOwnCertificate,
} from "./listeners.ts";
import {
  clusterPorts,
  commonCertificate,
  configOn,
  defaultPort,
  defaultTlsPort,
  type GatewaySpec,
  isLoopback,
  portsOn,
} from "./spec.ts";

export type EnableRequest = Shape<typeof enableGatewayRequest>;
export type Given = NonNullable<ListenerChange["given"]>;

/** The stored spec, with the members' own settings under the members that use them now. */
export function currentSpec(cluster: MemberContext): GatewaySpec {
  const spec = specOf(cluster, s3Kind);
  if (spec === null) return { port: defaultPort, targets: [], count: 0 };
  const binds = Object.entries(spec.binds ?? {}).filter(([peer]) => spec.targets.includes(peer as PeerId));
  return tidy({
    ...spec,
    ports: byCurrentHost(cluster, s3Kind, spec, spec.ports),
    certificates: byCurrentHost(cluster, s3Kind, spec, spec.certificates),
    binds: Object.fromEntries(binds),
  });
}

/** Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE, MEMBERS_NOT_UPGRADED. */
export function specAfterEnabling(
  daemon: NodeContext,
  request: EnableRequest,
  certificates: Pick<ListenerChange, "given" | "issued">,
): GatewaySpec {
  const cluster = runtimeOf(daemon);
  const { zone, ...before } = currentSpec(cluster);
  const { port, ssl_port: tlsPort, ssl, https, count, bind_address: address } = request;
  if (ssl === false && (https || certificates.given))
    throw new MicrocephError("USAGE", "a request with `ssl: false` cannot have a certificate or `https`");
  const named = [...new Set(request.targets.map((node) => resolveNode(node, namedMembers(cluster)).id))];
  const running = hostsUnder(cluster, s3Kind, before);
  // Turning HTTPS on is not a request for another gateway on this node.
  const keepsPlacement =
    https &&
    named.length === 0 &&
    count === undefined &&
    address === undefined &&
    specOf(cluster, s3Kind) !== null;
  const local = named.length > 0 || count !== undefined || keepsPlacement ? null : cluster.self;
  const pinned = address !== undefined && local !== null ? [local] : named;
  const targets = keepsPlacement ? before.targets : targetsOf(cluster, { targets: pinned, count }, before);
  const placement = {
    targets,
    count: count ?? countBeside(before, running, targets),
    ...zoneOf(request.zone, zone),
  };
  const hosts = hostsUnder(cluster, s3Kind, placement);
  const change = { port, tlsPort, ssl, https, ...certificates };
  const isBare =
    count === undefined && !https && !certificates.given && (port ?? tlsPort ?? ssl) === undefined;
  let spec: GatewaySpec;
  if (named.length === 0) {
    const added = hosts.filter((peer) => !running.includes(peer));
    spec = changeCluster(before, change, { hosts, added, local });
  } else spec = isBare ? inheritPorts(before, named) : changeMembers(before, change, hosts, named);
  if (https && hosts.length > 0 && hosts.every((peer) => portsOn(spec, peer).tlsPort === null)) {
    const names = namesOf(cluster, hosts);
    throw new MicrocephError(
      "USAGE",
      `the cluster's settings cannot turn HTTPS on, because it is turned off for each gateway (${names.join(", ")})`,
      {
        // No button: the page cannot change the settings of one gateway.
        hint: `Run \`microceph enable rgw --https --target ${names.join(" --target ")}\`, or change the placement policy.`,
      },
    );
  }
  const rebound = local === null ? named : [local];
  // As in MicroCeph, a request without an address means all addresses. MicroCeph has neither a count nor `https`.
  const keepsBinds = address === undefined && (count !== undefined || https);
  if (!keepsBinds) spec = { ...spec, binds: bindsAfter(cluster, spec, rebound, address) };
  const describesAll = isUnplaced(before) || (count === named.length && named.length > 0);
  const retired = placement.count > targets.length ? [] : running.filter((peer) => !hosts.includes(peer));
  return checked(daemon, { ...withoutSettingsOf(s3Kind, spec, retired), ...placement }, describesAll);
}

const isUnplaced = ({ targets, count }: GatewaySpec): boolean => targets.length + count === 0;

/** The count at which new targets displace no gateway that the cluster has placed. */
function countBeside(before: GatewaySpec, running: readonly PeerId[], targets: readonly PeerId[]): number {
  if (before.count <= before.targets.length) return before.count;
  const added = targets.filter((peer) => !running.includes(peer)).length;
  return Math.max(before.count, Math.min(before.count, running.length) + added);
}

/** Throws USAGE unless the address belongs to each of the members. */
function bindsAfter(
  cluster: MemberContext,
  spec: GatewaySpec,
  members: readonly PeerId[],
  requested: string | undefined,
): Record<string, string> {
  const binds = Object.entries(spec.binds ?? {}).filter(([peer]) => !members.includes(peer as PeerId));
  const address = requested && canonicalAddress(requested);
  if (address === undefined || ["0.0.0.0", "::"].includes(address)) return Object.fromEntries(binds);
  if (members.length === 0)
    throw new MicrocephError(
      "USAGE",
      "an address belongs to one member, so --bind-address with --count also needs --target",
    );
  for (const peer of members) {
    const own = cluster.addressesOf(peer);
    if (!isLoopback(address) && !own.includes(address)) {
      throw new MicrocephError(
        "USAGE",
        `${address} is not assigned to any interface of ${namesOf(cluster, [peer]).join()}. Its addresses are: ${own.join(", ")}`,
      );
    }
  }
  return Object.fromEntries([...binds, ...members.map((peer) => [peer, address])]);
}

/**
 * Gives each of these members a gateway with its own listeners. No other gateway changes or moves. Throws USAGE,
 * MEMBERS_NOT_UPGRADED.
 */
export function specWithMembers(
  daemon: NodeContext,
  changes: ReadonlyMap<PeerId, ListenerChange>,
): GatewaySpec {
  const cluster = runtimeOf(daemon);
  const before = currentSpec(cluster);
  const running = hostsUnder(cluster, s3Kind, before);
  const targets = [...new Set([...before.targets, ...changes.keys()])].sort();
  let spec = { ...before, targets, count: countBeside(before, running, targets) };
  const hosts = hostsUnder(cluster, s3Kind, spec);
  for (const [peer, change] of changes) spec = changeMembers(spec, change, hosts, [peer]);
  return checked(daemon, spec, isUnplaced(before));
}

/**
 * Replaces the certificate of `host`. Without a host, it replaces the local gateway's own certificate if it has one,
 * and otherwise the common one. A gateway without HTTPS gains it, and keeps HTTP. Throws USAGE, MEMBERS_NOT_UPGRADED.
 */
export function specWithCertificate(
  daemon: NodeContext,
  host: PeerId | undefined,
  given: Given,
): GatewaySpec {
  const cluster = runtimeOf(daemon);
  const before = currentSpec(cluster);
  const hosts = hostsUnder(cluster, s3Kind, before);
  const peer = host ?? (before.certificates?.[cluster.self] === undefined ? undefined : cluster.self);
  const replaced = before.certificates?.[cluster.self] ?? commonCertificate(before) ?? "";
  const meant = hosts.filter((one) => given.renewed.includes(configOn(before, one).tls?.certificate ?? ""));
  if (host === undefined && meant.length > 0 && !given.renewed.includes(replaced)) {
    const names = namesOf(cluster, meant);
    throw new MicrocephError(
      "USAGE",
      `the host names of the new certificate match only the gateway on ${names.join(", ")}, but without --target it would replace another certificate`,
      { hint: `Repeat the command with --target ${names[0]}. Nothing was changed.` },
    );
  }
  if (peer === undefined) {
    const { port, tlsPort } = clusterPorts(before);
    const ports = { port, tlsPort: commonCertificate(before) === undefined ? defaultTlsPort : tlsPort };
    return checked(daemon, withCommon(before, ports, given.digest), false);
  }
  const hasTls = portsOn(before, peer).tlsPort !== null;
  const spec = hasTls ? before : changeMembers(before, { https: true }, hosts, [peer]);
  return checked(daemon, withOwnCertificate(spec, given, hosts, [peer]), false);
}

/**
 * The spec as it is stored. If a request `describesAll` gateways, and they have the same ports, these become the
 * cluster's ports. Throws USAGE, MEMBERS_NOT_UPGRADED.
 */
function checked(daemon: NodeContext, requested: GatewaySpec, describesAll: boolean): GatewaySpec {
  const cluster = runtimeOf(daemon);
  const hosts = hostsUnder(cluster, s3Kind, requested);
  const format = formatOf(cluster);
  const hasOwnPorts = format >= formatFor.memberGateways;
  // A gateway that is not placed yet will get the cluster's ports, which the empty ID stands for.
  const affected = requested.count > hosts.length && !describesAll ? [...hosts, ""] : hosts;
  const unified = describesAll || !hasOwnPorts ? unify(requested, affected) : requested;
  // A member that is configured to serve only HTTPS keeps doing so when the cluster's settings change.
  const encrypted = Object.entries(requested.ports ?? {}).filter(
    ([, own]) => hasOwnPorts && own.port === null,
  );
  const spec = tidy({ ...unified, ports: { ...unified.ports, ...Object.fromEntries(encrypted) } });
  for (const { port, tlsPort } of [clusterPorts(spec), ...hosts.map((peer) => portsOn(spec, peer))]) {
    refuseOwnPorts(daemon, port, tlsPort);
    if (port === tlsPort)
      throw new MicrocephError("USAGE", `port ${port} cannot be used for both HTTP and HTTPS`);
  }
  const unpinned = hosts.filter((peer) => spec.binds?.[peer] !== undefined && !spec.targets.includes(peer));
  if (unpinned.length > 0) {
    const names = namesOf(cluster, unpinned);
    throw new MicrocephError(
      "USAGE",
      `the S3 gateway on ${names.join(", ")} is bound to an address of its host, so the cluster cannot move it`,
      {
        hint: `Add ${names.map((name) => `--target ${name}`).join(" ")} to keep that gateway where it is. Nothing was changed.`,
      },
    );
  }
  if (spec.ports !== undefined || spec.binds !== undefined)
    requireFormat(format, formatFor.memberGateways, "a port, HTTPS or an address for a single S3 gateway");
  return spec;
}
