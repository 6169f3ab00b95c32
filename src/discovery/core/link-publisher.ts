import { type Message, responsePackets } from "./message.ts";
import { MulticastQueue, repeatMs } from "./multicast-queue.ts";
import { serviceTypeDomain } from "./names.ts";
import { conflictIn, losesTieBreak, type NameConflict, Prober, probeMessages } from "./prober.ts";
import {
  additionalsFor,
  difference,
  type Identity,
  namesOf,
  noRecords,
  type RecordSet,
  recordSet,
  subset,
} from "./record-set.ts";
import { identityOf, type ResourceRecord } from "./records.ts";
import { answerQuery, replyToSimpleResolver, type Sender } from "./responder.ts";

/** The maximum random delay before probing, so that hosts that start together do not collide (RFC 6762 section 8.1). */
const probeSpreadMs = 250;
/** Milliseconds between the announcements (RFC 6762 section 8.3: at least two, one second apart). */
const announceAgainMs = 1_000;

interface Round {
  readonly at: number;
  readonly records: readonly ResourceRecord[];
}

/**
 * The prober, announcer and responder of one link, without I/O. It takes messages and the time, and returns the
 * messages to send.
 */
export class LinkPublisher {
  readonly #random: () => number;
  readonly #queue = new MulticastQueue();
  #set: RecordSet | null = null;
  /** The records whose names probing has confirmed. Only these are announced and used in answers. */
  #proven = noRecords;
  /** The records whose names are still being probed. */
  #pending = noRecords;
  /** Null once all names are confirmed. */
  #prober: Prober | null = null;
  #rounds: Round[] = [];
  #immediate: Message[] = [];

  constructor(options: { readonly random: () => number }) {
    this.#random = options.random;
  }

  /** Whether probing has confirmed all our names on this link. */
  established(): boolean {
    return this.#set !== null && this.#prober === null;
  }

  /** Whether at least one name is confirmed and answered on this link, even if others are still being probed. */
  serving(): boolean {
    return this.#proven.unique.length > 0;
  }

  /**
   * Announces this identity from now on. If the instance name or the host name has changed, the records under the old
   * names are withdrawn, and the new names are probed before they are announced. If only the data has changed, the new
   * data is announced immediately.
   * @param notBefore the earliest time for a probe; the caller sets it after many conflicts in a short time
   */
  publish(identity: Identity, addresses: readonly string[], now: number, notBefore = 0): void {
    const after = recordSet(identity, addresses);
    if (this.#set !== null && namesOf(this.#set).join("/") === namesOf(after).join("/")) {
      this.publishSet(after, now);
      return;
    }
    this.#immediate.push(...this.goodbye());
    this.#set = after;
    this.restart(now, notBefore);
  }

  /**
   * Announces these records from now on. Names that are already ours stay in service while additional names are
   * probed. Changed records are announced again, and removed records are withdrawn.
   */
  publishSet(set: RecordSet, now: number, notBefore = 0): void {
    const before = this.#proven;
    const proven = new Set(namesOf(before));
    const probed = new Set(namesOf(this.#pending));
    const pending = namesOf(set).filter((name) => !proven.has(name));
    this.#set = set;
    this.#proven = subset(set, proven);
    this.#pending = subset(set, new Set(pending));
    if (pending.length === 0) this.#prober = null;
    if (pending.some((name) => !probed.has(name))) this.#prober = new Prober(this.#probeTime(now, notBefore));
    const { announced, withdrawn } = difference(before, this.#proven);
    this.#immediate.push(...responsePackets(withdrawn));
    if (announced.length > 0) this.#announce(announced, now);
  }

  /** Probes for all names again, and answers nothing until then. */
  restart(now: number, notBefore = 0): void {
    if (this.#set !== null) this.#probeAll(this.#set, this.#probeTime(now, notBefore));
  }

  #probeTime(now: number, notBefore: number): number {
    return Math.max(now + this.#random() * probeSpreadMs, notBefore);
  }

  #probeAll(set: RecordSet, at: number): void {
    this.#proven = noRecords;
    this.#pending = set;
    this.#prober = new Prober(at);
    this.#rounds = [];
    this.#queue.clear();
  }

  #announce(records: readonly ResourceRecord[], now: number): void {
    this.#rounds.push({ at: now, records }, { at: now + announceAgainMs, records });
  }

  /**
   * Handles a received message. If the message conflicts with a name that probing has already confirmed, probing starts
   * again and no conflict is returned.
   * @returns which of the names that we are still probing for belongs to another host; null if there is no such name
   */
  receive(message: Message, now: number, ownAddresses: ReadonlySet<string>, from: Sender): NameConflict {
    const set = this.#set;
    if (set === null) return null;
    if (message.kind === "query") this.#query(message, now, from);
    else return this.#response(message, set, now, ownAddresses);
    return null;
  }

  #query(query: Message, now: number, from: Sender): void {
    if (losesTieBreak(query, this.#pending)) this.#prober?.postpone(now);
    answerQuery(query, from, { set: this.#proven, queue: this.#queue, now, random: this.#random });
  }

  #response(message: Message, set: RecordSet, now: number, addresses: ReadonlySet<string>): NameConflict {
    const queue = this.#queue;
    const own = { addresses, wasSent: (identity: string): boolean => queue.sentWithin(identity, now) };
    const conflict = this.#prober?.hasProbed() ? conflictIn(message, this.#pending, own) : null;
    if (conflict !== null) return conflict;
    if (conflictIn(message, this.#proven, own) !== null) {
      this.#probeAll(set, now);
      return null;
    }
    for (const record of message.answers) {
      if (record.ttl > 0) queue.heard(record);
      else this.#defend(record, this.#proven, now);
    }
    return null;
  }

  /**
   * Announces one of our records again after another process has sent a goodbye for the same record. An avahi-daemon
   * that uses the same host name can send such a goodbye.
   */
  #defend(goodbye: ResourceRecord, set: RecordSet, now: number): void {
    const identity = identityOf(goodbye);
    const own = set.all.find((record) => identityOf(record) === identity);
    if (own !== undefined) this.#queue.add(own, now, null);
  }

  /** The unicast reply to a query from a simple resolver (an ordinary DNS client); null if we have no answer. */
  reply(query: Message): Message | null {
    return replyToSimpleResolver(query, this.#proven);
  }

  due(): number {
    if (this.#immediate.length > 0) return 0;
    const rounds = this.#rounds.map(({ at }) => at);
    return Math.min(this.#prober?.due() ?? Number.POSITIVE_INFINITY, this.#queue.due(), ...rounds);
  }

  advance(now: number): Message[] {
    const messages = this.#immediate.splice(0);
    const set = this.#set;
    if (set === null) return messages;
    const step = this.#prober?.step(now);
    if (step === "probe") messages.push(...probeMessages(this.#pending));
    if (step === "done") {
      this.#prober = null;
      this.#announce(this.#pending.all, now);
      this.#proven = set;
      this.#pending = noRecords;
    }
    messages.push(...this.#multicast(this.#proven, now));
    return messages;
  }

  #multicast(set: RecordSet, now: number): Message[] {
    for (const round of this.#rounds.filter(({ at }) => at <= now)) {
      for (const record of round.records) this.#queue.add(record, now, null);
    }
    this.#rounds = this.#rounds.filter(({ at }) => at > now);
    const due = this.#queue.take(now);
    if (due.length === 0) return [];
    // Drop queued records that have changed since they were queued.
    const current = new Set([...set.all, ...set.negative].map(identityOf));
    const answers = due.filter((record) => current.has(identityOf(record)));
    if (answers.length === 0) return [];
    const additionals = additionalsFor(set, answers).filter(
      (record) => !this.#queue.sentWithin(identityOf(record), now, repeatMs),
    );
    const packets = responsePackets(answers, additionals);
    this.#queue.markSent(
      packets.flatMap((packet) => packet.additionals),
      now,
    );
    return packets;
  }

  /**
   * The goodbye messages that withdraw our instance's PTR, SRV and TXT records. The PTR record that lists the service
   * type is not withdrawn, because other hosts announce it too. The address records are not withdrawn either, because
   * an avahi-daemon on this host may announce the same host name. Without the SRV record, no client of our service uses
   * those addresses.
   */
  goodbye(): Message[] {
    const leaving = this.#proven.all.filter(
      ({ name, type }) => type === "SRV" || type === "TXT" || (type === "PTR" && name !== serviceTypeDomain),
    );
    return responsePackets(leaving.map((record) => ({ ...record, ttl: 0 })));
  }
}
