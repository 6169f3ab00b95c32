import type { MemberContext } from "../member-context.ts";
import type { KnowsServices, ReadsDocument } from "../member-roles.ts";

/**
 * Ceph's health checks that can make a decision fail. Other checks, such as SLOW_OPS, come and go by themselves, or as
 * a result of the repeated decision.
 */
const blockingChecks =
  /^(OSD_FULL|OSD_BACKFILLFULL|POOL_FULL|PG_AVAILABILITY|MDS_DAMAGE|MDS_ALL_DOWN|FS_DEGRADED|MGR_DOWN|NO_ANSWER)$/;

/**
 * A text that changes whenever a failed decision deserves a new attempt: a member fails, returns, or gets another
 * address or version, the virtual IP moves, a fault in Ceph begins or ends, or an operator changes the configuration.
 * It must not contain values that change by themselves, because every change allows more writes to the journal.
 */
export function circumstancesOf({
  document,
  presence,
  cephView: { quorum, health },
  deps,
}: ReadsDocument & KnowsServices & Pick<MemberContext, "presence" | "cephView">): string {
  const { settings, services, labels, removals, nodes } = document.view();
  return JSON.stringify([
    [settings, labels, removals],
    deps.cephNode.kinds.daemons.map(({ type }) => services[type]),
    [...presence.view()].map(([peer, { state, since }]) => [peer, state, since]),
    Object.values(nodes).map(({ addresses, version, virtualIps }) => [addresses, version, virtualIps]),
    [
      quorum,
      health?.osds,
      health?.checks.flatMap(({ code }) => (blockingChecks.test(code) ? [code] : [])).sort(),
    ],
  ]);
}
