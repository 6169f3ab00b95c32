import type { Handle, PeerId } from "#ids/ids.ts";
import type { ClusterDocument } from "#state/document/cluster-document.ts";
import type { DocumentStore } from "#state/document/document-store.ts";
import type { JournalCopy } from "#state/journal/journal-copy.ts";
import type { QuorumReport } from "../member/voting/quorum-view.ts";
import { type CephSnapshot, cephEvents } from "./ceph-events.ts";
import { documentEvents } from "./document-events.ts";
import type { EventLog } from "./event-log.ts";
import { journalEvents } from "./journal-events.ts";
import { leaseEvents, type ReportedLease } from "./lease-events.ts";

export interface ClusterEventsDeps {
  readonly events: EventLog;
  /** The cluster's ID. The cursors are stored separately for each cluster. */
  readonly cluster: string;
  readonly journal: Pick<JournalCopy, "head" | "records" | "entry" | "members" | "tombstones">;
  readonly document: Pick<DocumentStore, "view" | "refetching">;
  /** The revision of the decision that admitted this node. Default: 0. */
  readonly admittedAt?: () => number;
}

const pageRecords = 256;
/**
 * When this node receives the cluster's journal for the first time, it emits events only for this many of the newest
 * records.
 */
const newsOfNewJournal = 100;

/**
 * Derives events from the data that every member has: the journal, the document, presence, the lease and Ceph's maps.
 * Each member derives the events from its own copy of the data, so the events are not sent between members, and each
 * event appears once in a member's stream. Cursors record how far the data has been processed. They are stored with the
 * events, so they survive a restart.
 */
export class ClusterEvents {
  readonly #deps: ClusterEventsDeps;
  readonly #handles = new Map<PeerId, Handle>();
  #document: ClusterDocument | null = null;
  #lease: ReportedLease | null = null;
  #ceph: CephSnapshot | null = null;
  #cephAnswers: boolean | null = null;
  #leaseCount = 0;

  constructor(deps: ClusterEventsDeps) {
    this.#deps = deps;
  }

  /** The number of times that any voter has acquired the lease since this daemon started. */
  get leaseChanges(): number {
    return this.#leaseCount;
  }

  /** Call this after the journal and the document have been opened. */
  start(): void {
    this.journalChanged();
    if (!this.#deps.document.refetching) this.#document = this.#deps.document.view();
  }

  journalChanged(): void {
    const { events, journal, cluster } = this.#deps;
    const head = journal.head()?.revision ?? 0;
    const cursor = `journal/${cluster}`;
    for (const [peer, { handle }] of journal.members()) this.#handles.set(peer, handle);
    // A new member receives the journal in many parts, so its head does not show which records are recent.
    const oldest = Math.max(0, (this.#deps.admittedAt?.() ?? 0) - newsOfNewJournal);
    const known = Math.max(oldest, events.cursor(cursor) ?? head - newsOfNewJournal);
    // The cursor is the revision of the last journal record for which events were emitted. Cap it at the newest
    // revision, because a recovery of the cluster may have shortened the journal.
    let after = Math.min(known, head);
    for (;;) {
      const records = journal.records(after, pageRecords);
      for (const record of records) {
        after = record.revision;
        events.emitAll(
          journalEvents(
            record,
            ({ entry }) => journal.entry(entry),
            (peer) => this.handleOf(peer),
          ),
        );
      }
      if (records.length < pageRecords) break;
    }
    events.setCursor(cursor, after);
  }

  documentChanged(): void {
    const { document, events } = this.#deps;
    // No events are emitted while the whole document is being fetched from other members.
    if (document.refetching) return;
    const now = document.view();
    const before = this.#document;
    this.#document = now;
    if (before !== null) events.emitAll(documentEvents(before, now, (peer) => this.handleOf(peer)));
  }

  presenceChanged(peer: PeerId, state: "alive" | "suspect" | "failed" | "left"): void {
    this.#deps.events.emit(`member.${state}`, { peer, handle: this.handleOf(peer) });
  }

  leaseChanged(report: QuorumReport): void {
    const { events, journal, cluster } = this.#deps;
    // Lease epochs start again after a recovery, so each generation has its own cursor.
    const cursor = `lease/${cluster}/${journal.head()?.generation ?? 1}`;
    const reported = this.#lease ?? { holder: null, quorum: null };
    const next = leaseEvents({ ...reported, epoch: events.cursor(cursor) ?? 0 }, report);
    this.#lease = next.reported;
    events.emitAll(next.events);
    this.#leaseCount += next.events.filter(({ type }) => type === "lease.taken").length;
    events.setCursor(cursor, next.reported.epoch);
  }

  /** Receives the result of each poll of Ceph, which is null if the monitors did not answer. */
  cephChanged(snapshot: CephSnapshot | null): void {
    const { events } = this.#deps;
    const answers = snapshot !== null;
    if (this.#cephAnswers !== null && this.#cephAnswers !== answers) {
      events.emit(answers ? "ceph.reachable" : "ceph.unreachable", {});
    }
    this.#cephAnswers = answers;
    if (snapshot === null) return;
    // The first poll has nothing to compare with, so it produces no events.
    if (this.#ceph !== null) events.emitAll(cephEvents(this.#ceph, snapshot));
    this.#ceph = snapshot;
  }

  voterLost(peer: PeerId): void {
    this.#deps.events.emit("voter.lost", { peer, handle: this.handleOf(peer) }, { node: peer });
  }

  /** The handle of a member, even if that member has been removed since this daemon started. */
  handleOf(peer: PeerId): Handle | null {
    return this.#deps.journal.members().get(peer)?.handle ?? this.#handles.get(peer) ?? null;
  }
}
