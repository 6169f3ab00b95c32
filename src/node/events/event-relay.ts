import type { Logger } from "pino";
import { z } from "zod";
import { type EventData, type EventType, eventData } from "#api/contract/events.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { EventLog } from "./event-log.ts";

/**
 * The event types that only one node can observe, and that it therefore relays to the other members. Each
 * member derives all other events itself, from the journal, the document, presence and Ceph's maps.
 */
const relayedTypes = ["job.changed"] as const satisfies readonly EventType[];
export type RelayedType = (typeof relayedTypes)[number];

const sequence = z.int().min(0);
const relayedEvent = z.object({
  seq: sequence,
  at: z.iso.datetime(),
  type: z.string().max(64),
  data: z.custom<Json>((value) => value !== undefined),
});
type RelayedEvent = z.infer<typeof relayedEvent>;

/**
 * A gossip message of the relay. The first form carries an event, and the sequence number of the sender's previous
 * relayed event. The second form carries only the sequence number of the sender's newest relayed event.
 */
const newsSchema = z.union([
  z.looseObject({ v: z.literal(1), event: relayedEvent, previous: sequence }),
  z.looseObject({ v: z.literal(1), head: sequence }),
]);
export const pullBody = z.object({ after: sequence.nullable() });
const pullReply = z.object({
  head: sequence,
  /** The oldest sequence number that the sender still stores. */
  oldest: sequence,
  events: z.array(relayedEvent).max(1_000),
});

export interface EventRelayDeps {
  readonly events: EventLog;
  readonly publish: (body: Json) => Promise<void>;
  /** Requests missed events from a member, which replies with `answer`. */
  readonly pull: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  readonly log: Logger;
}

const pullLimit = 256;
/**
 * Gossip may lose the last message of a burst, so the sequence number of the newest event is published again after this
 * delay.
 */
const repeatMs = 3_000;
/** The longest event that is sent by gossip, in characters. A gossip message holds at most 16 KiB. */
const longestEvent = 8 * 1024;

/**
 * Relays the events that only one node (the origin) can observe to the event streams of all members. Each member
 * receives every event once, in the order in which the origin emitted them. Events are gossiped with the origin's
 * sequence numbers. When the numbers show a gap, the missing events are pulled from the origin.
 */
export class EventRelay {
  readonly #deps: EventRelayDeps;
  readonly #pulling = new Map<PeerId, Promise<void>>();
  readonly #again = new Set<PeerId>();
  readonly #stop = new AbortController();
  readonly #counters = { told: 0, heard: 0, duplicates: 0, malformed: 0, gaps: 0, pulls: 0 };
  #head: number;
  #repeat: NodeJS.Timeout | undefined;

  constructor(deps: EventRelayDeps) {
    this.#deps = deps;
    this.#head = deps.events.newestRelayed();
  }

  async stop(): Promise<void> {
    clearTimeout(this.#repeat);
    this.#stop.abort();
    await Promise.allSettled(this.#pulling.values());
  }

  counters(): Readonly<Record<string, number>> {
    return { ...this.#counters };
  }

  /** The number of the latest event that this node has published. */
  get head(): number {
    return this.#head;
  }

  /** Emits an event on this node, and relays it to all other members. */
  publish<T extends RelayedType>(type: T, data: EventData<T>): void {
    const { seq, at } = this.#deps.events.emit(type, data, { told: true });
    const previous = this.#head;
    this.#head = seq;
    this.#counters.told += 1;
    const event = { seq, at, type, data } as unknown as Json;
    // If the event is too long for gossip, only its number is sent, and the other members pull the event.
    const fits = JSON.stringify(event).length <= longestEvent;
    this.#publish(fits ? { v: 1, event, previous } : { v: 1, head: seq });
    clearTimeout(this.#repeat);
    this.#repeat = setTimeout(() => this.#publish({ v: 1, head: this.#head }), repeatMs);
    this.#repeat.unref();
  }

  /** Handles a gossip message from another member. */
  receive(from: PeerId, body: Json): void {
    const news = newsSchema.safeParse(body);
    if (!news.success) {
      this.#counters.malformed += 1;
      return;
    }
    const seen = this.#deps.events.cursor(cursorOf(from));
    if (!("event" in news.data)) {
      const { head } = news.data as { head: number };
      if (seen === undefined) this.#advanceCursor(from, head);
      else if (head > seen) this.#missed(from);
      return;
    }
    const { event, previous } = news.data as { event: RelayedEvent; previous: number };
    if (seen !== undefined && event.seq <= seen) this.#counters.duplicates += 1;
    else if (seen !== undefined && previous > seen) this.#missed(from);
    else this.#accept(from, event);
  }

  /** Pulls the events that a member published while it was disconnected. */
  onConnect(peer: PeerId): void {
    this.#pull(peer);
  }

  /** This node's reply to another member's `pull`. */
  answer(body: Json): Json {
    const { after } = pullBody.parse(body);
    const head = this.#head;
    if (after === null) return { head, oldest: head, events: [] };
    const { oldest, events } = this.#deps.events.readRelayed(after, pullLimit);
    return { head, oldest, events: events.map(({ line }) => JSON.parse(line) as Json) };
  }

  #publish(body: Json): void {
    this.#deps.publish(body).catch((error) => {
      this.#deps.log.debug({ error: messageOf(error) }, "could not send an event to the other members");
    });
  }

  #missed(from: PeerId): void {
    this.#counters.gaps += 1;
    this.#pull(from);
  }

  /** Runs at most one pull for each member. A request that arrives during a pull causes another pull afterwards. */
  #pull(peer: PeerId): void {
    if (this.#pulling.has(peer)) {
      this.#again.add(peer);
      return;
    }
    const pulled = this.#pullAll(peer)
      .catch((error) =>
        this.#deps.log.debug(
          { peer, error: messageOf(error) },
          "could not fetch missed events from another member",
        ),
      )
      .finally(() => {
        this.#pulling.delete(peer);
        if (this.#again.delete(peer)) this.#pull(peer);
      });
    this.#pulling.set(peer, pulled);
  }

  async #pullAll(peer: PeerId): Promise<void> {
    const seen = (): number | undefined => this.#deps.events.cursor(cursorOf(peer));
    for (;;) {
      const { signal } = this.#stop;
      if (signal.aborted) return;
      const after = seen();
      this.#counters.pulls += 1;
      const reply = pullReply.parse(await this.#deps.pull(peer, { after: after ?? null }, signal));
      // In two cases, no events are taken from the reply, and the cursor just jumps to the other member's newest event:
      // 1. This node has no cursor for that member yet. The member's past events are skipped.
      // 2. The member's newest event is below the cursor. The member has lost its event log and restarted its
      // numbering.
      if (after === undefined)
        return seen() === undefined ? this.#advanceCursor(peer, reply.head) : undefined;
      if (reply.head < after) return this.#advanceCursor(peer, reply.head);
      if (after > 0 && reply.head > after && reply.oldest > after + 1) {
        const gap = { from: after + 1, to: reply.oldest - 1, reason: "origin" } as const;
        this.#deps.events.emit("events.gap", gap, { node: peer });
      }
      for (const event of reply.events) if (event.seq > (seen() ?? 0)) this.#accept(peer, event);
      if (reply.events.length < pullLimit)
        return this.#advanceCursor(peer, Math.max(reply.head, seen() ?? 0));
    }
  }

  #accept(from: PeerId, event: RelayedEvent): void {
    this.#advanceCursor(from, event.seq);
    const type = relayedTypes.find((one) => one === event.type);
    const data = type === undefined ? undefined : eventData[type].safeParse(event.data);
    if (type === undefined || !data?.success) {
      // The event is from a later version, or is malformed.
      this.#counters.malformed += 1;
      return;
    }
    this.#counters.heard += 1;
    this.#deps.events.emit(type, data.data, { node: from, at: event.at });
  }

  #advanceCursor(from: PeerId, seq: number): void {
    this.#deps.events.setCursor(cursorOf(from), seq);
  }
}

function cursorOf(peer: PeerId): string {
  return `told/${peer}`;
}
