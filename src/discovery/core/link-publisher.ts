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

/** Longest random wait before probing, so that hosts that start together do not collide (RFC 6762 section 8.1). */
const probeSpreadMs = 250;
/** Milliseconds between the announcements (RFC 6762 section 8.3: at least two, one second apart). */
const announceAgainMs = 1_000;

interface Round {
  readonly at: number;
  readonly records: readonly ResourceRecord[];
}

/** Prober, announcer and responder of one link. Takes messages and the time, gives messages. */
export class LinkPublisher {
  readonly #random: () => number;
  readonly #queue = new MulticastQueue();
  #set: RecordSet | null = null;
  /** The part of the set whose names are proven ours. Only this part is announced and answered for. */
  #proven = noRecords;
  /** The part of the set whose names are being probed. */
  #pending = noRecords;
  /** Null once all names are ours. */
  #prober: Prober | null = null;
  #rounds: Round[] = [];
  #immediate: Message[] = [];

  constructor(options: { readonly random: () => number }) {
    this.#random = options.random;
  }

  /** Whether the names are proven ours here. */
  established(): boolean {
    return this.#set !== null && this.#prober === null;
  }

  /** Whether any name is answered for here, even if further names are still being probed. */
  serving(): boolean {
    return this.#proven.unique.length > 0;
  }

  /**
   * Announce this from now on. New names are probed first and the old ones withdrawn; changed data under the
   * same names is announced at once.
   * @param notBefore milliseconds: no probe before that (many conflicts in short time)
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
   * @returns a name that turned out to be another's while we probe for it; if it was ours already, probing
   * starts again to find out.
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

  /** Another process said goodbye for a record that is ours too (an avahi-daemon with the same host name). */
  #defend(goodbye: ResourceRecord, set: RecordSet, now: number): void {
    const identity = identityOf(goodbye);
    const own = set.all.find((record) => identityOf(record) === identity);
    if (own !== undefined) this.#queue.add(own, now, null);
  }

  /** The reply to a simple resolver, or null. */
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
    // What was queued before a change of data may be out of date.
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
   * Take back what was announced. Not the list of service types, which others have too, nor the addresses: an
   * avahi-daemon on this host may announce the same host name, and without SRV nobody asks for them.
   */
  goodbye(): Message[] {
    const leaving = this.#proven.all.filter(
      ({ name, type }) => type === "SRV" || type === "TXT" || (type === "PTR" && name !== serviceTypeDomain),
    );
    return responsePackets(leaving.map((record) => ({ ...record, ttl: 0 })));
  }
}
