import type { ServerOptions } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { createSecureContext, type Server } from "node:tls";
import fastify from "fastify";
import { codedError, errorReply, syncReply } from "#api/envelopes.ts";
import { pageBodyLimitBytes } from "#api/limits.ts";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { actors } from "#features/admin/accounts/activity.ts";
import { AttemptLimit } from "#features/admin/accounts/attempt-limit.ts";
import { durationInWords } from "#ids/duration.ts";
import { type CheckedCall, checkCall } from "./call-check.ts";
import { ConnectionLimits } from "./connection-limits.ts";
import { pageCalls } from "./page-calls.ts";
import { addPageFiles, sendCompressed } from "./page-files.ts";
import { redirectHttp } from "./redirect-http.ts";
import { addSessionRoutes, callerOf, plainAddress } from "./session-routes.ts";
import { addSetupRoutes, type SetupRouteDeps } from "./setup-routes.ts";
import { addSharePasswordRoute, type PasswordChange } from "./share-password.ts";
import { forViewer } from "./viewer-reply.ts";

/** Anybody on the network can reach this server, so it limits the connections, and the size and duration of a request. */
const limits = { total: 128, perAddress: 24, bodyBytes: pageBodyLimitBytes, requestMs: 10_000 };

/** The passphrase of a backup reveals all files and keys, so even an administrator must not be able to guess it. */
const passphraseRate = { burst: 10, intervalMs: 60_000 };

/** Adding a target that exists also tests its passphrase, so every call with one counts. Throws TOO_MANY_ATTEMPTS. */
function countPassphrase(attempts: AttemptLimit, { input }: CheckedCall): void {
  if (input.passphrase === undefined) return;
  const waitMs = attempts.waitMs("");
  if (waitMs > 0) {
    throw new MicrocephError("TOO_MANY_ATTEMPTS", "too many passphrases have been entered on this page", {
      hint: `Try again in ${durationInWords(waitMs, "second")}.`,
    });
  }
  attempts.take("");
}

const headers = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cache-control": "no-store",
};

interface PageServerOptions {
  readonly port: number;
  /** Where the page's built files are. */
  readonly folder: string;
}

export interface PageServerDeps extends SetupRouteDeps {
  readonly certificateFor: CertificateFor;
  /** The certificate of the cluster's authority as PEM; null if the cluster has none. */
  readonly authority: () => string | null;
  /** The name of the member with this ID, or the ID if there is no such member. */
  readonly nodeName: (id: string) => string;
  /** `account` is the name under which the history records a change. */
  readonly call: (call: CheckedCall, account: string) => Promise<unknown>;
  readonly changeSharePassword: (
    request: PasswordChange,
    address: string,
  ) => Promise<{ readonly applied: boolean }>;
}

export interface PageServer {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Serves the page over TLS on all addresses of this host, including a virtual IP that it holds. A session comes in a
 * header, never in a cookie, which browsers would also send to an S3 gateway on the same host. Throws PORT_IN_USE.
 */
export async function servePage(
  { port, folder }: PageServerOptions,
  deps: PageServerDeps,
): Promise<PageServer> {
  const app = fastify({
    https: { ...certificateByName(deps.certificateFor), handshakeTimeout: limits.requestMs },
    bodyLimit: limits.bodyBytes,
    requestTimeout: limits.requestMs,
    keepAliveTimeout: limits.requestMs,
  });
  certificateByAddress(app.server, deps.certificateFor);
  redirectHttp(app.server, limits.requestMs);
  const connections = new ConnectionLimits(limits);
  app.server.on("connection", (socket: Socket) => connections.admit(socket));
  app.addHook("onRequest", async (_request, answer) => void answer.headers(headers));
  app.setErrorHandler(async (thrown, _request, answer) => {
    const error = codedError(thrown, limits.bodyBytes);
    return answer.code(error.httpStatus).send(errorReply(error));
  });

  await addPageFiles(app, folder);
  addSessionRoutes(app, deps);
  addSetupRoutes(app, deps);
  addSharePasswordRoute(app, deps.changeSharePassword);
  // The certificate is public, and a new device needs it before anybody signs in there.
  app.get("/microceph-ca.crt", async (_request, answer) => {
    const certificate = deps.authority();
    if (certificate === null)
      throw new MicrocephError("NOT_FOUND", "the cluster has no certificate authority");
    return answer.type("application/x-x509-ca-cert").send(certificate);
  });
  const passphrases = new AttemptLimit(passphraseRate, () => performance.now());
  app.post("/call", async (request, answer) => {
    const { role, session } = await callerOf(request, deps);
    const call = checkCall(request.body, role, deps.nodeName);
    countPassphrase(passphrases, call);
    const account = session?.account.name ?? actors.link;
    const result = await connections.whileBusy(request.socket, () => deps.call(call, account));
    const reply = syncReply(role === "viewer" ? forViewer(call.name, result) : result);
    // The size of a compressed reply can reveal its secrets, so only replies without secrets are compressed.
    return pageCalls[call.name].role === "viewer" ? sendCompressed(answer, reply) : reply;
  });

  await app.ready();
  await new Promise<void>((resolve, reject) => {
    app.server.on("error", (cause: NodeJS.ErrnoException) => {
      // No button: the page is not being served.
      const message = `another program is listening on port ${port}: choose a different port with \`microceph ui --port PORT\``;
      reject(
        cause.code === "EADDRINUSE"
          ? new MicrocephError("PORT_IN_USE", message, {
              cause,
              hint: "`ss -ltnp` shows which process uses the port.",
            })
          : cause,
      );
    });
    // Without a host Node takes IPv6 and IPv4, or IPv4 alone where the kernel has no IPv6.
    app.server.listen(port, resolve);
  });
  return {
    port: (app.server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        app.server.close(() => resolve());
        connections.destroyAll();
      }),
  };
}

/** Returns the certificate for a DNS name or an IP address. */
type CertificateFor = (host: string) => CertificatePair;

/** Options for a TLS server that presents the certificate of the name that the client asks for. */
function certificateByName(certificateFor: CertificateFor): ServerOptions {
  return {
    ...contextOptions(certificateFor("")),
    SNICallback: (name, done) =>
      done(null, createSecureContext(contextOptions(certificateFor(name.toLowerCase())))),
  };
}

/** A client sends no name for an IP address (RFC 6066), so the default certificate is set before each handshake. */
function certificateByAddress(server: Server, certificateFor: CertificateFor): void {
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
