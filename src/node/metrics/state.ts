import type { MemberContext } from "../member/member-context.ts";
import { countBy, type Metric } from "./registry.ts";

/** The metrics of the lease, the journal and the document. */
export function stateMetrics(member: MemberContext): Metric[] {
  const { clusterEvents, quorum, self, journal, journalSync, document, deps } = member;
  return [
    {
      name: "microceph_leader_changes_total",
      help: "Number of times that any member has acquired the leader lease since this daemon started.",
      read: () => clusterEvents.leaseChanges,
    },
    {
      name: "microceph_lease_epoch",
      help: "Number of the current leader's term (the lease epoch), as last seen by this node.",
      read: () => quorum.report().epoch,
    },
    {
      name: "microceph_lease_held",
      help: "1 if this node is the cluster's leader.",
      read: () => (quorum.report().holder === self ? 1 : 0),
    },
    {
      name: "microceph_quorum",
      help: "1 if the voters have a quorum, so that the cluster can make changes.",
      read: () => (quorum.report().ok ? 1 : 0),
    },
    {
      name: "microceph_decisions",
      help: "Decisions in this node's copy of the decision journal, by kind and state.",
      read: () => countBy(journal.entries(), ({ kind, state }) => ({ kind, state })),
    },
    {
      name: "microceph_journal_revision",
      help: "Number of the newest record in this node's copy of the journal, the cluster's log of decisions.",
      read: () => journal.head()?.revision ?? 0,
    },
    {
      name: "microceph_journal_lag_records",
      help: "Number of records by which this node's copy of the journal (the cluster's log of decisions) lags behind other members.",
      read: () => Math.max(0, journalSync.heard - (journal.head()?.revision ?? 0)),
    },
    {
      name: "microceph_journal_age_seconds",
      help: "Age of the newest record in the journal (the cluster's log of decisions).",
      read: () => {
        const last = journal.last();
        return last === null ? null : Math.max(0, (deps.now() - Date.parse(last.at)) / 1000);
      },
    },
    {
      name: "microceph_document_changes",
      help: "Number of changes in the history of the cluster's shared configuration (the document).",
      read: () => document.size().changes,
    },
    {
      name: "microceph_document_bytes",
      help: "Size on disk of the cluster's shared configuration (the document), including its recent changes.",
      read: () => document.size().bytes,
    },
  ];
}
