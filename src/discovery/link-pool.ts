import type { Logger } from "pino";
import type { Message } from "./core/message.ts";
import type { Sender } from "./core/responder.ts";
import { GroupMembership, type JoinedGroups, readJoinedGroups } from "./group-membership.ts";
import type { InterfaceLink } from "./interfaces.ts";
import { type LinkSocketDeps, type LinkTransport, mdnsGroups } from "./link-socket.ts";

/** The delay before a link that could not send is retried. It doubles up to `longestRetryMs`. */
const firstRetryMs = 2_000;
const longestRetryMs = 60_000;

export type OpenLink = (
  link: InterfaceLink,
  deps: Pick<LinkSocketDeps, "onMessage" | "onSendError" | "onFailed">,
) => LinkTransport;

export interface LinkReport {
  /** The link's ID, such as `eth0/IPv4`. */
  readonly link: string;
  readonly state: "up" | "failed";
  /** The code or message of the last fault, or null if the link is healthy. */
  readonly error: string | null;
}

export interface LinkPoolHooks {
  readonly onMessage: (link: string, message: Message, from: Sender) => void;
  /** Called when a link is new or its addresses have changed. The caller should announce and query on it. */
  readonly onUp: (link: InterfaceLink) => void;
  readonly onDown: (link: string) => void;
  /** Called when a link is retried after losing packets. The caller should announce and query again. */
  readonly onRetry: (link: string) => void;
}

interface Entry {
  link: InterfaceLink;
  /** Null if the socket could not even be created. */
  transport: LinkTransport | null;
  /** The socket's membership of the mDNS multicast group. It is set once the socket is bound. */
  membership?: GroupMembership;
  state: "up" | "failed";
  error: string | null;
  /** The time of the next retry, or null if the link is healthy. */
  retryAt: number | null;
  retryMs: number;
  faultAt: number;
}

/**
 * Manages the sockets of all links, and reconciles them with the interfaces. A fault on one link does not affect the
 * others.
 */
export class LinkPool {
  readonly #open: OpenLink;
  readonly #hooks: LinkPoolHooks;
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #entries = new Map<string, Entry>();
  readonly #closing = new Set<Promise<void>>();

  constructor(deps: {
    readonly open: OpenLink;
    readonly hooks: LinkPoolHooks;
    readonly log: Logger;
    readonly now: () => number;
  }) {
    this.#open = deps.open;
    this.#hooks = deps.hooks;
    this.#log = deps.log;
    this.#now = deps.now;
  }

  /** Opens and closes sockets to match the current links, and retries failed links that are due. */
  reconcile(links: readonly InterfaceLink[]): void {
    const present = new Set(links.map(({ id }) => id));
    for (const [id, entry] of this.#entries) {
      if (present.has(id)) continue;
      this.#entries.delete(id);
      this.#close(entry);
      this.#hooks.onDown(id);
    }
    const groups = readJoinedGroups();
    for (const link of links) this.#reconcileOne(link, groups);
  }

  #reconcileOne(link: InterfaceLink, groups: JoinedGroups | null): void {
    const entry = this.#entries.get(link.id);
    if (entry === undefined) {
      this.#start(link, { retryMs: firstRetryMs, faultAt: Number.NEGATIVE_INFINITY });
      this.#hooks.onUp(link);
      return;
    }
    const isDue = entry.retryAt !== null && this.#now() >= entry.retryAt;
    const changed = JSON.stringify(entry.link) !== JSON.stringify(link);
    const isNewSocket =
      link.socketKey !== entry.link.socketKey || isDead(entry, groups) || (isDue && entry.state === "failed");
    if (isNewSocket) {
      this.#close(entry);
      this.#start(link, entry);
      if (entry.state === "failed") this.#logRecovery(link.id);
    } else {
      entry.link = link;
      entry.transport?.update(link);
    }
    if (isDue) {
      entry.retryAt = null;
      entry.error = null;
    }
    if (changed) this.#hooks.onUp(link);
    if (isNewSocket || isDue) this.#hooks.onRetry(link.id);
  }

  #logRecovery(id: string): void {
    const entry = this.#entries.get(id);
    void entry?.transport?.ready.then(() => {
      if (entry.state === "up") this.#log.info({ link: id }, "discovery works again on an interface");
    });
  }

  #start(link: InterfaceLink, { retryMs, faultAt }: { retryMs: number; faultAt: number }): void {
    const entry: Entry = { link, transport: null, state: "up", error: null, retryAt: null, retryMs, faultAt };
    this.#entries.set(link.id, entry);
    try {
      entry.transport = this.#open(link, {
        onMessage: (message, from) => this.#hooks.onMessage(link.id, message, from),
        onSendError: (error) => this.#fault(entry, error, isInterfaceGone(error) ? "failed" : "up"),
        onFailed: (error) => this.#fault(entry, error, "failed"),
      });
      void entry.transport.ready.then(() => {
        entry.membership = new GroupMembership(link.interface, mdnsGroups[link.family], readJoinedGroups());
      });
    } catch (error) {
      this.#fault(entry, error instanceof Error ? error : new Error(String(error)), "failed");
    }
  }

  #fault(entry: Entry, error: Error, state: "up" | "failed"): void {
    const now = this.#now();
    const text = "code" in error && typeof error.code === "string" ? error.code : error.message;
    if (entry.error !== text) {
      const { id } = entry.link;
      this.#log.warn({ link: id, error: text }, "discovery failed on an interface; will retry");
    }
    entry.error = text;
    if (state === "failed" && entry.state === "up") {
      entry.state = "failed";
      this.#close(entry);
    }
    if (entry.retryAt !== null) return;
    const isFirst = now - entry.faultAt > 2 * entry.retryMs + firstRetryMs;
    entry.retryMs = isFirst ? firstRetryMs : Math.min(entry.retryMs * 2, longestRetryMs);
    entry.faultAt = now;
    entry.retryAt = now + entry.retryMs;
  }

  #close(entry: Entry): void {
    const closing = entry.transport?.close() ?? Promise.resolve();
    this.#closing.add(closing);
    void closing.finally(() => this.#closing.delete(closing));
  }

  send(link: string, message: Message, to?: Sender): void {
    const entry = this.#entries.get(link);
    if (entry?.state === "up") entry.transport?.send(message, to);
  }

  /** Resolves when every socket is bound or has failed. */
  async ready(): Promise<void> {
    await Promise.all([...this.#entries.values()].map(({ transport }) => transport?.ready));
  }

  /** Waits up to `flushMs` for pending packets to be sent, and then closes all sockets. */
  async close(flushMs: number): Promise<void> {
    const flushed = [...this.#entries.values()].map(({ transport }) => transport?.flushed());
    const deadline = Promise.withResolvers<void>();
    const timer = setTimeout(deadline.resolve, flushMs);
    await Promise.race([Promise.all(flushed), deadline.promise]);
    clearTimeout(timer);
    for (const [id, entry] of this.#entries) {
      this.#close(entry);
      this.#hooks.onDown(id);
    }
    this.#entries.clear();
    await Promise.all(this.#closing);
  }

  report(): LinkReport[] {
    const groups = readJoinedGroups();
    return [...this.#entries.values()].map((entry) => {
      const { state, error } = isDead(entry, groups)
        ? ({ state: "failed", error: "ENODEV" } as const)
        : entry;
      return { link: entry.link.id, state, error };
    });
  }
}

/**
 * Whether the socket looks healthy but can no longer receive packets, because its interface was removed or recreated.
 */
function isDead({ state, membership }: Entry, groups: JoinedGroups | null): boolean {
  return state === "up" && membership?.isLost(groups) === true;
}

function isInterfaceGone(error: NodeJS.ErrnoException): boolean {
  return error.code === "ENODEV" || error.code === "ENXIO";
}
