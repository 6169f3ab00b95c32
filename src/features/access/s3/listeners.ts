// How a request changes the ports and certificates of the cluster, or of single members.

import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { type GivenCertificate, recipients, unusedDigests, withCertificate } from "./gateway-certificates.ts";
import {
  clusterPorts,
  commonCertificate,
  defaultPort,
  defaultTlsPort,
  type GatewayPorts,
  type GatewaySpec,
  type OwnPorts,
  portsOn,
} from "./spec.ts";

/** What a request says about the listeners. Everything that it omits stays as it is. */
export interface ListenerChange {
  readonly port?: number | undefined;
  readonly tlsPort?: number | undefined;
  /** True serves HTTPS with the given or the current certificate, and HTTP only at `port`. False serves only HTTP. */
  readonly ssl?: boolean | undefined;
  /** Adds HTTPS, and keeps HTTP. */
  readonly https?: boolean | undefined;
  readonly given?: Pick<GivenCertificate, "digest" | "renewed"> | undefined;
  /** The digest of a new common certificate from the cluster's authority. */
  readonly issued?: string | undefined;
}

/** The ports that a request sets. Throws USAGE. */
function requestedPorts(
  current: GatewayPorts,
  { port, tlsPort, ssl, https, given }: ListenerChange,
): OwnPorts {
  if (ssl === false) return { port: port ?? defaultPort, tlsPort: null };
  const hasTls = current.tlsPort !== null;
  const nextTlsPort = tlsPort ?? current.tlsPort ?? defaultTlsPort;
  if (given === undefined && !hasTls && !https) {
    if (ssl) throw new MicrocephError("USAGE", "HTTPS was requested, but the gateway has no certificate yet");
    // MicroCeph ignores the HTTPS port without a certificate. That is safe only if the request also asks for HTTP.
    if (tlsPort !== undefined && port === undefined)
      throw new MicrocephError("USAGE", "--ssl-port requires a certificate, or --https");
  }
  if (given !== undefined || ssl) return { port: port ?? null, tlsPort: nextTlsPort };
  const setsTlsPort = hasTls ? tlsPort !== undefined : https;
  return { ...(port !== undefined && { port }), ...(setsTlsPort && { tlsPort: nextTlsPort }) };
}

/** Sets the cluster's ports and the common certificate. */
export function withCommon(
  { tls: _, sharedCertificate: __, ...spec }: GatewaySpec,
  { port, tlsPort }: GatewayPorts,
  certificate: string | undefined,
): GatewaySpec {
  if (certificate === undefined) return { ...spec, port };
  if (tlsPort === null) return { ...spec, port, sharedCertificate: certificate };
  return { ...spec, port, tls: { port: tlsPort, certificate } };
}

const servesTls = (spec: GatewaySpec, peer: PeerId): boolean => portsOn(spec, peer).tlsPort !== null;

function without<Value>(record: Readonly<Record<string, Value>> = {}, keys: readonly string[]) {
  return Object.fromEntries(Object.entries(record).filter(([key]) => !keys.includes(key)));
}

export interface Hosts {
  /** The members that have a gateway after the request. */
  readonly hosts: readonly PeerId[];
  /** The members in `hosts` to which this request adds a gateway. */
  readonly added: readonly PeerId[];
}

/**
 * Changes the cluster's settings. Members keep their own settings, except that `local` gives up those that the request
 * sets. Throws USAGE.
 */
export function changeCluster(
  before: GatewaySpec,
  change: ListenerChange,
  { hosts, added, local }: Hosts & { readonly local: PeerId | null },
): GatewaySpec {
  const requested = requestedPorts(clusterPorts(before), change);
  const ports = { ...clusterPorts(before), ...requested };
  const { given } = change;
  let spec = before;
  const own = local === null ? undefined : before.ports?.[local];
  if (local !== null && own !== undefined) {
    const losesCertificate = given !== undefined && own.tlsPort !== undefined;
    spec = {
      ...before,
      ports: { ...before.ports, [local]: without(own, Object.keys(requested)) },
      certificates: without(before.certificates, losesCertificate ? [local] : []),
    };
  }
  spec = withCommon(spec, ports, change.issued ?? commonCertificate(before) ?? given?.digest);
  if (given === undefined || spec.tls === undefined) return spec;
  const { ports: ownPorts = {}, certificates = {} } = spec;
  const followers = hosts.filter(
    (peer) => servesTls(spec, peer) && !(ownPorts[peer]?.tlsPort !== undefined && peer in certificates),
  );
  const running = followers.filter((peer) => !added.includes(peer));
  const to = recipients(
    spec,
    running,
    followers.filter((peer) => added.includes(peer)),
    given.renewed,
  );
  const changed = withCertificate(spec, followers, { ...given, to, port: spec.tls.port });
  return {
    ...spec,
    ...changed,
    certificates: { ...without(certificates, followers), ...changed.certificates },
  };
}

/** Changes the settings of the named members, and of no other gateway. Throws USAGE. */
export function changeMembers(
  before: GatewaySpec,
  change: ListenerChange,
  hosts: readonly PeerId[],
  named: readonly PeerId[],
): GatewaySpec {
  const ports = { ...before.ports };
  for (const peer of named)
    ports[peer] = { ...ports[peer], ...requestedPorts(portsOn(before, peer), change) };
  const spec = withCommon(
    { ...before, ports },
    clusterPorts(before),
    change.issued ?? commonCertificate(before),
  );
  return change.given === undefined ? spec : withOwnCertificate(spec, change.given, hosts, named);
}

/** Gives a certificate to members that serve HTTPS. The other gateways keep theirs, even one that it renews. */
export function withOwnCertificate(
  spec: GatewaySpec,
  { digest, renewed }: Pick<GivenCertificate, "digest" | "renewed">,
  hosts: readonly PeerId[],
  named: readonly PeerId[],
): GatewaySpec {
  const { certificates, ...rest } = spec;
  const encrypted = hosts.filter((peer) => servesTls(spec, peer));
  if (spec.tls === undefined) {
    const own = { ...certificates, ...Object.fromEntries(named.map((peer) => [peer, digest])) };
    // The only HTTPS gateway among several keeps its certificate to itself.
    const isCommon =
      (encrypted.length > 1 || hosts.length === 1) &&
      encrypted.every((peer) => (own[peer] ?? spec.sharedCertificate) === digest);
    return isCommon ? { ...rest, sharedCertificate: digest } : { ...rest, certificates: own };
  }
  const others = encrypted.filter((peer) => !named.includes(peer));
  const given = { digest, renewed: unusedDigests(spec, others, renewed), to: named, port: spec.tls.port };
  return { ...rest, ...withCertificate(spec, encrypted, given) };
}

/** Returns these members to the cluster's ports, except where that would end HTTPS or open HTTP beside it. */
export function inheritPorts(spec: GatewaySpec, named: readonly PeerId[]): GatewaySpec {
  const common = clusterPorts(spec);
  const inheriting = named.filter((peer) => {
    const { port, tlsPort } = portsOn(spec, peer);
    return tlsPort === null || (common.tlsPort !== null && (port !== null || common.port === null));
  });
  return { ...spec, ports: without(spec.ports, inheriting) };
}

/** If all gateways have the same ports, makes these the cluster's ports. No gateway changes. */
export function unify(spec: GatewaySpec, hosts: readonly string[]): GatewaySpec {
  const [first] = hosts;
  if (first === undefined) return spec;
  const ports = portsOn(spec, first);
  const isAlike = ({ port, tlsPort }: GatewayPorts): boolean =>
    port === ports.port && tlsPort === ports.tlsPort;
  if (!hosts.every((peer) => isAlike(portsOn(spec, peer)))) return spec;
  return withCommon({ ...spec, ports: {} }, ports, commonCertificate(spec) ?? spec.certificates?.[first]);
}

/** Removes the entries that have no effect. */
export function tidy(spec: GatewaySpec): GatewaySpec {
  const { ports = {}, certificates = {}, binds = {}, sharedCertificate, ...rest } = spec;
  const ownPorts = Object.entries(ports).filter(([, own]) => Object.keys(own).length > 0);
  const ownCertificates = Object.entries(certificates).filter(
    ([peer, digest]) => portsOn(spec, peer).tlsPort !== null && digest !== spec.tls?.certificate,
  );
  const isShared = ownPorts.some(([peer, { tlsPort }]) => tlsPort != null && !(peer in certificates));
  return {
    ...rest,
    ...(ownCertificates.length > 0 && { certificates: Object.fromEntries(ownCertificates) }),
    ...(ownPorts.length > 0 && { ports: Object.fromEntries(ownPorts) }),
    ...(Object.keys(binds).length > 0 && { binds }),
    ...(isShared && sharedCertificate !== undefined && { sharedCertificate }),
  };
}
