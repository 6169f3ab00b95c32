import { X509Certificate } from "node:crypto";
import type { Spec } from "../../control/placed-spec.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";

/** The common certificate, which the ingress shows, too, and those of single gateways. */
type Certificates = Pick<Spec<"rgw">, "tls" | "certificates">;

export interface GivenCertificate {
  readonly digest: string;
  /** Digests of those that it replaces wherever they are shown. */
  readonly renewed: readonly string[];
  /** The gateways that get it in any case; null when nobody named any. */
  readonly to: readonly PeerId[] | null;
  /** Other gateways keep theirs, also one that it renews. */
  readonly alone?: boolean;
  readonly port: number;
}

/**
 * Who shows what afterwards. One that all `hosts` show is the common one, also when it reached them host by host. Throws
 * USAGE when it is unclear whose it is.
 */
export function withCertificate(
  { tls, certificates = {} }: Certificates,
  hosts: readonly PeerId[],
  { digest, renewed, to, alone, port }: GivenCertificate,
): Certificates {
  const differ = hosts.some((peer) => peer in certificates);
  if (to === null && differ && renewed.length === 0) {
    throw new MicrocephError(
      "USAGE",
      "the gateways have different certificates, and this one renews none: microceph certificate set rgw --target NODE",
    );
  }
  const named = to ?? (differ ? [] : hosts);
  const before = (peer: PeerId): string | undefined => certificates[peer] ?? tls?.certificate;
  const kept = alone ? hosts.filter((peer) => !named.includes(peer)).map(before) : [];
  const after = (earlier = digest): string =>
    renewed.includes(earlier) && !kept.includes(earlier) ? digest : earlier;
  const shown = (peer: PeerId): string => (named.includes(peer) ? digest : after(before(peer)));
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
  return names(earlier).every((name) => names(next).includes(name));
}
