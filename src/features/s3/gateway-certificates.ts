import { X509Certificate } from "node:crypto";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { GatewaySpec } from "./spec.ts";

/** The common certificate, which the ingress shows, too, and those of single gateways. */
type Certificates = Pick<GatewaySpec, "tls" | "certificates">;

export interface GivenCertificate {
  readonly digest: string;
  /** Digests of those that it replaces wherever they are shown. */
  readonly renewed: readonly string[];
  /** The gateways that get it in any case. */
  readonly to: readonly PeerId[];
  readonly port: number;
}

/**
 * Who gets a certificate in any case. As in MicroCeph, new gateways may bring their own; otherwise it is everyone's, unless
 * gateways differ. Throws USAGE when it is unclear whose it is.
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
    "the gateways have different certificates, and the new one renews none of them: choose a gateway with `microceph certificate set rgw --target NODE`",
  );
}

/** Those of the digests that none of these gateways shows. */
export function notShownBy(
  { tls, certificates = {} }: Certificates,
  hosts: readonly PeerId[],
  digests: readonly string[],
): string[] {
  return digests.filter((digest) =>
    hosts.every((peer) => (certificates[peer] ?? tls?.certificate) !== digest),
  );
}

/** Who shows what afterwards. One that all `hosts` show is the common one, also when it reached them host by host. */
export function withCertificate(
  { tls, certificates = {} }: Certificates,
  hosts: readonly PeerId[],
  { digest, renewed, to, port }: GivenCertificate,
): Certificates {
  const after = (earlier = digest): string => (renewed.includes(earlier) ? digest : earlier);
  const shown = (peer: PeerId): string =>
    to.includes(peer) ? digest : after(certificates[peer] ?? tls?.certificate);
  const certificate = hosts.every((peer) => shown(peer) === digest) ? digest : after(tls?.certificate);
  const own = hosts.filter((peer) => shown(peer) !== certificate).map((peer) => [peer, shown(peer)] as const);
  return {
    tls: { port, certificate },
    ...(own.length === 0 ? {} : { certificates: Object.fromEntries(own) }),
  };
}

/** Whether the first certificate of one PEM text has every name of the other's, and so serves all its clients. */
export function renews(next: string, earlier: string): boolean {
  const names = (pem: string): string[] => {
    const { subjectAltName, subject = "" } = new X509Certificate(pem);
    return (subjectAltName ?? `DNS:${/^CN=(.*)$/m.exec(subject)?.[1]}`).toLowerCase().split(", ");
  };
  // A wildcard stands for one label (RFC 9525, 6.3), and clients accept none right below a top-level domain.
  const wildcard = (name: string): string => name.replace(/^dns:[^.]+(?=\.[^.]+\.)/, "dns:*");
  const offered = names(next);
  return names(earlier).every((name) => offered.includes(name) || offered.includes(wildcard(name)));
}
