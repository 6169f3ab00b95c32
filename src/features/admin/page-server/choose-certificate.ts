import type { ServerOptions } from "node:https";
import type { Socket } from "node:net";
import { createSecureContext, type Server } from "node:tls";
import type { CertificatePair } from "../../../control/services/given-certificate.ts";
import { plainAddress } from "./session-routes.ts";

/** Returns the certificate for a DNS name or an IP address. */
export type CertificateFor = (host: string) => CertificatePair;

/** Options for a TLS server that presents the certificate of the name that the client asks for. */
export function certificateByName(certificateFor: CertificateFor): ServerOptions {
  return {
    ...contextOptions(certificateFor("")),
    SNICallback: (name, done) =>
      done(null, createSecureContext(contextOptions(certificateFor(name.toLowerCase())))),
  };
}

/** A client sends no name for an IP address (RFC 6066), so the default certificate is set before each handshake. */
export function certificateByAddress(server: Server, certificateFor: CertificateFor): void {
  let current = "";
  server.prependListener("connection", ({ localAddress }: Socket) => {
    const pair = certificateFor(plainAddress(localAddress));
    if (pair.certificate !== current) server.setSecureContext(contextOptions(pair));
    current = pair.certificate;
  });
}

function contextOptions({ certificate, key }: CertificatePair): {
  readonly cert: string;
  readonly key: string;
} {
  return { cert: certificate, key };
}
