import type { MeshStatus } from "#api/contract/mesh-status.ts";

/** An election takes about five seconds. */
const longestElectionMs = 30_000;

/** Whether the cluster lacks a quorum only because its voters, most of which are online, are electing a leader. */
export function isElecting({ lease, members, asOf }: MeshStatus): boolean {
  if (lease.quorum !== "lost" || lease.lostSince === undefined) return false;
  const voters = members.filter(({ voter }) => voter);
  const online = voters.filter(({ presence }) => presence === "alive");
  return (
    online.length * 2 > voters.length && Date.parse(asOf) - Date.parse(lease.lostSince) < longestElectionMs
  );
}
