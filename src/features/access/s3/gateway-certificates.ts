import { X509Certificate } from "node:crypto";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { GatewaySpec } from "./spec.ts";

/** The common certificate, which the ingress also presents, and the certificates of individual gateways. */
type Certificates = Pick<GatewaySpec, "tls" | "certificates">;

export interface GivenCertificate {
  readonly digest: string;
  /** The digests of the certificates that this one replaces on every gateway that uses them. */
  readonly renewed: readonly string[];
  /** The gateways that get this certificate regardless of their current one. */
  readonly to: readonly PeerId[];
  readonly port: number;
}

/**
 * The gateways that get a new certificate regardless of their current one. As in MicroCeph, new gateways may have a
 * certificate of their own. Otherwise all gateways get it, unless they use different certificates. Throws USAGE if it
 * is unclear which gateways are meant.
 */
export function recipients(
  { certificates = {} }: Certificates,
  running: readonly PeerId[],
  named: readonly PeerId[],
  renewed: readonly string[],
): readonly PeerId[] {
  if (named.length > 0 && named.every((peer) => !running.includes(peer))) return named;
  if (!running.some((peer) => peer in certificates)) return [...new Set([...running, ...named])];
  if (named.length > 0 || renewed.length > 0) return named;
  throw new MicrocephError(
    "USAGE",
    // No button: only a command sets a certificate.
    "the gateways have different certificates, and it is unclear which one to replace, because each lists a host name that the new certificate lacks; choose a gateway with `microceph certificate set rgw --target NODE`",
  );
}

/** Returns the digests that none of these gateways uses. */
export function unusedDigests(
  { tls, certificates = {} }: Certificates,
  hosts: readonly PeerId[],
  digests: readonly string[],
): string[] {
  return digests.filter((digest) =>
    hosts.every((peer) => (certificates[peer] ?? tls?.certificate) !== digest),
  );
}

/**
 * The gateways' certificates after a change. A certificate that all `hosts` use becomes the common one, even if it was
 * set host by host.
 */
export function withCertificate(
  { tls, certificates = {} }: Certificates,
  hosts: readonly PeerId[],
  { digest, renewed, to, port }: GivenCertificate,
): Certificates {
  const after = (earlier = digest): string => (renewed.includes(earlier) ? digest : earlier);
  const certificateOf = (peer: PeerId): string =>
    to.includes(peer) ? digest : after(certificates[peer] ?? tls?.certificate);
  const certificate = hosts.every((peer) => certificateOf(peer) === digest)
    ? digest
    : after(tls?.certificate);
  const own = hosts
    .filter((peer) => certificateOf(peer) !== certificate)
    .map((peer) => [peer, certificateOf(peer)] as const);
  return {
    tls: { port, certificate },
    ...(own.length === 0 ? {} : { certificates: Object.fromEntries(own) }),
  };
}

/**
 * Whether the first certificate in `next` covers every name of the first in `earlier`, and so works for all its
 * clients.
 */
export function renews(next: string, earlier: string): boolean {
  const names = (pem: string): string[] => {
    const { subjectAltName, subject = "" } = new X509Certificate(pem);
    return (subjectAltName ?? `DNS:${/^CN=(.*)$/m.exec(subject)?.[1]}`).toLowerCase().split(", ");
  };
  // A wildcard matches one label (RFC 9525, 6.3), and clients reject a wildcard directly below a top-level domain.
  const wildcard = (name: string): string => name.replace(/^dns:[^.]+(?=\.[^.]+\.)/, "dns:*");
  const offered = names(next);
  return names(earlier).every((name) => offered.includes(name) || offered.includes(wildcard(name)));
}
