import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type MemberCertificate, verifyCertificate } from "../identity/certificate.ts";
import { type HelloReply, helloReplySchema, lobbyVersion } from "../lobby/messages.ts";
import type { InterfaceFact } from "./cidr.ts";
import type { Clock } from "./clock.ts";
import type { DiscoveredLobby, LobbyCaller, LobbyClient, LobbyDiscovery } from "./context.ts";
import { dialOrder } from "./dial-order.ts";
import type { Neighbour } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/**
 * A lobby that this node polls with hellos. The poller has one target for each lobby that mDNS announces, for each
 * configured static address, and for each otherwise unknown node that has sent a hello to this node.
 */
interface Target {
  readonly key: string;
  addresses: readonly string[];
  port: number;
  /** The PeerId that the lobby's mDNS announcement names. This PeerId is not verified. */
  hint: PeerId | null;
  txt: string;
  /** The PeerId that answered at this address. */
  peer: PeerId | null;
  failures: number;
  /** A counter that selects which of `addresses` to dial. It is incremented after each failed hello. */
  turn: number;
  dueAt: number;
  inFlight: boolean;
  readonly since: number;
}

export interface NeighbourPollerDeps {
  readonly lobby: LobbyClient;
  readonly discovery: LobbyDiscovery;
  /** The configured lobby addresses, for networks without multicast. */
  readonly staticPeers: () => readonly { readonly address: string; readonly port: number }[];
  readonly interfaces: () => readonly InterfaceFact[];
  readonly clock: Clock;
  readonly random: () => number;
  readonly log: Logger;
  /** The delay before the next hello to a neighbour that has answered. */
  readonly pollIntervalMs: (neighbour: Neighbour, tracked: number) => number;
  /** Called after each hello, whether it was answered or not, because the neighbours may have changed. */
  readonly onAnswer: () => void;
}

/** The maximum number of tracked lobbies, and of neighbours. Additional ones are counted and ignored. */
export const maxTracked = 256;
/**
 * The maximum number of lobbies that are tracked only because their node sent a hello to this node. The limit keeps
 * such lobbies from displacing the lobbies that mDNS has found.
 */
const maxCallers = 64;
const maxConcurrentHellos = 8;
const maxInitialDelayMs = 100;
/**
 * This node does not create a cluster while a newly discovered lobby has yet to answer its hello. This is the longest
 * time for which one silent lobby can cause such a delay.
 */
const untriedMs = 10_000;
const forgetMs = 60_000;
const retryDelaysMs = [500, 1_000, 2_000, 5_000, 15_000, 30_000];

/** Periodically sends a hello to every known lobby, and stores the replies as neighbours. */
export class NeighbourPoller {
  readonly #self: PeerId;
  readonly #ownPort: () => number | null;
  readonly #deps: NeighbourPollerDeps;
  readonly #targets = new Map<string, Target>();
  readonly #neighbours = new Map<PeerId, Neighbour>();
  readonly #running = new Set<Promise<void>>();
  #abort = new AbortController();
  #unsubscribe: (() => void)[] = [];
  #cancelTimer: (() => void) | null = null;
  #started = false;
  #startedAt = 0;
  #discoveringSince: number | null = null;

  constructor(options: { self: PeerId; ownPort: () => number | null }, deps: NeighbourPollerDeps) {
    this.#self = options.self;
    this.#ownPort = options.ownPort;
    this.#deps = deps;
  }

  start(): void {
    this.#started = true;
    this.#startedAt = this.#deps.clock.now();
    this.#abort = new AbortController();
    const { discovery } = this.#deps;
    this.#unsubscribe = (["seen", "changed", "lost"] as const).map((event) =>
      discovery.on(event, (lobby) => {
        if (event === "lost") this.#onLost(lobby);
        else this.#onDiscovered(lobby);
        this.#schedule();
      }),
    );
    for (const lobby of discovery.discovered()) this.#onDiscovered(lobby);
    this.refreshStatic();
  }

  async stop(): Promise<void> {
    this.#started = false;
    for (const off of this.#unsubscribe) off();
    this.#cancelTimer?.();
    this.#abort.abort();
    await Promise.allSettled(this.#running);
    this.#targets.clear();
  }

  neighbours(): readonly Neighbour[] {
    return [...this.#neighbours.values()];
  }

  neighbour(peer: PeerId): Neighbour | undefined {
    return this.#neighbours.get(peer);
  }

  /**
   * The time from which this node's discovery of other nodes is known to have worked. That is normally the time at
   * which mDNS first found another lobby, or at which the first hello arrived. If that happened within `probeMs` after
   * this poller started, the poller's start time is used instead. Null until a lobby is found.
   */
  get discoveringSince(): number | null {
    return this.#discoveringSince;
  }

  /**
   * The number of recently discovered lobbies that have not answered a hello yet. A lobby is no longer counted once two
   * hellos to it have failed.
   */
  untried(): number {
    const now = this.#deps.clock.now();
    return [...this.#targets.values()].filter(
      (target) =>
        target.peer === null &&
        target.failures < 2 &&
        now - target.since < untriedMs &&
        target.hint !== this.#self,
    ).length;
  }

  /** Reloads the static addresses. */
  refreshStatic(): void {
    const configured = new Set<string>();
    for (const { address, port } of this.#deps.staticPeers()) {
      const key = `static:${address}:${port}`;
      configured.add(key);
      this.#track(key, [address], port, null, "");
    }
    for (const key of this.#targets.keys()) {
      if (key.startsWith("static:") && !configured.has(key)) this.#targets.delete(key);
    }
    this.#schedule();
  }

  /**
   * Handles an incoming hello. An unknown sender is polled in return, because multicast may work in only one direction.
   */
  helloReceived({ peer, address }: LobbyCaller, port: number): void {
    if (peer === this.#self) return;
    const known = [...this.#targets.values()].find((target) => target.peer === peer || target.hint === peer);
    if (known === undefined) this.#track(`knock:${peer}`, [address], port, peer, "");
    else if (!known.inFlight && known.failures > 0) known.dueAt = this.#deps.clock.now();
    this.#schedule();
  }

  /** Sends a hello to one neighbour immediately, because its state is expected to change. */
  pollNow(peer: PeerId): void {
    for (const target of this.#targets.values()) {
      if (target.peer === peer) target.dueAt = Math.min(target.dueAt, this.#deps.clock.now());
    }
    this.#schedule();
  }

  #onDiscovered({ instance, addresses, port, txt }: DiscoveredLobby): void {
    const hint = isPeerId(txt.id) ? txt.id : null;
    if (hint === this.#self || addresses.length === 0) return;
    for (const [key, target] of this.#targets) {
      if (key.startsWith("knock:") && target.hint === hint && hint !== null) this.#targets.delete(key);
    }
    this.#track(`mdns:${instance}`, addresses, port, hint, JSON.stringify(txt));
  }

  #track(key: string, addresses: readonly string[], port: number, hint: PeerId | null, txt: string): void {
    const now = this.#deps.clock.now();
    const isProbing = now - this.#startedAt < protocolTimes.probeMs;
    if (!key.startsWith("static:")) this.#discoveringSince ??= isProbing ? this.#startedAt : now;
    const sorted = dialOrder(addresses, this.#deps.interfaces());
    const known = this.#targets.get(key);
    if (known !== undefined) {
      const changed = known.txt !== txt || known.port !== port || known.addresses.join() !== sorted.join();
      Object.assign(known, { addresses: sorted, port, hint, txt });
      if (changed) known.dueAt = Math.min(known.dueAt, now + this.#deps.random() * maxInitialDelayMs);
      return;
    }
    const callers = [...this.#targets.keys()].filter((one) => one.startsWith("knock:")).length;
    if (this.#targets.size >= maxTracked || (key.startsWith("knock:") && callers >= maxCallers)) return;
    this.#targets.set(key, {
      key,
      addresses: sorted,
      port,
      hint,
      txt,
      peer: null,
      failures: 0,
      turn: 0,
      // Add jitter, or all nodes of a booting rack would contact the same lobby at the same time.
      dueAt: now + this.#deps.random() * maxInitialDelayMs,
      inFlight: false,
      since: now,
    });
  }

  /**
   * Handles an mDNS goodbye, which announces that a lobby is gone. Like all mDNS messages, a goodbye is not
   * authenticated. The node is therefore polled immediately, and counts as gone only if it does not answer.
   */
  #onLost({ instance }: DiscoveredLobby): void {
    const target = this.#targets.get(`mdns:${instance}`);
    if (target === undefined) return;
    if (target.peer === null) this.#targets.delete(target.key);
    else target.dueAt = this.#deps.clock.now();
  }

  #schedule(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (!this.#started) return;
    const now = this.#deps.clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const target of [...this.#targets.values()].sort((a, b) => a.dueAt - b.dueAt)) {
      if (target.inFlight) continue;
      if (this.#running.size >= maxConcurrentHellos) break;
      if (target.dueAt <= now) this.#sendHello(target);
      else next = Math.min(next, target.dueAt);
    }
    if (next < Number.POSITIVE_INFINITY && this.#running.size < maxConcurrentHellos) {
      this.#cancelTimer = this.#deps.clock.after(next - now, () => this.#schedule());
    }
  }

  #sendHello(target: Target): void {
    target.inFlight = true;
    const address = target.addresses[target.turn % target.addresses.length] ?? "";
    const { port } = target;
    const run = async (): Promise<void> => {
      try {
        const { peer, reply } = await this.#deps.lobby.ask({ address, port }, this.#hello(), {
          deadlineMs: protocolTimes.requestTimeoutMs,
          signal: this.#abort.signal,
        });
        this.#answered(target, address, port, peer, reply);
      } catch (error) {
        this.#failed(target, messageOf(error));
      } finally {
        target.inFlight = false;
      }
    };
    const promise = run().finally(() => {
      this.#running.delete(promise);
      if (!this.#started) return;
      this.#forget();
      this.#deps.onAnswer();
      this.#schedule();
    });
    this.#running.add(promise);
  }

  #hello(): Json {
    const port = this.#ownPort();
    return { v: lobbyVersion, kind: "hello", ...(port === null ? {} : { port }) };
  }

  #answered(target: Target, address: string, port: number, peer: PeerId, reply: Json): void {
    const now = this.#deps.clock.now();
    if (peer === this.#self) {
      target.peer = peer;
      target.dueAt = now + forgetMs;
      return;
    }
    const parsed = helloReplySchema.safeParse(reply);
    if (!parsed.success || parsed.data.id !== peer) {
      this.#failed(target, "its hello message is invalid");
      return;
    }
    const known = this.#neighbours.get(peer);
    if (known === undefined && this.#neighbours.size >= maxTracked) {
      target.dueAt = now + forgetMs;
      return;
    }
    Object.assign(target, { peer, failures: 0 });
    const neighbour: Neighbour = {
      peer,
      address,
      port,
      hello: parsed.data,
      certificate: provenCertificate(known, parsed.data, peer),
      firstSeen: known?.firstSeen ?? now,
      answeredAt: now,
      failures: 0,
    };
    // A node that was reset has a new PeerId at the same address, so forget its old identity.
    for (const other of this.#neighbours.values()) {
      if (other.peer !== peer && other.address === address && other.port === port) {
        this.#neighbours.delete(other.peer);
      }
    }
    this.#neighbours.set(peer, neighbour);
    const intervalMs = this.#deps.pollIntervalMs(neighbour, this.#targets.size);
    target.dueAt = now + intervalMs * (0.9 + 0.2 * this.#deps.random());
  }

  #failed(target: Target, reason: string): void {
    const { clock, log, random } = this.#deps;
    const pause = retryDelaysMs[Math.min(target.failures, retryDelaysMs.length - 1)] ?? 0;
    target.failures += 1;
    target.turn += 1;
    target.dueAt = clock.now() + pause * (0.8 + 0.4 * random());
    log.debug(
      { target: target.key, reason },
      "a discovered node does not answer on its port for joining nodes (the lobby)",
    );
    const known = target.peer === null ? undefined : this.#neighbours.get(target.peer);
    if (known !== undefined) this.#neighbours.set(known.peer, { ...known, failures: known.failures + 1 });
  }

  #forget(): void {
    const { clock, discovery } = this.#deps;
    const now = clock.now();
    for (const [peer, { answeredAt }] of this.#neighbours) {
      if (now - answeredAt > forgetMs) this.#neighbours.delete(peer);
    }
    const announced = new Set(discovery.discovered().map(({ instance }) => `mdns:${instance}`));
    for (const [key, { failures, inFlight }] of this.#targets) {
      if (failures < 3 || inFlight || key.startsWith("static:") || announced.has(key)) continue;
      this.#targets.delete(key);
    }
  }
}

/** Verifies the certificate in a hello reply. The check is skipped if the same certificate was verified before. */
function provenCertificate(
  known: Neighbour | undefined,
  { state, certificate }: HelloReply,
  peer: PeerId,
): MemberCertificate | null {
  if (state !== "member" || certificate === null) return null;
  const before = known?.certificate;
  if (before != null && JSON.stringify(before) === JSON.stringify(certificate)) return before;
  return verifyCertificate(certificate, { peer }) ?? null;
}
