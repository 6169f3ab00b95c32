import type { Socket } from "node:net";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ConnectionLimits } from "./limits.ts";

/**
 * Bounds the callers of the control socket, and tells the one too many why. Node's own `maxConnections` hangs up
 * without a word, which looks like a daemon that died.
 */
export function limitConnections(app: FastifyInstance, limits: ConnectionLimits): void {
  const busy = new Set<Socket>();
  /** Oldest first. */
  const idle = new Set<Socket>();
  const rest = (socket: Socket): void => {
    idle.add(socket);
    const [oldest] = idle;
    if (oldest === undefined || idle.size <= limits.idle) return;
    idle.delete(oldest);
    oldest.destroy();
  };
  app.server.on("connection", (socket: Socket) => {
    socket.once("close", () => {
      busy.delete(socket);
      idle.delete(socket);
    });
    rest(socket);
  });
  app.addHook("onRequest", async (request, answer) => {
    const { socket } = request;
    // What another member forwards comes by no socket; the mesh has limits of its own.
    if (!idle.has(socket)) return;
    if (busy.size >= limits.shared + (mayUseReserve(request) ? limits.reserved : 0)) {
      answer.header("retry-after", "1");
      const message = `too many connections: the daemon is already serving ${busy.size} requests`;
      throw new MicrocephError("TOO_MANY_CONNECTIONS", message, { data: { open: busy.size } });
    }
    idle.delete(socket);
    busy.add(socket);
    answer.raw.once("close", () => {
      if (busy.delete(socket) && socket.writable) rest(socket);
    });
  });
}

/** Other clients name themselves, ours does not (see `wantsOutcome`). */
function mayUseReserve({ headers, routeOptions, query }: FastifyRequest): boolean {
  const follows = routeOptions.url === "/1.0/events" && (query as { follow?: unknown }).follow !== "false";
  return headers["user-agent"] === undefined && !follows;
}
