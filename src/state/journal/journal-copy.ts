import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { derived, snapshotOf } from "#ids/derived.ts";
import type { ClusterId, EntryId, PeerId } from "#ids/ids.ts";
import type { Tombstone } from "#mesh/identity/certificate.ts";
import type { LocalStore } from "../store/local-store.ts";
import { checkChain, isLinked, type Link, linksOf, type Tail, tailOf } from "./chain.ts";
import { entryAfter } from "./fold.ts";
import { FoldCache, recordsPerSegment, type Segment } from "./fold-cache.ts";
import {
  changesMembers,
  type JournalMember,
  type MemberProofs,
  type Membership,
  membershipOf,
} from "./members.ts";
import type { RecordSink } from "./read-records.ts";
import { numberOf, parseRecord, recordDomain, signedText, type Verify } from "./record.ts";
import { RecordTable } from "./record-table.ts";
import { isSealed, noSeals, ruleAfter, type SealRule } from "./seals.ts";
import type { DecisionNumber, Entry, JournalRecord } from "./types.ts";

export interface JournalCopyOptions {
  readonly cluster: ClusterId;
  /** The cluster's first raw public key in base64. */
  readonly clusterKey: string;
}

export interface JournalCopyDeps {
  readonly store: LocalStore;
  /** The mesh's `verifyWithClusterKey`. */
  readonly verify: Verify;
  readonly proofs: MemberProofs;
  /**
   * Returns the successor key that sealed this node's certificate, if the journal's records are sealed with that key
   * too. A new member uses this key to check the first records that it fetches from a non-voter. It accepts such a
   * record only if that record or a later one has a seal from this key. The function is absent, or returns null, if the
   * journal has no seals.
   */
  readonly trustedSealKey?: () => string | null;
  readonly log: Logger;
}

/** The result of `JournalCopy.take`. `taken` is the number of records that were stored. */
export interface TakeResult {
  readonly taken: number;
  /**
   * True if some records were valid but were not stored, because they lack a required seal. They can be accepted only
   * together with a later record that is sealed.
   */
  readonly unsealed: boolean;
}

interface TakeOptions {
  readonly fromVoter: boolean;
  readonly replacesRival?: boolean;
}

const clusterRow = "journal/cluster";

/**
 * This node's copy of the journal, which can be read without contacting other members. The copy accepts only records
 * that are signed with the cluster's first key and continue the hash chain. A removed voter may still know that key.
 * Once the cluster has a successor key, a record must therefore also be sealed with the successor key, or come from a
 * voter.
 */
export class JournalCopy implements RecordSink {
  readonly #options: JournalCopyOptions;
  readonly #deps: JournalCopyDeps;
  readonly #listeners = new Set<(head: DecisionNumber) => void>();
  readonly #counters = {
    malformed: 0,
    badSignature: 0,
    outOfOrder: 0,
    forked: 0,
    unsealed: 0,
  };
  readonly #table: RecordTable;
  readonly #cache: FoldCache;
  #tail: Tail | null = null;
  #last: JournalRecord | null = null;
  #rule: SealRule = noSeals;
  #entries = new Map<EntryId, Entry>();
  #snapshot: readonly Entry[] | null = null;
  #membership: Membership | null = null;
  /**
   * The generation in which another member sent a validly signed record that contradicts this copy of the journal. Null
   * if that has not happened.
   */
  #contradictedIn: number | null = null;

  constructor(options: JournalCopyOptions, deps: JournalCopyDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#table = new RecordTable(deps.store);
    this.#cache = new FoldCache(deps.store, this.#table);
  }

  /**
   * Loads the stored records. The first damaged record and all later ones are dropped, because other members have them.
   * @throws STATE_CORRUPT if the copy belongs to another cluster
   */
  open(): void {
    const { store } = this.#deps;
    const { cluster } = this.#options;
    this.#table.create();
    const stored = store.get<string>(clusterRow);
    if (stored !== undefined && stored !== cluster) {
      throw new MicrocephError(
        "STATE_CORRUPT",
        `the decision journal in ${store.path} belongs to another cluster, ${stored}`,
        {
          data: { path: store.path, stored, cluster },
        },
      );
    }
    store.put(clusterRow, cluster);
    this.#refold();
  }

  head(): DecisionNumber | null {
    return this.#last ? numberOf(this.#last) : null;
  }

  /** The newest record, or null if this copy of the journal is empty. */
  last(): JournalRecord | null {
    return this.#last;
  }

  /** The hash of the record with this revision, or "" for revision 0 and for a record that the copy lacks. */
  hashAt(revision: number): string {
    return this.#table.hashAt(revision) ?? "";
  }

  recordAt(revision: number): JournalRecord | undefined {
    if (revision === this.#last?.revision) return this.#last;
    return revision < 1 ? undefined : this.#table.read(revision - 1, 1)[0];
  }

  /**
   * Stores records that come from the local etcd, as far as they continue this copy's hash chain (see `take`).
   * @returns the number of records that were accepted and durably stored
   */
  append(records: readonly unknown[]): number {
    return this.take(records, { fromVoter: true }).taken;
  }

  /**
   * Whether another member has sent a signed record that contradicts this copy within the current generation. That
   * happens only if a voter was rolled back, for example to a snapshot.
   */
  get isContradicted(): boolean {
    return this.#contradictedIn !== null && this.#contradictedIn === this.#tail?.generation;
  }

  /**
   * Stores another member's records even if they contradict this copy. Unlike in `take`, the given records may replace
   * stored records of the same generation. Only a voter that was rolled back calls this method, at an operator's
   * request.
   * @returns whether this copy now contains all the given records
   */
  adopt(records: readonly JournalRecord[]): boolean {
    this.take(records, { fromVoter: false, replacesRival: true });
    const last = records.at(-1);
    return last === undefined || this.hashAt(last.revision) === tailOf(last).hash;
  }

  /**
   * Stores the given records, in order, as far as they continue this copy's hash chain. Records that are already stored
   * are skipped. Processing stops at the first invalid record.
   *
   * A record of a later generation replaces the stored record with the same revision and all records after it, because
   * the cluster was recovered without those records.
   *
   * `fromVoter` means that a voter supplied the records. Such records need no seal, because a voter knows every key of
   * the cluster anyway.
   */
  take(records: readonly unknown[], { fromVoter, replacesRival = false }: TakeOptions): TakeResult {
    const taken: Link[] = [];
    const { verify } = this.#deps;
    const { clusterKey } = this.#options;
    // Check seals against the newest successor key that this copy knows, even for records that would replace stored
    // records from before that key existed. Otherwise a removed voter, which still knows an older key, could rewrite
    // that part of the journal.
    let rule = this.#rule;
    let trustedKey = fromVoter ? null : this.#trustedSealKey();
    let proven = 0;
    let tail = this.#tail;
    let replaceFrom: number | null = null;
    const links = linksOf(records);
    if (links.length < records.length) this.#counters.malformed += 1;
    const areAllSigned = this.#areSignedByLast(links);
    for (const link of links) {
      const { record } = link;
      const before = taken.length > 0 ? null : this.#storedBefore(record);
      if (before?.same) continue;
      const protectedRecord = replacesRival ? null : (before?.replaced ?? null);
      const verdict = checkChain(before ? before.tail : tail, record, protectedRecord);
      if (verdict !== "continues" || !(areAllSigned || this.isSigned(record))) {
        this.#refuse(record, verdict);
        break;
      }
      if (before) replaceFrom = record.revision;
      taken.push(link);
      tail = link.tail;
      const needsNoSeal =
        trustedKey === null && (rule.key === null || !rule.begun) && proven === taken.length - 1;
      // A sealed record contains the hash of the previous record, so its seal also authenticates all earlier records.
      if (fromVoter || needsNoSeal || isSealed(record, trustedKey ?? rule.key, verify)) {
        proven = taken.length;
        trustedKey = null;
      }
      rule = ruleAfter(rule, record, { clusterKey, verify });
    }
    const unsealed = taken.length > proven;
    if (unsealed) this.#counters.unsealed += 1;
    taken.length = proven;
    if (proven === 0) return { taken: 0, unsealed };
    this.#deps.store.transaction(() => {
      if (replaceFrom !== null) this.#table.deleteFrom(replaceFrom);
      for (const link of taken) this.#table.insert(link.record, link.tail.hash);
    });
    if (replaceFrom !== null) this.#refold();
    else this.#fold(taken.map(({ record }) => record));
    const head = this.head();
    if (head) for (const listener of this.#listeners) listener(head);
    return { taken: proven, unsealed };
  }

  /** Whether the newest record is sealed with this key. */
  isSealedBy(key: string): boolean {
    return this.#last !== null && isSealed(this.#last, key, this.#deps.verify);
  }

  /** Whether the record has a seal that could authenticate the unsealed records before it. */
  mayVouch(value: unknown): boolean {
    const trustedKey = this.#trustedSealKey();
    if (trustedKey === null) return typeof value === "object" && value !== null && "seal" in value;
    const record = parseRecord(value);
    return record !== undefined && isSealed(record, trustedKey, this.#deps.verify);
  }

  /** At most `limit` records after a revision, in order. */
  records(after: number, limit: number): JournalRecord[] {
    return this.#table.read(after, limit);
  }

  /** Like `records`, as the stored JSON. */
  texts(after: number, limit: number): string[] {
    return this.#table.texts(after, limit);
  }

  /** All entries, in the order in which they were opened. */
  entries(): readonly Entry[] {
    this.#snapshot ??= snapshotOf(this.#entries.values());
    return this.#snapshot;
  }

  entry(id: EntryId): Entry | undefined {
    return this.#entries.get(id);
  }

  openEntries(): Entry[] {
    return [...derived(this.entries(), openAmong)];
  }

  members(): ReadonlyMap<PeerId, JournalMember> {
    return this.#members().members;
  }

  tombstones(): ReadonlyMap<PeerId, Tombstone> {
    return this.#members().tombstones;
  }

  /** @returns a function that removes the listener */
  on(_event: "change", listener: (head: DecisionNumber) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  counters(): Readonly<Record<string, number>> {
    return { ...this.#counters };
  }

  /**
   * Looks up the stored record that has the same revision as `record`. Returns the stored record (`replaced`), its
   * predecessor (`tail`), and whether the stored record equals `record`. Returns null if that revision is not stored.
   */
  #storedBefore(record: JournalRecord): { same: boolean; tail: Tail | null; replaced: JournalRecord } | null {
    if (this.#tail === null || record.revision > this.#tail.revision) return null;
    const [replaced] = this.#table.read(record.revision - 1, 1);
    if (!replaced) return null;
    const [previous] = record.revision > 1 ? this.#table.read(record.revision - 2, 1) : [];
    const same = this.#table.hashAt(record.revision) === tailOf(record).hash;
    return { same, tail: previous ? tailOf(previous) : null, replaced };
  }

  #trustedSealKey(): string | null {
    return this.#last === null ? (this.#deps.trustedSealKey?.() ?? null) : null;
  }

  isSigned(record: JournalRecord): boolean {
    const { verify } = this.#deps;
    return verify(this.#options.clusterKey, recordDomain, signedText(record), record.signature);
  }

  /** A record's signature covers the hash of the previous record, so one signature authenticates a whole chain. */
  #areSignedByLast(links: readonly Link[]): boolean {
    const last = links.at(-1);
    return last !== undefined && links.length > 1 && isLinked(links) && this.isSigned(last.record);
  }

  #refuse(record: JournalRecord, verdict: ReturnType<typeof checkChain>): void {
    const { revision, generation } = record;
    switch (verdict) {
      case "continues":
        this.#counters.badSignature += 1;
        this.#deps.log.warn(
          { revision, generation },
          "a record of the decision journal has an invalid signature",
        );
        return;
      case "gap":
        this.#counters.outOfOrder += 1;
        return;
      case "forked":
        this.#counters.forked += 1;
        if (generation === this.#tail?.generation && this.isSigned(record)) this.#contradictedIn = generation;
        this.#deps.log.error(
          { revision, generation },
          "a received record contradicts this node's copy of the decision journal",
        );
        return;
    }
  }

  #fold(records: readonly JournalRecord[]): void {
    this.#snapshot = null;
    this.#updateSealRule(records);
    for (const record of records) {
      const after = entryAfter(this.#entries.get(record.entry), record);
      if (after.ok) this.#entries.set(record.entry, after.entry);
      else this.#badFold(after.problem);
      // Clear the cached list of members only if this entry changes it, because rebuilding the list verifies every
      // certificate.
      if (after.ok && changesMembers(after.entry)) this.#membership = null;
      this.#last = record;
    }
    this.#tail = this.#last ? tailOf(this.#last) : null;
  }

  /** Derives the entries from the stored records, and drops the first damaged record and all later ones. */
  #refold(): void {
    const before = [this.#entries, this.#rule, this.#last, this.#tail] as const;
    let segments: ReadonlyMap<number, Segment>;
    try {
      segments = this.#foldStored();
    } catch (error) {
      // A part of the history would lack members and revocations.
      [this.#entries, this.#rule, this.#last, this.#tail] = before;
      throw error;
    }
    const { log } = this.#deps;
    const dropped = this.#table.deleteFrom((this.head()?.revision ?? 0) + 1);
    if (dropped > 0) log.warn({ dropped }, "dropped damaged records from the decision journal");
    try {
      this.#cache.write(segments);
    } catch (error) {
      // SQLite reports some kinds of full disk as I/O errors. The next start tries again.
      log.warn({ error: messageOf(error) }, "could not write the cache of the decision journal");
    }
  }

  /** @returns the segments that the cache lacks */
  #foldStored(): ReadonlyMap<number, Segment> {
    this.#entries = new Map();
    this.#rule = noSeals;
    this.#membership = null;
    let after = 0;
    for (const { entries, rule } of this.#cache.read()) {
      for (const entry of entries) this.#entries.set(entry.id, entry);
      this.#rule = rule;
      after += recordsPerSegment;
    }
    this.#last = after === 0 ? null : (this.#table.read(after - 1, 1)[0] ?? null);
    const segments = new Map<number, Segment>();
    for (; ; after += recordsPerSegment) {
      const records = this.#table.readSound(after, recordsPerSegment);
      this.#fold(records);
      if (records.length < recordsPerSegment) break;
      const changed = new Set(records.flatMap(({ entry }) => this.#entries.get(entry) ?? []));
      segments.set(after, { entries: [...changed], rule: this.#rule });
    }
    return segments;
  }

  #updateSealRule(records: readonly JournalRecord[]): void {
    const { clusterKey } = this.#options;
    const { verify } = this.#deps;
    for (const record of records) this.#rule = ruleAfter(this.#rule, record, { clusterKey, verify });
  }

  #badFold(problem: string): void {
    this.#deps.log.error({ problem }, "a record in the decision journal refers to an unknown decision");
  }

  #members(): Membership {
    this.#membership ??= membershipOf(this.#entries.values(), this.#deps.proofs);
    return this.#membership;
  }
}

function openAmong(entries: readonly Entry[]): readonly Entry[] {
  return entries.filter(({ state }) => state === "open");
}
