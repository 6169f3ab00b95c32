import { once } from "node:events";
import type { Server as HttpServer } from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import type { FastifyRequest } from "fastify";
import { MicrocephError } from "#errors/microceph-error.ts";
import { openControlSocket } from "./control-socket.ts";

export interface RestrictedSocketOptions {
  readonly path: string;
  /** The group whose members may connect. */
  readonly group: string;
  /** The allowed routes as the route tables write them, such as `GET /1.0/jobs/{id}/wait`. */
  readonly routes: readonly string[];
}

/** A second socket of the API, whose callers may use only some of the routes. */
export class RestrictedSocket {
  readonly #options: RestrictedSocketOptions;
  readonly #connections = new WeakSet<Socket>();
  #listener: Server | undefined;
  #unlink: (() => Promise<void>) | undefined;

  constructor(options: RestrictedSocketOptions) {
    this.#options = options;
  }

  /** Passes the socket's connections to `server`, which must call `authorize` for every request. */
  async open(server: HttpServer): Promise<void> {
    const listener = createServer({ allowHalfOpen: true }, (connection) => {
      this.#connections.add(connection);
      server.emit("connection", connection);
    });
    this.#listener = listener;
    const { path, group } = this.#options;
    this.#unlink = await openControlSocket(path, (name) => once(listener.listen(name), "listening"), group);
  }

  /** The HTTP server ends the open connections. */
  async close(): Promise<void> {
    this.#listener?.close();
    await this.#unlink?.();
  }

  hasReceived({ socket }: FastifyRequest): boolean {
    return this.#connections.has(socket);
  }

  /** Throws PERMISSION_DENIED if the request came through this socket and the router matched it to another route. */
  authorize({ socket, method, routeOptions }: FastifyRequest): void {
    if (!this.#connections.has(socket)) return;
    const route = `${method} ${routeOptions.url?.replace(/:(\w+)/g, "{$1}") ?? "with an unknown path"}`;
    if (this.#options.routes.includes(route)) return;
    throw new MicrocephError("PERMISSION_DENIED", `${route} is not allowed on ${this.#options.path}`, {
      hint: "Use the `microceph` command or the control socket instead.",
    });
  }
}
