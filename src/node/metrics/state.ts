import type { MemberContext } from "../member/member-context.ts";
import { countBy, type Metric, onMember } from "./registry.ts";

/** Lease, journal and document. */
export function stateMetrics(cluster: () => MemberContext | null, now: () => number): Metric[] {
  const ofMember = onMember(cluster);
  return [
    {
      name: "microceph_leader_changes_total",
      kind: "counter",
      help: "Leases taken, by whomever, since the daemon started.",
      read: ofMember(({ clusterEvents }) => clusterEvents.leaseChanges),
    },
    {
      name: "microceph_lease_epoch",
      kind: "gauge",
      help: "Epoch of the lease as last heard.",
      read: ofMember(({ quorum }) => quorum.report().epoch),
    },
    {
      name: "microceph_lease_held",
      kind: "gauge",
      help: "1 when this node holds the lease.",
      read: ofMember(({ quorum, self }) => (quorum.report().holder === self ? 1 : 0)),
    },
    {
      name: "microceph_quorum",
      kind: "gauge",
      help: "1 when decisions can be made.",
      read: ofMember(({ quorum }) => (quorum.report().ok ? 1 : 0)),
    },
    {
      name: "microceph_decisions",
      kind: "gauge",
      help: "Decisions in this node's copy of the journal, by kind and state.",
      read: ofMember(({ journal }) => countBy(journal.entries(), ({ kind, state }) => ({ kind, state }))),
    },
    {
      name: "microceph_journal_revision",
      kind: "gauge",
      help: "Newest record in this node's copy of the journal.",
      read: ofMember(({ journal }) => journal.head()?.revision ?? 0),
    },
    {
      name: "microceph_journal_lag_records",
      kind: "gauge",
      help: "Records that a fellow member is known to have beyond that.",
      read: ofMember(({ journal, journalSync }) =>
        Math.max(0, journalSync.heard - (journal.head()?.revision ?? 0)),
      ),
    },
    {
      name: "microceph_journal_age_seconds",
      kind: "gauge",
      help: "Age of the newest record, by its writer's clock.",
      read: ofMember(({ journal }) => {
        const last = journal.last();
        return last === null ? null : Math.max(0, (now() - Date.parse(last.at)) / 1000);
      }),
    },
    {
      name: "microceph_document_changes",
      kind: "gauge",
      help: "Changes in the cluster document.",
      read: ofMember(({ document }) => document.size().changes),
    },
    {
      name: "microceph_document_bytes",
      kind: "gauge",
      help: "Size of the cluster document on disk: its snapshot and the changes since.",
      read: ofMember(({ document }) => document.size().bytes),
    },
  ];
}
