import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { slowPings, waitingRequests } from "#health/ceph-checks.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { say } from "#health/text.ts";

const linkBroken = defineCondition<{ name: string; others: readonly string[] }>({
  code: "LINK_BROKEN",
  severity: "warning",
  causes: ["MON_NETSPLIT", "PG_AVAILABILITY", ...slowPings, ...waitingRequests],
  affectsData: true,
  healthCheck: "some members cannot reach each other",
  problem: ({ name, others }) =>
    say`${name} cannot reach ${others.join(", ")}, although other {members|nodes} can`,
  advice: say`repair the network between the nodes that cannot reach each other. If writes are blocked and no other {member|node} is down, shut down one of the two nodes`,
});

/** `unreached`: ids of those that it does not reach, as it last said. */
type Linked = Pick<MemberStatus, "id" | "name" | "presence"> & { readonly unreached: readonly string[] };

/**
 * Members that live and do not reach each other, each pair once. Their detour needs a third host with a copy: writes of
 * data that lies on these two alone wait for as long as this lasts.
 */
export function linkConditions(members: readonly Linked[]): Condition[] {
  // What a member said before it fell silent may be true no longer.
  const misses = (one: Linked, other: Linked): boolean =>
    one.presence === "alive" &&
    (other.presence === "alive" || other.presence === "suspect") &&
    one.unreached.includes(other.id);
  const named = new Set(members.flatMap(({ unreached }) => unreached));
  const involved = members.filter(({ id, unreached }) => named.has(id) || unreached.length > 0);
  return involved.flatMap((one, index) => {
    const apart = involved.slice(index + 1).filter((other) => misses(one, other) || misses(other, one));
    if (apart.length === 0) return [];
    return linkBroken.raise({ name: one.name, others: apart.map(({ name }) => name) });
  });
}
