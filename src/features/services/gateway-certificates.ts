import { X509Certificate } from "node:crypto";
import type { Spec } from "../../control/placed-spec.ts";
import type { PeerId } from "../../ids/ids.ts";

/** The common certificate, which the ingress shows, too, and those of single gateways. */
type Certificates = Pick<Spec<"rgw">, "tls" | "certificates">;

/**
 * Who shows what once the gateways on `to` have been given a certificate. One that all `hosts` show is the common one,
 * also when it reached them host by host.
 */
export function withCertificate(
  before: Certificates,
  hosts: readonly PeerId[],
  { digest, to, port }: { readonly digest: string; readonly to: readonly PeerId[]; readonly port: number },
): Certificates {
  const earlier = before.tls?.certificate ?? digest;
  const shown = (peer: PeerId): string =>
    to.includes(peer) ? digest : (before.certificates?.[peer] ?? earlier);
  const certificate = hosts.every((peer) => shown(peer) === digest) ? digest : earlier;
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
