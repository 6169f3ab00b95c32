import { isDialable } from "./addresses.ts";
import { type LinkInstance, missingOf, viewOf } from "./instance-view.ts";
import { type Message, type Question, queryPackets } from "./message.ts";
import { fold, instanceLabel, sameName } from "./names.ts";
import { firstWait, QuerySchedule } from "./query-schedule.ts";
import { QuestionBacklog } from "./question-backlog.ts";
import { type CachedRecord, RecordCache } from "./record-cache.ts";
import type { RecordOf, ResourceRecord } from "./records.ts";

/** The maximum numbers of cached instances and records per link. */
const maxInstances = 1_024;
const maxRecords = 8 * maxInstances;
/** The maximum number of addresses per host and address family on one link. */
const maxAddresses = 16;
/** If no instance could be evicted from a full cache, eviction is not tried again for this long. */
const evictionRetryMs = 250;
/**
 * When an instance disappears without an mDNS goodbye, the query schedule restarts in order to find the instance again.
 * This is the minimum interval between two such restarts.
 */
const restartIntervalMs = 60_000;
/**
 * When an unknown host queries for our service, we send an extra query to discover that host (see `#onQuery`). This is
 * the minimum interval between two such extra queries.
 */
const triggeredQueryIntervalMs = 15_000;
/**
 * The TTL in seconds of records that were learned from another host's mDNS probe. A short TTL is enough, because that
 * host announces the records within a second, unless the probe finds a name conflict.
 */
const probedTtl = 5;

interface Instance {
  /**
   * The instance's full DNS name, in the letter case in which it was announced. `label` is the first label of this
   * name.
   */
  readonly name: string;
  readonly label: string;
  /** The lower-case name of the host that the instance's SRV record points to. */
  host: string | null;
  /** The schedule of queries for the instance's missing records, or null if none is missing. */
  missing: QuerySchedule | null;
}

function newInstance(name: string, label: string): Instance {
  return { name, label, host: null, missing: null };
}

/**
 * Browses one service type on one link, without I/O. It takes messages and the time, and returns the queries to send.
 */
export class Browser {
  readonly #serviceName: string;
  readonly #random: () => number;
  readonly #cache: RecordCache;
  readonly #schedule: QuerySchedule;
  readonly #backlog = new QuestionBacklog();
  readonly #instances = new Map<string, Instance>();
  /** The keys of the instances on each host, by lower-case host name. */
  readonly #hosts = new Map<string, Set<string>>();
  /** The keys of the instances that the current packet mentions. */
  readonly #touched = new Set<string>();
  readonly #dirty = new Set<string>();
  #fullUntil = Number.NEGATIVE_INFINITY;
  #searchedAt = Number.NEGATIVE_INFINITY;
  /**
   * When the next extra query is due, and when the last extra query was sent. An extra query is sent to discover an
   * unknown host that has queried for our service (see `#onQuery`).
   */
  #triggeredQueryAt = Number.POSITIVE_INFINITY;
  #lastTriggeredQueryAt = Number.NEGATIVE_INFINITY;

  constructor(options: { readonly serviceName: string; readonly random: () => number }, now: number) {
    this.#serviceName = options.serviceName;
    this.#random = options.random;
    this.#cache = new RecordCache({ random: options.random, capacity: maxRecords });
    this.#schedule = new QuerySchedule(now, options.random);
  }

  /** @param from the sender's address, or null if the sender is this host */
  receive(message: Message, now: number, from: string | null): void {
    if (message.kind === "query") {
      if (from === null) return;
      this.#onQuery(message, now, from);
      this.#onProbe(message.authorities, now);
      return;
    }
    this.#onResponse(message, now);
  }

  #onResponse(message: Pick<Message, "answers" | "additionals">, now: number): void {
    const records = [...message.answers, ...message.additionals];
    // The order matters. An SRV or TXT record is cached only for a known instance, which a PTR record introduces. An
    // address is cached only for a host that an SRV record names.
    for (const record of records) if (record.type === "PTR") this.#onPointer(record, now);
    for (const record of records) {
      if (record.type === "SRV" || record.type === "TXT") this.#onInstanceRecord(record, now);
    }
    for (const record of records) {
      if (record.type === "A" || record.type === "AAAA") this.#onAddress(record, now);
    }
    for (const key of this.#touched) this.#scheduleMissing(key, now);
    this.#touched.clear();
  }

  /**
   * Handles another host's query. If an unknown host browses for our service, that host probably offers the service
   * too, and we have missed its announcements. Announcements are missed when a network partition heals without any
   * local link going down. Our next scheduled query may be an hour away, so an extra query is sent soon.
   */
  #onQuery(query: Message, now: number, from: string): void {
    if (
      this.#triggeredQueryAt !== Number.POSITIVE_INFINITY ||
      now - this.#lastTriggeredQueryAt < triggeredQueryIntervalMs
    )
      return;
    const isOurs = ({ type, name }: Question): boolean => type === "PTR" && sameName(name, this.#serviceName);
    if (!query.questions.some(isOurs) || this.#isKnown(from)) return;
    this.#triggeredQueryAt = now + firstWait(this.#random);
  }

  /**
   * Caches the records from another host's mDNS probe. A probe lists the records that the host will announce unless it
   * finds a name conflict (RFC 6762 section 8.1). These records are not authoritative, but they are good enough for
   * opening a connection, because the lobby verifies the peer's identity. Records from a probe never override announced
   * records.
   */
  #onProbe(authorities: readonly ResourceRecord[], now: number): void {
    const names = new Set<string>();
    for (const record of authorities) {
      if (record.type !== "SRV" || this.#instances.has(fold(record.name))) continue;
      if (!this.#addProbedInstance(record.name, now)) continue;
      names.add(fold(record.name));
      const host = fold(record.data.target);
      if (!this.#hosts.has(host)) names.add(host);
    }
    const answers = authorities
      .filter(({ name, type }) => type !== "PTR" && names.has(fold(name)))
      .map((record): ResourceRecord => ({ ...record, ttl: Math.min(record.ttl, probedTtl), flush: false }));
    if (answers.length > 0) this.#onResponse({ answers, additionals: [] }, now);
  }

  #isKnown(address: string): boolean {
    const type = address.includes(":") ? "AAAA" : "A";
    return [...this.#hosts.keys()].some((host) =>
      this.#cache.records(host, type).some(({ record }) => record.data === address),
    );
  }

  #onPointer(record: RecordOf<"PTR">, now: number): void {
    if (!sameName(record.name, this.#serviceName)) return;
    const label = instanceLabel(record.data, this.#serviceName);
    if (label === undefined) return;
    const key = fold(record.data);
    const isNew = record.ttl > 0 && !this.#instances.has(key);
    if (isNew && !this.#hasCapacity(now)) return;
    if (!this.#cache.put(record, now, maxInstances)) return;
    if (isNew) this.#instances.set(key, newInstance(record.data, label));
    this.#touch(key);
  }

  /**
   * Adds an instance that was seen in a probe, before its PTR record has been announced.
   * @returns false if the instance belongs to another service, or if the cache is full
   */
  #addProbedInstance(name: string, now: number): boolean {
    const label = instanceLabel(name, this.#serviceName);
    if (label === undefined || !this.#hasCapacity(now)) return false;
    this.#instances.set(fold(name), newInstance(name, label));
    return true;
  }

  #hasCapacity(now: number): boolean {
    return this.#instances.size < maxInstances || this.#evict(now);
  }

  /** Evicts the oldest incomplete instance, and returns whether there was one. */
  #evict(now: number): boolean {
    if (now < this.#fullUntil) return false;
    for (const [key, instance] of this.#instances) {
      if (instance.missing === null) continue;
      this.#forget(key, instance);
      return true;
    }
    this.#fullUntil = now + evictionRetryMs;
    return false;
  }

  #onInstanceRecord(record: RecordOf<"SRV" | "TXT">, now: number): void {
    const key = fold(record.name);
    const instance = this.#instances.get(key);
    if (instance === undefined || !this.#cache.put(record, now, 1)) return;
    this.#touch(key);
    if (record.type === "SRV" && record.ttl > 0) this.#moveTo(key, instance, fold(record.data.target));
  }

  #moveTo(key: string, instance: Instance, host: string | null): void {
    const before = instance.host;
    if (before === host) return;
    instance.host = host;
    if (host !== null) this.#hosts.getOrInsert(host, new Set()).add(key);
    if (before === null) return;
    const others = this.#hosts.get(before);
    others?.delete(key);
    if (others !== undefined && others.size > 0) return;
    this.#hosts.delete(before);
    this.#cache.remove(before, "A");
    this.#cache.remove(before, "AAAA");
  }

  #onAddress(record: RecordOf<"A" | "AAAA">, now: number): void {
    const keys = this.#hosts.get(fold(record.name));
    if (keys === undefined || !isDialable(record.data) || !this.#cache.put(record, now, maxAddresses)) return;
    for (const key of keys) this.#touch(key);
  }

  #touch(key: string): void {
    this.#touched.add(key);
    this.#dirty.add(key);
  }

  #scheduleMissing(key: string, now: number): void {
    const instance = this.#instances.get(key);
    if (instance === undefined) return;
    if (missingOf(this.#cache, instance.name).length === 0) instance.missing = null;
    else instance.missing ??= new QuerySchedule(now, this.#random);
  }

  /** Restarts the query schedule, because the link was down or could not send. */
  restart(now: number): void {
    this.#schedule.restart(now);
  }

  due(): number {
    let due = Math.min(this.#schedule.due(), this.#cache.due(), this.#backlog.due(), this.#triggeredQueryAt);
    for (const { missing } of this.#instances.values()) due = Math.min(due, missing?.due() ?? due);
    return due;
  }

  advance(now: number): Message[] {
    const { ended, refresh } = this.#cache.advance(now);
    for (const entry of ended) this.#onExpired(entry, now);
    const needed = refresh.map(({ name, type }): Question => ({ name, type }));
    for (const { missing, name } of this.#instances.values()) {
      if (missing?.step(now)) needed.push(...missingOf(this.#cache, name));
    }
    const isTriggered = now >= this.#triggeredQueryAt;
    if (isTriggered) {
      this.#lastTriggeredQueryAt = now;
      this.#triggeredQueryAt = Number.POSITIVE_INFINITY;
    }
    if (this.#schedule.step(now) || isTriggered) needed.push({ name: this.#serviceName, type: "PTR" });
    this.#backlog.add(needed);
    const questions = this.#backlog.take(now);
    return questions.length === 0 ? [] : queryPackets(questions, this.#knownAnswers(questions, now));
  }

  /**
   * Lists the PTR records with more than half of their TTL left, so that responders omit them (RFC 6762 section 7.1).
   */
  #knownAnswers(questions: readonly Question[], now: number): ResourceRecord[] {
    if (!questions.some(({ type }) => type === "PTR")) return [];
    return this.#cache
      .records(this.#serviceName, "PTR")
      .map(({ record, expiresAt }) => ({ record, left: (expiresAt - now) / 1_000 }))
      .filter(({ record, left }) => left > record.ttl / 2)
      .map(({ record, left }) => ({ ...record, ttl: Math.floor(left), flush: false }));
  }

  #onExpired({ record, goodbye }: CachedRecord, now: number): void {
    if (record.type === "A" || record.type === "AAAA") {
      for (const key of this.#hosts.get(fold(record.name)) ?? []) this.#changed(key, now);
      return;
    }
    const key = fold(record.type === "PTR" ? record.data : record.name);
    const instance = this.#instances.get(key);
    if (instance === undefined) return;
    if (record.type === "TXT") {
      this.#changed(key, now);
      return;
    }
    // The instance's SRV or PTR record has expired or was withdrawn, so the instance is gone.
    this.#forget(key, instance);
    if (!goodbye && now - this.#searchedAt >= restartIntervalMs) {
      this.#searchedAt = now;
      this.#schedule.restart(now);
    }
  }

  #changed(key: string, now: number): void {
    this.#dirty.add(key);
    this.#scheduleMissing(key, now);
  }

  #forget(key: string, instance: Instance): void {
    this.#moveTo(key, instance, null);
    this.#cache.remove(instance.name, "SRV");
    this.#cache.remove(instance.name, "TXT");
    this.#cache.removePointer(this.#serviceName, instance.name);
    this.#instances.delete(key);
    this.#dirty.add(key);
  }

  /** The keys of the instances whose records have changed since the last call. */
  takeDirty(): string[] {
    const keys = [...this.#dirty];
    this.#dirty.clear();
    return keys;
  }

  /** The keys of all instances, including the instances whose records are still incomplete. */
  keys(): string[] {
    return [...this.#instances.keys()];
  }

  /** The instance with this key. Null unless its SRV record, its TXT record and at least one address are cached. */
  view(key: string): (LinkInstance & { readonly instance: string }) | null {
    const instance = this.#instances.get(key);
    const view = instance === undefined ? null : viewOf(this.#cache, instance.name);
    if (instance === undefined || view === null) return null;
    return { ...view, instance: instance.label };
  }
}
