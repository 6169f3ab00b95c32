import type { FastifyInstance, InjectOptions } from "fastify";
import type { Logger } from "pino";
import type { Json } from "#ids/json.ts";
import { buildRoutes, type RoutesOptions } from "./application.ts";
import { openControlSocket } from "./control-socket.ts";
import { EventStreams } from "./event-stream.ts";
import type { ForwardReply, ForwardRequest, Handlers, Served } from "./handlers.ts";
import { forwardedHeader, jobKeyHeader } from "./handlers.ts";
import { RestrictedSocket, type RestrictedSocketOptions } from "./restricted-socket.ts";

export interface ApiServerOptions extends RoutesOptions {
  /** `<state>/control.socket` */
  readonly socketPath: string;
  readonly restricted?: RestrictedSocketOptions;
}

export interface ApiServerDeps extends Served {
  readonly log: Logger;
}

/** The API on the control socket. Who may open the socket is trusted with everything. */
export class ApiServer {
  readonly #options: ApiServerOptions;
  readonly #deps: ApiServerDeps;
  readonly #restricted: RestrictedSocket | undefined;
  readonly #streams = new EventStreams();
  readonly #successor = Promise.withResolvers<Handlers>();
  /** Resolves when the request that has reset the node is answered; null while there is none. */
  #outliving: Promise<unknown> | null = null;
  #app: FastifyInstance | undefined;
  #removeSocket: (() => Promise<void>) | undefined;

  constructor(options: ApiServerOptions, deps: ApiServerDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#restricted = options.restricted && new RestrictedSocket(options.restricted);
  }

  /** Throws DAEMON_RUNNING when another daemon answers on the socket, PORT_IN_USE when the path is taken. */
  async start(): Promise<void> {
    const app = await buildRoutes(this.#options, {
      ...this.#deps,
      streams: this.#streams,
      authorize: (request) => this.#restricted?.authorize(request),
      isRestricted: (request) => this.#restricted?.hasReceived(request) === true,
      successor: (answered) => {
        this.#outliving = answered;
        return this.#successor.promise;
      },
    });
    await app.ready();
    this.#removeSocket = await openControlSocket(this.#options.socketPath, (path) => app.listen({ path }));
    this.#app = app;
    await this.#restricted
      ?.open(app.server)
      .catch((err: unknown) => this.#deps.log.error({ err }, "could not open the restricted API socket"));
  }

  /** No new requests; running ones are cut off, as their operations stop too. */
  async stop(): Promise<void> {
    this.#streams.end();
    await this.#restricted?.close();
    await this.#removeSocket?.();
    const app = this.#app;
    this.#app = undefined;
    if (this.#outliving === null) return app?.close();
    // It ends the connections that are idle.
    app?.server.close();
    void this.#outliving.then(() => app?.close());
  }

  /** The node was reset, and this is the server of the fresh one. */
  handOver(next: ApiServer): void {
    this.#successor.resolve(next.#deps.handlers);
  }

  /** Answer a request that another member forwarded. It goes no further: a second `target` is refused. */
  async inject(request: ForwardRequest): Promise<ForwardReply> {
    const app = this.#app;
    if (!app) throw new Error("the API server is not running");
    const options: InjectOptions = {
      method: request.method,
      url: request.path,
      headers: {
        [forwardedHeader]: "1",
        "content-type": "application/json",
        ...(request.jobKey && { [jobKeyHeader]: request.jobKey }),
      },
      ...(request.body === null ? {} : { payload: JSON.stringify(request.body) }),
    };
    const reply = await app.inject(options);
    return { status: reply.statusCode, body: JSON.parse(reply.body) as Json };
  }
}
