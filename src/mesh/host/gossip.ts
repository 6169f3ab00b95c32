import {
  type GossipSub,
  type GossipsubOpts,
  gossipsub,
  type Message,
  StrictSign,
  TopicValidatorResult,
} from "@libp2p/gossipsub";
import type { Connection } from "@libp2p/interface";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { type ClusterId, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { GossipRepair } from "./gossip-repair.ts";
import type { Libp2pComponents } from "./tcp-listener.ts";
import { type Topic, topicName, topics } from "./topics.ts";

/** The maximum size of a gossipsub frame, in bytes. */
const maxFrameBytes = 64 * 1024;
/** The maximum size of a message, in bytes of JSON. A frame may contain several messages. */
export const maxGossipBytes = 16 * 1024;

export type GossipListener = (from: PeerId, body: Json) => void;

/**
 * In a small cluster, the author sends a message directly to every member. In a large cluster, the author sends it to
 * its neighbours, which forward it.
 */
export function gossipOptions(cluster: ClusterId): Partial<GossipsubOpts> {
  return {
    allowedTopics: topics.map((topic) => topicName(cluster, topic)),
    globalSignaturePolicy: StrictSign,
    // A message arrives from up to eight peers. Once its signature has been verified, the copies are dropped unverified.
    fastMsgIdFn: ({ signature }) => Buffer.from(signature ?? []).toString("base64"),
    floodPublish: true,
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    doPX: false,
    fallbackToFloodsub: false,
    emitSelf: false,
    maxInboundDataLength: maxFrameBytes,
    maxOutboundBufferSize: 4 * 1024 * 1024,
    D: 8,
    Dlo: 6,
    Dhi: 12,
    Dout: 2,
    Dscore: 4,
    scoreParams: {
      // Disable gossipsub's penalties for shared IP addresses and for misbehaviour, because all peers are members.
      // Several members may share an address (one host, or NAT), and a quick reconnect is not an attack.
      IPColocationFactorWeight: 0,
      behaviourPenaltyWeight: 0,
      // All scores are therefore zero, and need not decay every second.
      decayInterval: 60_000,
    },
  };
}

export interface GossipDeps {
  readonly admits: (peer: PeerId) => boolean;
  readonly log: Logger;
}

/** Broadcasts small messages to all members over gossipsub. Delivery is not guaranteed. */
export class Gossip {
  readonly #cluster: ClusterId;
  readonly #deps: GossipDeps;
  readonly #listeners = new Map<string, Set<GossipListener>>();
  readonly #counters = { sent: 0, heard: 0, dropped: 0 };
  #pubsub: GossipSub | undefined;
  #repair: GossipRepair | undefined;

  constructor(options: { cluster: ClusterId }, deps: GossipDeps) {
    this.#cluster = options.cluster;
    this.#deps = deps;
  }

  /** The factory to pass in libp2p's `services` option. */
  readonly factory = (components: Libp2pComponents): GossipSub => {
    this.#pubsub = gossipsub(gossipOptions(this.#cluster))(components);
    const { protocols } = this.#pubsub;
    this.#repair = new GossipRepair({
      protocols,
      topologies: () =>
        new Set(protocols.flatMap((protocol) => components.registrar.getTopologies(protocol))),
      onReset: ({ remotePeer }) =>
        this.#deps.log.debug(
          { peer: remotePeer.toString() },
          "re-establishing the gossip streams with a member",
        ),
    });
    return this.#pubsub;
  };

  /** Call after the libp2p host has started. */
  start(): void {
    const pubsub = this.#requirePubsub();
    for (const topic of topics) {
      const name = topicName(this.#cluster, topic);
      pubsub.topicValidators.set(name, (_relay, message) => this.#validate(message));
      pubsub.subscribe(name);
    }
    pubsub.addEventListener("message", ({ detail }) => this.#deliver(detail));
  }

  /** The numbers of messages that were published, received and dropped since startup. */
  counters(): Readonly<Record<"sent" | "heard" | "dropped", number>> {
    return { ...this.#counters };
  }

  subscribe(topic: Topic, listener: GossipListener): () => void {
    const name = topicName(this.#cluster, topic);
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    return () => listeners.delete(listener);
  }

  /**
   * Delivery is best effort: the promise resolves even if no peer is subscribed.
   * @throws RangeError if the message exceeds the size limit
   */
  async publish(topic: Topic, body: Json): Promise<void> {
    const bytes = Buffer.from(JSON.stringify(body));
    if (bytes.length > maxGossipBytes) {
      throw new RangeError(`a message of ${bytes.length} bytes is over the limit of ${maxGossipBytes}`);
    }
    this.#counters.sent += 1;
    try {
      await this.#requirePubsub().publish(topicName(this.#cluster, topic), bytes);
    } catch (error) {
      this.#deps.log.debug(
        { topic, error: messageOf(error) },
        "could not publish a gossip message to the other members",
      );
    }
  }

  /** Call at each heartbeat. Repairs gossip on the connections on which it is broken in either direction. */
  repair(links: readonly { peer: PeerId; connection: Connection }[]): void {
    const subscribers = this.#requirePubsub().getSubscribers(topicName(this.#cluster, "heads"));
    const subscribed = new Set(subscribers.map(String));
    for (const { peer, connection } of links) this.#repair?.check(connection, subscribed.has(peer));
  }

  #validate(message: Message): TopicValidatorResult {
    const from = authorOf(message);
    // Use Ignore, because Reject penalises the forwarding peer. That peer is not at fault if the author was removed a
    // moment ago.
    const good = from !== undefined && this.#deps.admits(from) && message.data.byteLength <= maxGossipBytes;
    if (!good) this.#counters.dropped += 1;
    return good ? TopicValidatorResult.Accept : TopicValidatorResult.Ignore;
  }

  #deliver(message: Message): void {
    const from = authorOf(message);
    const listeners = this.#listeners.get(message.topic);
    if (from === undefined || listeners === undefined) return;
    this.#counters.heard += 1;
    let body: Json;
    try {
      body = JSON.parse(Buffer.from(message.data).toString("utf8")) as Json;
    } catch {
      this.#deps.log.debug(
        { peer: from, topic: message.topic },
        "dropped a gossip message that is not valid JSON",
      );
      return;
    }
    for (const listener of listeners) {
      try {
        listener(from, body);
      } catch (error) {
        this.#deps.log.warn(
          { peer: from, topic: message.topic, error: messageOf(error) },
          "could not process a gossip message",
        );
      }
    }
  }

  #requirePubsub(): GossipSub {
    if (this.#pubsub === undefined) throw new TypeError("gossip was used before the libp2p host was created");
    return this.#pubsub;
  }
}

function authorOf(message: Message): PeerId | undefined {
  if (message.type !== "signed") return undefined;
  const from = message.from.toString();
  return isPeerId(from) ? from : undefined;
}
