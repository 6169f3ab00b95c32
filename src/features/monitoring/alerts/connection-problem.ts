import { messageOf } from "#errors/microceph-error.ts";

const unreachable = "the server cannot be reached; check that it is switched on and connected";
const unresolved = "the server's name was not found; check its spelling, and this node's DNS server";
const closed = "the server closed the connection; check the port, and the server's log";

export const silentServer = "the server did not answer in time; check the port, and that the server works";

const problems: Readonly<Record<string, string>> = {
  ECONNREFUSED: "the server refuses connections; check the port, and that its service is running",
  ECONNRESET: closed,
  EPIPE: closed,
  EHOSTUNREACH: unreachable,
  ENETUNREACH: unreachable,
  ETIMEDOUT: silentServer,
  ENOTFOUND: unresolved,
  EAI_AGAIN: unresolved,
};

/** Why the connection to a channel's server has failed, and what to do. Nodemailer replaces the codes of TLS errors. */
export function connectionProblem(error: Error & { readonly code?: string | undefined }): string {
  const text = messageOf(error).replace(/\s+/g, " ");
  if (/self.signed certificate|unable to (?:verify the first|get local issuer) certificate/.test(text))
    return "the server's certificate is self-signed or from a private CA; copy it to /usr/local/share/ca-certificates/NAME.crt on every node, run update-ca-certificates, and restart microcephd there";
  if (text.includes("does not match certificate"))
    return "the server's certificate is for another name; use the host name that the certificate lists";
  if (text.includes("certificate has expired")) return "the server's certificate has expired; renew it";
  if (text.includes("wrong version number"))
    return "the server does not begin with TLS on this port; check the port, and the start of the URL";
  return problems[error.code ?? ""] ?? (text || String(error.code));
}
