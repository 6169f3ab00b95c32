import { kinds } from "#control/decisions.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { fieldsOf } from "#ids/json.ts";
import { formatInForce } from "#state/journal/format.ts";
import { baseJournalFormat, formatFor, initialFormat } from "#version/formats.ts";
import type { KnowsMembers, KnowsServices } from "../member-roles.ts";

/**
 * The format that a node must support to join the cluster. After a format switch, this is the cluster's current format.
 *
 * Before the first switch, the cluster also admits versions of microcephd that predate `initialFormat`, unless it has
 * ever used a service that those versions do not know. A service that is now disabled counts too, because its decisions
 * remain in the journal.
 */
export function requiredFormat({ deps, document, journal }: KnowsMembers & KnowsServices): number {
  // Treat an open decision to switch formats as if it were done. The leader may already have checked the members'
  // versions for that switch, and would not notice an older node that joined afterwards.
  const switched = formatInForce(journal.entries(), { includeOpen: true });
  if (switched > initialFormat) return switched;
  const { services } = document.view();
  const isUsed = (type: string): boolean =>
    services[type] !== undefined ||
    journal.entries().some(({ kind, body }) => kind === kinds.daemon && fieldsOf(body).type === type);
  const formats = deps.cephNode.kinds.services.flatMap(({ type, minimumFormat }) =>
    minimumFormat !== undefined && isUsed(type) ? minimumFormat : [],
  );
  // Some gateways must run on the host that holds the virtual IP. Earlier versions do not publish that they hold the
  // virtual IP, so such a gateway could not move to a member that runs an earlier version.
  const hasFollower = deps.cephNode.kinds.services.some((kind) => {
    const spec = desiredSpec(kind, services);
    return spec !== null && kind.followsVirtualIp?.(spec) === true;
  });
  return Math.max(hasFollower ? formatFor.followingGateways : baseJournalFormat, ...formats);
}
