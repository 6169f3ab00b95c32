import { request as httpRequest, type IncomingHttpHeaders } from "node:http";
import { connect, type Socket } from "node:net";
import { messageOf } from "#errors/microceph-error.ts";
import type { ProbeFailure } from "./daemon-kind.ts";

export const probeTimeoutMs = 5_000;

export interface HttpTarget {
  readonly host: string;
  readonly port: number;
  readonly tls: boolean;
  /** The default is `/`. */
  readonly path?: string;
  /** Names of headers in lower case. An answer that has none of them comes from another program. */
  readonly ownHeaders?: readonly string[];
  /** Opens the connection, including its TLS session, instead of a direct connection to the host. */
  readonly createConnection?: () => Socket;
}

/** Sends an HTTP HEAD request. Any status below 500 counts as healthy. */
export function probeHttp(
  { host, port, tls, path = "/", ownHeaders, createConnection }: HttpTarget,
  signal: AbortSignal,
  onHeaders?: (headers: IncomingHttpHeaders) => void,
): Promise<ProbeFailure | null> {
  const { promise, resolve } = Promise.withResolvers<ProbeFailure | null>();
  const request = tls ? process.getBuiltinModule("node:https").request : httpRequest;
  // Skip certificate verification: the certificate is for the names that clients use, and the probe sends nothing
  // secret.
  const options = {
    host,
    port,
    path,
    method: "HEAD",
    ...(createConnection === undefined ? { agent: false } : { createConnection }),
    rejectUnauthorized: false,
    timeout: probeTimeoutMs,
    signal,
  };
  const sent = request(options, (response) => {
    onHeaders?.(response.headers);
    const status = response.statusCode ?? 0;
    if (ownHeaders?.every((name) => response.headers[name] === undefined)) {
      resolve({
        problem: `does not serve port ${port}, which is already in use by another program`,
        conclusive: true,
      });
    } else if (status >= 500) {
      // An overloaded server answers with 503, and a restart would only break the requests that it is serving.
      resolve({ problem: `answers on port ${port} with HTTP status ${status}`, external: status === 503 });
    } else resolve(null);
    response.destroy();
  });
  sent.on("timeout", () => {
    resolve(silentAt(port));
    sent.destroy();
  });
  sent.on("error", (error) => resolve(connectionFailure(port, error)));
  sent.end();
  return promise;
}

interface Exchange {
  readonly protocol: string;
  readonly request: Buffer;
  readonly replyBytes: number;
  isValid(reply: Buffer): boolean;
}

/** Sends a request, and checks the reply once `replyBytes` have arrived. */
export function probeTcp(
  host: string,
  port: number,
  signal: AbortSignal,
  { protocol, request, replyBytes, isValid }: Exchange,
): Promise<ProbeFailure | null> {
  const { promise, resolve } = Promise.withResolvers<ProbeFailure | null>();
  const socket = connect({ host, port, timeout: probeTimeoutMs, signal }, () => socket.write(request));
  const end = (failure: ProbeFailure | null): void => {
    resolve(failure);
    socket.destroy();
  };
  const wrongAnswer = { problem: `does not answer as an ${protocol} server on port ${port}` };
  let reply = Buffer.alloc(0);
  socket.on("data", (part: Buffer) => {
    reply = Buffer.concat([reply, part]);
    if (reply.length < replyBytes) return;
    end(isValid(reply) ? null : wrongAnswer);
  });
  socket.on("end", () => end(wrongAnswer));
  socket.on("timeout", () => end(silentAt(port)));
  socket.on("error", (error) => end(connectionFailure(port, error)));
  return promise;
}

function silentAt(port: number): ProbeFailure {
  return { problem: `does not answer on port ${port} within ${probeTimeoutMs / 1000} seconds` };
}

function connectionFailure(port: number, error: NodeJS.ErrnoException): ProbeFailure {
  if (error.code === "ECONNREFUSED") return { problem: `refuses connections on port ${port}` };
  // The host has lost the address that the daemon listens on.
  const external = ["ENETUNREACH", "EHOSTUNREACH", "EADDRNOTAVAIL"].includes(error.code ?? "");
  return { problem: `does not answer on port ${port} (${error.code ?? messageOf(error)})`, external };
}
