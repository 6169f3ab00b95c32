import type { Condition } from "../../../api/contract/health.ts";
import type { MemberStatus } from "../../../api/contract/mesh-status.ts";
import { warning } from "../../monitoring/status/condition.ts";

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
    const names = apart.map(({ name }) => name).join(", ");
    const text = `${one.name} cannot reach ${names}, although other members can: repair the network between the nodes that cannot reach each other. If writes are blocked and no other member is down, shut down one of the two nodes`;
    return [warning("LINK_BROKEN", text)];
  });
}
