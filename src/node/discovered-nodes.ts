import type { PendingNode } from "#api/contract/mesh-status.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { fingerprintWords } from "#mesh/identity/fingerprint.ts";
import { currentAdmissionPlan } from "./member/cluster-report.ts";
import type { NodeContext } from "./node-context.ts";
import { resolveNode } from "./resolve-node.ts";

type DiscoveredNode = ReturnType<typeof currentAdmissionPlan>["pending"][number];

/** The nodes outside the cluster that any member has discovered, including nodes that were denied admission. */
export function discoveredNodes(
  cluster: Parameters<typeof currentAdmissionPlan>[0],
): readonly DiscoveredNode[] {
  return currentAdmissionPlan(cluster).pending;
}

/**
 * Finds the discovered node that an operator has named on the command line. Throws ALREADY_INITIALIZED if the name
 * belongs to a member, because a member can no longer be approved or denied.
 */
export function candidate(cluster: Parameters<typeof currentAdmissionPlan>[0], text: string): DiscoveredNode {
  try {
    return resolveNode(text, discoveredNodes(cluster));
  } catch (error) {
    const members = [...cluster.journal.members().values()];
    const member = members.find(({ peer, handle, name }) =>
      [peer, handle, name].includes(text as typeof name),
    );
    if (!isMicrocephError(error, "NOT_FOUND") || member === undefined) throw error;
    throw new MicrocephError("ALREADY_INITIALIZED", `${member.handle} is already a member of this cluster`, {
      data: { node: text },
      cause: error,
    });
  }
}

/** The pending nodes before a cluster exists: the nodes in this node's lobby that belong to no cluster. */
export function lobbyPending(daemon: NodeContext): PendingNode[] {
  const status = daemon.membership.status();
  return status.neighbours
    .filter((node) => node.cluster === null)
    .map((node) => ({
      id: node.id,
      name: node.name,
      address: node.address,
      fingerprint: status.cluster === null ? "" : fingerprintWords(status.cluster.publicKey, node.id),
      windowOpen: node.windowOpen,
      seenBy: [daemon.identity.peerId],
      firstSeen: node.firstSeen,
    }));
}
