import type { PendingNode } from "../api/contract/mesh-status.ts";
import { isMicrocephError, MicrocephError } from "../errors/microceph-error.ts";
import { fingerprintWords } from "../mesh/identity/fingerprint.ts";
import { currentAdmissionPlan } from "./member/cluster-report.ts";
import type { NodeContext } from "./node-context.ts";
import { resolveNode } from "./resolve-node.ts";

type DiscoveredNode = ReturnType<typeof currentAdmissionPlan>["pending"][number];

/** Nodes in the lobbies of this cluster, denied ones included. */
export function discoveredNodes(
  cluster: Parameters<typeof currentAdmissionPlan>[0],
): readonly DiscoveredNode[] {
  return currentAdmissionPlan(cluster).pending;
}

/** The node in sight that an operator names; a member needs no approval, and can no longer be refused. */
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

/** Before there is a cluster, the nodes in the own lobby are what there is to see. */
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
