import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { conflictConditions, conflictRow } from "./conflicts.ts";
import { lobbyPending } from "./discovered-nodes.ts";
import { startupObstacle } from "./duplicates/duplicate-text.ts";
import { withoutKnownClusters } from "./member/admission/known-clusters.ts";
import { clusterFacts } from "./member/cluster-report.ts";
import { interfaceProblem } from "./network/chosen-interfaces.ts";
import type { NodeContext } from "./node-context.ts";

/**
 * A message that says what this node is waiting for, or null. On a fresh node, a problem with `--interface` is
 * mentioned first, because that problem keeps the node from discovering other nodes.
 */
export function waitingFor(
  { settings, duplicates }: Pick<NodeContext, "settings" | "duplicates">,
  membership: { readonly state: string; readonly waitingFor: string | null },
): string | null {
  const problem = membership.state === "fresh" ? interfaceProblem(settings.interfaces) : null;
  const awaited = startupObstacle(duplicates) ?? membership.waitingFor;
  return [problem, awaited].filter((text) => text !== null).join("; meanwhile ") || null;
}

/** The mesh status, built from local state without any request. */
export function meshStatusOf(daemon: NodeContext): MeshStatus {
  const membership = daemon.membership.status();
  const { cluster } = daemon;
  const view = cluster === null ? null : clusterFacts(cluster);
  const conflicts = withoutKnownClusters(cluster, membership.conflicts);
  return {
    asOf: new Date(daemon.now()).toISOString(),
    self: {
      id: daemon.identity.peerId,
      name: daemon.settings.name,
      handle: cluster?.handle ?? null,
      state: membership.state,
      window: membership.window,
      waitingFor: waitingFor(daemon, membership),
    },
    cluster: view?.cluster ?? null,
    lease: view?.lease ?? { holder: null, epoch: null, quorum: "none", lastDecision: null },
    monitors: view?.monitors ?? null,
    members: view?.members ?? [],
    pending: view?.pending ?? lobbyPending(daemon),
    conflicts: [...conflictConditions(conflicts).map(conflictRow), ...(view?.conflicts ?? [])],
  };
}
