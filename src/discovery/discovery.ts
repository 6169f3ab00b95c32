import { networkInterfaces } from "node:os";
import type { Logger } from "pino";
import { PeriodicTask } from "#process/periodic-task.ts";
import { DiscoveryCore } from "./core/discovery-core.ts";
import type { InstanceChange } from "./core/instance-table.ts";
import { type IsDeprecated, readDeprecated } from "./deprecated-addresses.ts";
import { allAddresses, linksOf, type NetworkInterfaces } from "./interfaces.ts";
import { LinkPool, type LinkReport, type OpenLink } from "./link-pool.ts";
import { LinkSocket } from "./link-socket.ts";
import { OwnPackets } from "./packet-gate.ts";
import type { DiscoveredInstance, DiscoveryEvent, ServiceAnnouncement } from "./service.ts";

const interfacePollMs = 2_000;
/** How long `stop` waits for the goodbye packets to be sent. */
const goodbyeTimeoutMs = 500;

export interface DiscoveryOptions {
  /**
   * The names of the interfaces to use. Default: all except loopback. An interface that does not exist yet is used once
   * it appears.
   */
  readonly interfaces?: readonly string[];
}

export interface DiscoveryDeps {
  readonly log: Logger;
  /** Epoch milliseconds that never decrease. Default: the process's start time plus the monotonic clock. */
  readonly now?: () => number;
  /** Returns a number in [0, 1). */
  readonly random?: () => number;
  readonly readInterfaces?: () => NetworkInterfaces;
  readonly readDeprecated?: () => IsDeprecated;
  readonly openLink?: OpenLink;
}

export interface DiscoveryReport {
  /** The names in use, which differ from the requested ones after a conflict. Null before the first announcement. */
  readonly instance: string | null;
  readonly host: string | null;
  /** How often a name was changed because another host owned it. */
  readonly renames: number;
  readonly interfaces: (LinkReport & {
    /** Whether probing has confirmed our names on this link, so that they are announced. */
    readonly established: boolean;
  })[];
}

type Listener = (instance: DiscoveredInstance) => void;

/**
 * DNS-SD over multicast DNS (RFC 6762 and 6763) on all selected interfaces. This class announces this node, and tracks
 * the announcements of other nodes. The discovered nodes are not authenticated: anyone on the LAN can forge an
 * announcement.
 */
export class Discovery {
  readonly #options: DiscoveryOptions;
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #readInterfaces: () => NetworkInterfaces;
  readonly #readDeprecated: () => IsDeprecated;
  readonly #core: DiscoveryCore;
  readonly #pool: LinkPool;
  readonly #listeners: Readonly<Record<DiscoveryEvent, Set<Listener>>> = {
    seen: new Set(),
    changed: new Set(),
    lost: new Set(),
  };
  #running = false;
  #renames = 0;
  readonly #watch = new PeriodicTask(() => this.#pollInterfaces());
  #timer: NodeJS.Timeout | undefined;

  constructor(options: DiscoveryOptions, deps: DiscoveryDeps) {
    this.#options = options;
    this.#log = deps.log;
    // TTLs are measured on a monotonic clock, so that a step of the wall clock does not expire all records.
    this.#now = deps.now ?? (() => Math.floor(performance.timeOrigin + performance.now()));
    this.#readInterfaces = deps.readInterfaces ?? networkInterfaces;
    this.#readDeprecated = deps.readDeprecated ?? readDeprecated;
    const random = deps.random ?? Math.random;
    this.#core = new DiscoveryCore({ serviceType: "_microceph._tcp", random });
    const own = new OwnPackets();
    const now = this.#now;
    this.#pool = new LinkPool({
      open: deps.openLink ?? ((link, linkDeps) => new LinkSocket(link, { ...linkDeps, own, now })),
      log: deps.log,
      now,
      hooks: {
        onUp: (link) => this.#core.putLink(link, now()),
        onDown: (link) => this.#core.removeLink(link),
        onRetry: (link) => this.#core.restartLink(link, now()),
        onMessage: (link, message, from) => {
          this.#core.receive(link, message, from, now());
          this.#step();
        },
      },
    });
  }

  /** Resolves when the sockets of the current interfaces are bound or have failed (see `report`). */
  async start(): Promise<void> {
    if (this.#running) return;
    this.#running = true;
    this.#pollInterfaces();
    this.#watch.start(interfacePollMs);
    await this.#pool.ready();
  }

  /** Sends a goodbye on every link, and closes all sockets. */
  async stop(): Promise<void> {
    if (!this.#running) return;
    this.#running = false;
    void this.#watch.stop();
    clearTimeout(this.#timer);
    for (const { link, message, to } of this.#core.goodbye()) this.#pool.send(link, message, to);
    await this.#pool.close(goodbyeTimeoutMs);
  }

  /**
   * Announces this node until `stop`. The first call probes the names, and announces them after about a second. A later
   * call with the same names updates the port and the TXT record immediately.
   *
   * Throws a TypeError if DNS-SD cannot represent the announcement.
   */
  announce(announcement: ServiceAnnouncement): void {
    this.#core.announce(announcement, this.#now());
    this.#step();
  }

  /** All currently resolved instances, except our own. */
  discovered(): DiscoveredInstance[] {
    return this.#core.instances();
  }

  /** @returns a function that ends the subscription. */
  on(event: DiscoveryEvent, listener: Listener): () => void {
    // Wrap the listener, so that the same function can be subscribed twice and unsubscribed separately.
    const entry: Listener = (instance) => listener(instance);
    this.#listeners[event].add(entry);
    return () => this.#listeners[event].delete(entry);
  }

  report(): DiscoveryReport {
    const identity = this.#core.identity;
    return {
      instance: identity?.instance ?? null,
      host: identity?.host ?? null,
      renames: this.#renames,
      interfaces: this.#pool.report().map((link) => ({
        ...link,
        established: this.#core.established(link.link),
      })),
    };
  }

  #pollInterfaces(): void {
    try {
      const interfaces = this.#readInterfaces();
      this.#core.setOwnAddresses(allAddresses(interfaces));
      this.#pool.reconcile(linksOf(interfaces, this.#options.interfaces, this.#readDeprecated()));
    } catch (error) {
      this.#log.warn({ err: error }, "cannot list the network interfaces");
    }
    this.#step();
  }

  /** Does the work that is due, and schedules the next step. */
  #step(): void {
    if (!this.#running) return;
    const { packets, changes, renames } = this.#core.advance(this.#now());
    for (const { link, message, to } of packets) this.#pool.send(link, message, to);
    for (const { what, to } of renames) {
      this.#renames++;
      this.#log.info({ what, to }, "another host uses this node's mDNS name; trying the next name");
    }
    for (const change of changes) this.#notify(change);
    this.#schedule();
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    if (!this.#running) return;
    const wait = Math.ceil(this.#core.due() - this.#now());
    // No timer is needed, because the next poll of the interfaces also runs a step.
    if (wait > interfacePollMs) return;
    this.#timer = setTimeout(() => this.#step(), Math.max(wait, 1));
    this.#timer.unref();
  }

  #notify({ event, instance }: InstanceChange): void {
    for (const listener of this.#listeners[event]) {
      try {
        listener(instance);
      } catch (error) {
        this.#log.error({ err: error, event }, "a discovery event listener failed");
      }
    }
  }
}
