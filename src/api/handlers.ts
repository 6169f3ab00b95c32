import type { Endpoints, RouteName } from "#features/routes.ts";
import type { Json } from "#ids/json.ts";
import type { InputOf, ReplyOf } from "./contract/endpoint.ts";
import type { EventSource } from "./event-stream.ts";

export interface RequestContext {
  /** Milliseconds until the request's deadline, counted from its arrival. */
  readonly deadlineMs: number;
  /** Aborted when the caller left or the deadline passed. */
  readonly signal: AbortSignal;
  /** See `ForwardRequest`. */
  readonly jobKey?: string | undefined;
  /** True if the request came through another member, the web page or Ceph's manager, and not from this machine. */
  readonly isRemote?: boolean;
}

/** A request for another member, to be handed to its server as it is. */
export interface ForwardRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Path and query without `target`. */
  readonly path: string;
  /** Null when there is none. */
  readonly body: Json;
  /** Requests with the same key start one job, and all return that job. */
  readonly jobKey?: string;
}

export const jobKeyHeader = "microceph-job-key";

export interface ForwardReply {
  /** HTTP status. */
  readonly status: number;
  /** The other server's envelope. */
  readonly body: Json;
}

/** What answers each route. Throw a MicrocephError for a coded refusal. What takes longer than the deadline is a job. */
export type Handlers = {
  readonly [Name in RouteName]: (
    input: InputOf<Endpoints[Name]>,
    context: RequestContext,
  ) => Promise<ReplyOf<Endpoints[Name]>>;
};

/** All that a server serves. */
export interface Served {
  readonly endpoints: Endpoints;
  readonly handlers: Handlers;
  /** The stream of this node's events. */
  readonly events: EventSource;
  /** Figures of this daemon in Prometheus' text format. */
  readonly metrics: () => string;
  /**
   * Hand a request to the member named by `?target=` (name or PeerId prefix); undefined when that is this
   * node itself. Throws NOT_FOUND, AMBIGUOUS_NODE or PEER_UNREACHABLE.
   */
  readonly forward: (
    target: string,
    request: ForwardRequest,
    context: RequestContext,
  ) => Promise<ForwardReply | undefined>;
}

/** Marks a request that another member handed over: it is answered here and nowhere else. */
export const forwardedHeader = "x-microceph-forwarded";

/** Marks a request that this node's web page passes on for a browser. */
export const remoteHeader = "x-microceph-remote";
