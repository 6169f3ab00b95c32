import type { PeerId } from "#ids/ids.ts";
import { presenceOf } from "../member/cluster-report.ts";
import type { HasClocks, KnowsMembers } from "../member/member-roles.ts";

const silenceGraceMs = 30_000;

export type IsAwaited = (host: PeerId) => boolean;

/**
 * Decides during one wait which hosts are waited for. A busy host may be silent for a moment, and still restarts
 * its daemon afterwards. A host that is offline from the start is not waited for.
 */
export function awaitedHosts(cluster: KnowsMembers & HasClocks): IsAwaited {
  const lastSeen = new Map<PeerId, number>();
  return (host) => {
    const presence = presenceOf(cluster, host);
    const now = cluster.deps.steadyNow();
    if (presence === "alive" || (presence === "suspect" && !lastSeen.has(host))) lastSeen.set(host, now);
    return now - (lastSeen.get(host) ?? -Infinity) < silenceGraceMs;
  };
}
