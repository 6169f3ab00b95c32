import { createServer } from "node:http";
import type { Socket } from "node:net";
import type { Server } from "node:tls";

/** The first byte of a TLS handshake (RFC 8446, section 5.1). */
const handshakeRecord = 22;
const hostHeader = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;

/**
 * Redirects plain HTTP on the port of a TLS server, which a browser sends if somebody types an address without `https://`.
 * The server's present listeners for new connections then see only the TLS connections.
 */
export function redirectHttp(server: Server, timeoutMs: number): void {
  const tlsListeners = server.listeners("connection");
  const plain = createServer(({ headers: { host = "" } }, answer) => {
    if (hostHeader.test(host)) answer.writeHead(307, { location: `https://${host}/`, connection: "close" });
    else answer.writeHead(400, { connection: "close" });
    answer.end();
  });
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    socket.once("close", () => clearTimeout(timer));
    socket.on("error", () => socket.destroy());
    socket.once("data", (first: Buffer) => {
      socket.pause().unshift(first);
      if (first[0] === handshakeRecord) {
        clearTimeout(timer);
        for (const listener of tlsListeners) listener.call(server, socket);
      } else {
        plain.emit("connection", socket);
        socket.resume();
      }
    });
  });
}
