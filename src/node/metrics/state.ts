import type { MemberContext } from "../member/member-context.ts";
import { countBy, type Metric } from "./registry.ts";

/** Lease, journal and document. */
export function stateMetrics(member: MemberContext): Metric[] {
  const { clusterEvents, quorum, self, journal, journalSync, document, deps } = member;
  return [
    {
      name: "microceph_leader_changes_total",
      help: "Times that any member acquired the leader lease since the daemon started.",
      read: () => clusterEvents.leaseChanges,
    },
    {
      name: "microceph_lease_epoch",
      help: "Last known epoch of the leader lease.",
      read: () => quorum.report().epoch,
    },
    {
      name: "microceph_lease_held",
      help: "1 when this node holds the lease.",
      read: () => (quorum.report().holder === self ? 1 : 0),
    },
    {
      name: "microceph_quorum",
      help: "1 when decisions can be made.",
      read: () => (quorum.report().ok ? 1 : 0),
    },
    {
      name: "microceph_decisions",
      help: "Decisions in this node's copy of the journal, by kind and state.",
      read: () => countBy(journal.entries(), ({ kind, state }) => ({ kind, state })),
    },
    {
      name: "microceph_journal_revision",
      help: "Newest record in this node's copy of the journal.",
      read: () => journal.head()?.revision ?? 0,
    },
    {
      name: "microceph_journal_lag_records",
      help: "Records that another member is known to have and that this node's copy of the journal lacks.",
      read: () => Math.max(0, journalSync.heard - (journal.head()?.revision ?? 0)),
    },
    {
      name: "microceph_journal_age_seconds",
      help: "Age of the newest record, by its writer's clock.",
      read: () => {
        const last = journal.last();
        return last === null ? null : Math.max(0, (deps.now() - Date.parse(last.at)) / 1000);
      },
    },
    {
      name: "microceph_document_changes",
      help: "Changes in the cluster document.",
      read: () => document.size().changes,
    },
    {
      name: "microceph_document_bytes",
      help: "Size of the cluster document on disk: its snapshot and the changes since.",
      read: () => document.size().bytes,
    },
  ];
}
