import type {
  MemberStatus,
  MeshStatus,
  MonitorCounts,
  PendingNode,
  SelfStatus,
} from "../features/mesh/contract.ts";
import type { PeerId } from "../ids/ids.ts";

/** What this daemon knows, gathered without waiting for anyone. */
export interface MeshFacts {
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly self: Omit<SelfStatus, "waitingFor"> & { readonly waitingFor: readonly string[] };
  readonly cluster: MeshStatus["cluster"];
  readonly lease: {
    readonly holder: PeerId | null;
    readonly epoch: number | null;
    /** Whether a majority of the voters answered lately; null while this node has not heard who they are. */
    readonly quorum: boolean | null;
    /** Milliseconds since the epoch. */
    readonly lostSince?: number | null;
    readonly lastDecision: { readonly number: number; readonly at: string } | null;
  };
  readonly monitors?: MonitorCounts | null;
  readonly members: readonly (Omit<MemberStatus, "lastSeen"> & { readonly lastSeen: number | null })[];
  readonly pending: readonly PendingNode[];
  readonly conflicts: readonly { readonly kind: string; readonly detail: string }[];
}

/** The public report of what this node knows of the mesh. */
export function meshReport(facts: MeshFacts): MeshStatus {
  const { self, cluster, lease } = facts;
  const quorum = cluster === null || lease.quorum === null ? "none" : lease.quorum ? "ok" : "lost";
  const { lostSince = null } = lease;
  return {
    asOf: new Date(facts.now).toISOString(),
    cluster,
    self: { ...self, waitingFor: self.waitingFor.length === 0 ? null : self.waitingFor.join("; ") },
    lease: {
      holder: lease.holder,
      epoch: lease.epoch,
      quorum,
      ...(quorum === "lost" && lostSince !== null ? { lostSince: new Date(lostSince).toISOString() } : {}),
      lastDecision: lease.lastDecision,
    },
    monitors: facts.monitors ?? null,
    members: [...facts.members]
      .sort((a, b) => (a.handle < b.handle ? -1 : 1))
      .map((member) => ({
        ...member,
        lastSeen: member.lastSeen === null ? null : new Date(member.lastSeen).toISOString(),
      })),
    pending: [...facts.pending],
    conflicts: facts.conflicts.map(({ kind, detail }) => ({ kind, detail })),
  };
}
