import { z } from "zod";
import type { ClusterId, EntryId, PeerId } from "#ids/ids.ts";
import { isClusterId, isEntryId, isPeerId } from "#ids/ids.ts";
import { isSeen, type Neighbour } from "./neighbours.ts";

const peer = z.custom<PeerId>(isPeerId);
const cluster = z.custom<ClusterId>(isClusterId);
const entry = z.custom<EntryId>(isEntryId);
const milliseconds = z.number().min(0).max(Number.MAX_SAFE_INTEGER);

/** One neighbour of a member, as reported to the leader. Times are given as ages, because the clocks may differ. */
const neighbourReportSchema = z.object({
  peer,
  name: z.string().max(64),
  version: z.string().max(64),
  format: z.int().min(0).optional(),
  address: z.string().max(64),
  port: z.number().int().min(1).max(65535),
  state: z.enum(["fresh", "claimed", "member", "removed"]),
  windowOpen: z.boolean(),
  joining: cluster.nullable(),
  claim: z
    .looseObject({ cluster, founder: peer.nullable(), confirmed: z.boolean(), entry: entry.nullable() })
    .nullable(),
  /** The cluster that the node is creating. */
  founding: cluster.nullable(),
  /** The clusters whose members have presented a certificate to the node. */
  clusters: z.array(cluster).max(8),
  /** The cluster of which the node has proved to be a member by presenting its certificate, or null. */
  proven: z.object({ id: cluster, name: z.string().max(64) }).nullable(),
  disks: z.object({ count: milliseconds, bytes: milliseconds }),
  firstSeenAgoMs: milliseconds,
  answeredAgoMs: milliseconds,
});
export type NeighbourReport = z.infer<typeof neighbourReportSchema>;

/** The maximum number of nodes in one report, at about 400 bytes each. Gossip sends only as many as fit. */
export const maxReportedNeighbours = 128;

/** Validates a member's whole report when it arrives. */
export const neighbourReportsSchema = z.array(neighbourReportSchema).max(maxReportedNeighbours);

/**
 * Builds the list of discovered nodes that this member reports to the leader. Nodes without a cluster come first, and
 * each group is in order of discovery. Members of this node's own cluster are omitted, because presence tracks them.
 */
export function reportNeighbours(
  neighbours: readonly Neighbour[],
  now: number,
  own: ClusterId | null,
): NeighbourReport[] {
  const clusterless = (one: Neighbour): number => (one.certificate === null ? 0 : 1);
  return neighbours
    .filter((one) => isSeen(one, now) && (one.certificate === null || one.certificate.cluster !== own))
    .sort((a, b) => clusterless(a) - clusterless(b) || a.firstSeen - b.firstSeen)
    .slice(0, maxReportedNeighbours)
    .map(({ peer, address, port, hello, certificate, firstSeen, answeredAt }) => ({
      peer,
      name: hello.name,
      version: hello.version,
      ...(hello.format !== undefined && { format: hello.format }),
      address,
      port,
      state: hello.state,
      windowOpen: hello.window.open,
      joining: hello.joining,
      claim: hello.claim,
      founding: hello.founding,
      clusters: hello.clusters,
      proven: certificate === null ? null : { id: certificate.cluster, name: hello.cluster?.name ?? "" },
      disks: hello.disks,
      firstSeenAgoMs: Math.max(0, Math.round(now - firstSeen)),
      answeredAgoMs: Math.max(0, Math.round(now - answeredAt)),
    }));
}
