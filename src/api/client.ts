import type { IncomingMessage } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { isMicrocephError, MicrocephError, messageOf, reportedError } from "#errors/microceph-error.ts";
import { type Endpoints, type RouteName, routes } from "#features/routes.ts";
import { jsonIn } from "#ids/json.ts";
import { openResponse } from "#process/http-request.ts";
import { readLines } from "#process/read-lines.ts";
import type { DraftOf, ReplyOf } from "./contract/endpoint.ts";
import type { Envelope } from "./contract/envelope.ts";
import type { MeshEvent } from "./contract/events.ts";
import type { Job } from "./contract/jobs.ts";
import { errorFromEnvelope } from "./envelopes.ts";
import { type ApiResponse, exchange } from "./exchange.ts";
import { remoteHeader } from "./handlers.ts";
import { bodyLimitBytes, bodyTooLarge } from "./limits.ts";
import { busyMemberSeconds, type Route, waitingMs } from "./route.ts";

/** What the server answers at once is out within two seconds; this allows for a slow machine. */
const defaultDeadlineMs = 10_000;
const longestEventBytes = 4 * 1024 * 1024;
/** What a call meets while a daemon restarts, is paused or crowded, or its node is cut off. */
const awayCodes: ReadonlySet<string> = new Set([
  "DAEMON_NOT_RUNNING",
  "CANCELLED",
  "DEADLINE_EXCEEDED",
  "PEER_UNREACHABLE",
  "TOO_MANY_CONNECTIONS",
]);

export interface ApiClientOptions {
  readonly socketPath: string;
  /** Member that answers instead of the local one: name or PeerId prefix. */
  readonly target?: string;
  /** Set if the requests are made for somebody who need not be on this machine. */
  readonly isRemote?: boolean;
  /** Told of every answered request. */
  readonly trace?: (line: string) => void;
  /** Runs before each request that stores data. It can refuse the request by throwing. */
  readonly beforeData?: () => Promise<void>;
  /** Receives each successful reply, with the name of its route. */
  readonly onReply?: (route: string, input: object, reply: unknown) => void;
  /** Longest wait for any answer; default: what each request may take. */
  readonly deadlineMs?: number;
}

export interface CallOptions {
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
}

export interface EventOptions {
  /** First those kept after this number. */
  readonly since?: number | undefined;
  /** Default true. */
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
}

export interface WaitOptions {
  readonly signal?: AbortSignal;
  /** Called after every poll of the job, about once a second; undefined while the daemon does not answer. */
  readonly onPoll?: (job: Job | undefined) => void;
  /** How long the daemon may be away (restarting) before that is an error; default 30 s. */
  readonly patienceMs?: number;
}

type Call<E> =
  Record<never, never> extends DraftOf<E>
    ? (input?: DraftOf<E>, options?: CallOptions) => Promise<ReplyOf<E>>
    : (input: DraftOf<E>, options?: CallOptions) => Promise<ReplyOf<E>>;
/** One method for each route: path, query and body parameters in one object. The constructor makes them. */
type Calls = { readonly [Name in RouteName]: Call<Endpoints[Name]> };

/**
 * The local daemon's API. Calls throw the daemon's coded error, DAEMON_NOT_RUNNING, PERMISSION_DENIED,
 * DEADLINE_EXCEEDED or CANCELLED. It carries no schema library: the server is trusted to keep the contract.
 */
export class ApiClient extends (Object as unknown as new () => Calls) {
  readonly #options: ApiClientOptions;

  constructor(options: ApiClientOptions) {
    super();
    this.#options = options;
    const calls = this as unknown as Record<string, unknown>;
    for (const [name, route] of Object.entries(routes)) {
      calls[name] = async (input: Input = {}, own?: CallOptions) => {
        const reply = await this.#call(route, input, own);
        options.onReply?.(name, input, reply);
        return reply;
      };
    }
  }

  /** The same daemon as a door to another member; undefined: this one. */
  withTarget(target: string | undefined): ApiClient {
    return target === undefined ? this : new ApiClient({ ...this.#options, target });
  }

  /** The same, for whoever does not wait longer. */
  within(deadlineMs: number): ApiClient {
    return new ApiClient({ ...this.#options, deadlineMs });
  }

  /** The local daemon itself. */
  withoutTarget(): ApiClient {
    const { target: _, ...options } = this.#options;
    return new ApiClient(options);
  }

  /** The job's end. A daemon that restarts meanwhile takes the job up again, so its absence is waited out. */
  async finishJob(started: Job, options: WaitOptions = {}): Promise<Job> {
    const { signal, onPoll, patienceMs = 30_000 } = options;
    let job = started;
    let awayAt: number | undefined;
    onPoll?.(job);
    while (job.state === "running") {
      try {
        job = await this.waitForJob({ id: job.id, timeout: 1 }, signal ? { signal } : {});
        awayAt = undefined;
        onPoll?.(job);
      } catch (error) {
        const away = isMicrocephError(error) && awayCodes.has(error.code);
        if (!away || signal?.aborted) throw error;
        awayAt ??= performance.now();
        if (performance.now() - awayAt > patienceMs) throw error;
        onPoll?.(undefined);
        await pause(500, signal);
      }
    }
    return job;
  }

  /** Figures of the daemon in Prometheus' text format. */
  async metrics(): Promise<string> {
    const { status, content } = await this.#ask("GET", "/1.0/metrics", undefined, defaultDeadlineMs);
    if (status !== 200) throw errorFromEnvelope(parseEnvelope(content));
    return content;
  }

  /**
   * The kept events after `since`, then those that happen. Ends when the daemon stops or on the signal; with
   * `follow: false` after those that are kept (without `since` all of them).
   */
  async *events(options: EventOptions = {}): AsyncGenerator<MeshEvent> {
    const { since, follow = true, signal } = options;
    const { socketPath } = this.#options;
    const query = [...(since === undefined ? [] : [`since=${since}`]), ...(follow ? [] : ["follow=false"])];
    const path = query.length === 0 ? "/1.0/events" : `/1.0/events?${query.join("&")}`;
    let answer: IncomingMessage | undefined;
    try {
      answer = await openResponse({ socketPath, path: this.#targeted(path), signal });
      if (answer.statusCode !== 200) {
        throw errorFromEnvelope(parseEnvelope(Buffer.concat(await answer.toArray()).toString()));
      }
      for await (const line of readLines(answer, longestEventBytes)) yield JSON.parse(line) as MeshEvent;
    } catch (error) {
      if (!signal?.aborted) throw connectionError(error, socketPath);
    } finally {
      answer?.destroy();
    }
  }

  async #call(route: Route, input: Input, options: CallOptions = {}): Promise<unknown> {
    if (route.storesData) await this.#options.beforeData?.();
    const { method } = route;
    const { path, body } = requestOf(route, input);
    const usual = this.#options.deadlineMs ?? defaultDeadlineMs + waitingMs(route, input.timeout);
    const { trace } = this.#options;
    const startedAt = performance.now();
    const { status, content } = await this.#ask(
      method,
      path,
      body,
      options.deadlineMs ?? usual,
      options.signal,
    );
    trace?.(`${method} ${path} ${status} ${Math.round(performance.now() - startedAt)} ms`);
    const envelope = parseEnvelope(content);
    if (envelope.type === "error") throw errorFromEnvelope(envelope);
    return envelope.metadata;
  }

  async #ask(
    method: string,
    path: string,
    body: unknown,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<ApiResponse> {
    const { socketPath, target, isRemote } = this.#options;
    const payload = body === undefined ? "" : JSON.stringify(body);
    // The daemon would hang up while this is still being sent, and its answer would be lost.
    if (Buffer.byteLength(payload) > bodyLimitBytes) throw bodyTooLarge();
    const headers = {
      ...(target !== undefined && method !== "GET" && { prefer: `wait=${busyMemberSeconds}` }),
      ...(body !== undefined && { "content-type": "application/json" }),
      ...(isRemote && { [remoteHeader]: "1" }),
    };
    try {
      return await exchange({
        socketPath,
        method,
        path: this.#targeted(path),
        headers,
        payload,
        deadlineMs,
        signal,
      });
    } catch (error) {
      throw connectionError(error, socketPath);
    }
  }

  #targeted(path: string): string {
    const { target } = this.#options;
    if (target === undefined) return path;
    return `${path}${path.includes("?") ? "&" : "?"}target=${encodeURIComponent(target)}`;
  }
}

type Input = Readonly<Record<string, unknown>>;

/** The parameters of a request where its route has them: in the path, then in the query or in the body. */
export function requestOf(
  { method, path }: Route,
  input: Input,
): { readonly path: string; readonly body?: Input } {
  const left = { ...input };
  const named = path.replace(/\{(\w+)\}/g, (_, key: string) => {
    delete left[key];
    return encodeURIComponent(String(input[key]));
  });
  if (method !== "GET") return { path: named, body: left };
  const query = Object.entries(left).flatMap(([key, value]) =>
    value === undefined ? [] : [`${key}=${encodeURIComponent(String(value))}`],
  );
  return { path: query.length === 0 ? named : `${named}?${query.join("&")}` };
}

/** The error of a job that failed; the job's own code where it is one of ours. */
export function jobError(job: Job): MicrocephError {
  return reportedError({
    message: "the job failed",
    ...job.error,
    data: { ...job.error?.data, job: job.id },
  });
}

function parseEnvelope(content: string): Envelope {
  const envelope = jsonIn(content) as Envelope | undefined;
  if (typeof envelope === "object" && envelope !== null && "metadata" in envelope) return envelope;
  throw new MicrocephError("INTERNAL", `the daemon sent an invalid response: ${content.slice(0, 80)}`);
}

function connectionError(error: unknown, socketPath: string): MicrocephError {
  if (isMicrocephError(error)) return error;
  const code = (error as NodeJS.ErrnoException).code;
  const data = { socketPath };
  if (code === "ENOENT" && socketPath.startsWith("/var/snap/")) {
    // By Go's words the charm knows that the snap is still starting.
    const text = `no daemon answers: dial unix ${socketPath}: connect: no such file or directory`;
    return new MicrocephError("DAEMON_NOT_RUNNING", text, { data });
  }
  switch (code) {
    case "ENOENT":
    case "ECONNREFUSED":
    case "ENOTDIR":
    case "ENOTSOCK":
      return new MicrocephError("DAEMON_NOT_RUNNING", `no daemon answers on ${socketPath}`, { data });
    case "ECONNRESET":
    case "EPIPE":
      return new MicrocephError(
        "DAEMON_NOT_RUNNING",
        "the daemon closed the connection before it responded",
        { data },
      );
    case "EACCES":
    case "EPERM":
      return new MicrocephError("PERMISSION_DENIED", `permission denied for ${socketPath}`, { data });
    default:
      return new MicrocephError("INTERNAL", `cannot talk to the daemon: ${messageOf(error)}`, { data });
  }
}

/** Ends at once when the signal aborts. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return delay(ms, undefined, { signal }).catch(() => undefined);
}
