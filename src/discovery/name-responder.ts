import { networkInterfaces } from "node:os";
import type { Logger } from "pino";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { SharedName } from "./core/shared-name.ts";
import { SharedNameCore } from "./core/shared-name-core.ts";
import { linksOf } from "./interfaces.ts";
import { LinkPool } from "./link-pool.ts";
import { LinkSocket } from "./link-socket.ts";
import { OwnPackets } from "./packet-gate.ts";

const interfacePollMs = 2_000;
const goodbyeTimeoutMs = 500;

export interface NameResponderOptions {
  /** The name is announced only on the interface that has this address. */
  readonly ownAddress: string;
  /**
   * The label that was originally requested, such as `nas`, if an earlier conflict has changed the name to a numbered
   * label, such as `nas-2`.
   */
  readonly requested?: string | undefined;
  /** The shared name and its services, as the machine that held the name before this one announced them. */
  readonly predecessor?: SharedName | undefined;
}

export interface NameResponderDeps {
  readonly log: Logger;
  /**
   * Called when the label that the responder answers for (`claimed`) has changed. Also called when a link has been
   * restarted after a fault.
   */
  readonly onChange: () => void;
}

/** Announces a shared name and its services by multicast DNS, from its construction until `stop`. */
export class NameResponder {
  readonly #ownAddress: string;
  readonly #deps: NameResponderDeps;
  readonly #core: SharedNameCore;
  readonly #pool: LinkPool;
  readonly #poll = new PeriodicTask(() => this.#pollInterfaces());
  #timer: NodeJS.Timeout | undefined;
  #claimed: string | null = null;
  #stopped = false;

  constructor(name: SharedName, options: NameResponderOptions, deps: NameResponderDeps) {
    const { ownAddress, requested, predecessor } = options;
    this.#ownAddress = ownAddress;
    this.#deps = deps;
    this.#core = new SharedNameCore(name, { random: Math.random, requested, predecessor });
    const own = new OwnPackets();
    this.#pool = new LinkPool({
      open: (link, linkDeps) => new LinkSocket(link, { ...linkDeps, own, now }),
      log: deps.log,
      now,
      hooks: {
        onUp: ({ id }) => this.#core.addLink(id, now()),
        onDown: (id) => this.#core.removeLink(id),
        onRetry: (id) => {
          this.#core.restartLink(id, now());
          deps.onChange();
        },
        onMessage: (id, message, from) => {
          this.#core.receive(id, message, from, now());
          this.#step();
        },
      },
    });
    this.#poll.start(interfacePollMs);
    this.#pollInterfaces();
  }

  /** The label that this responder answers for. Null while it is being probed, or while the interface is down. */
  get claimed(): string | null {
    return this.#claimed;
  }

  update(name: Pick<SharedName, "address" | "services">): void {
    this.#core.update(name, now());
    this.#step();
  }

  /** Sends a goodbye, and closes the sockets. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    void this.#poll.stop();
    clearTimeout(this.#timer);
    for (const { link, message } of this.#core.goodbye(now())) this.#pool.send(link, message);
    await this.#pool.close(goodbyeTimeoutMs);
  }

  #pollInterfaces(): void {
    try {
      const interfaces = networkInterfaces();
      const chosen = Object.keys(interfaces).filter((name) =>
        interfaces[name]?.some(({ address }) => address === this.#ownAddress),
      );
      this.#pool.reconcile(linksOf(interfaces, chosen));
    } catch (error) {
      this.#deps.log.warn({ err: error }, "cannot list the network interfaces");
    }
    this.#step();
  }

  #step(): void {
    if (this.#stopped) return;
    for (const { link, message, to } of this.#core.advance(now())) this.#pool.send(link, message, to);
    clearTimeout(this.#timer);
    const waitMs = Math.ceil(this.#core.due() - now());
    if (Number.isFinite(waitMs)) this.#timer = setTimeout(() => this.#step(), Math.max(waitMs, 1)).unref();
    const claimed = this.#core.established ? this.#core.label : null;
    if (claimed === this.#claimed) return;
    this.#claimed = claimed;
    this.#deps.onChange();
  }
}

function now(): number {
  return Math.floor(performance.now());
}
