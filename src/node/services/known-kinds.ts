import type { ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type NamedMember, namedMembers } from "../member/cluster-report.ts";
import type { KnowsMembers } from "../member/member-roles.ts";

/** The members, online or not, that have not published that they know a kind of service. */
export function unawareMembers(cluster: KnowsMembers, kind: Pick<ServiceKind, "type">): NamedMember[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).filter(
    ({ id }) => id !== cluster.self && nodes[id]?.serviceKinds?.includes(kind.type) !== true,
  );
}

/**
 * Throws MEMBERS_NOT_UPGRADED unless every member knows a kind of service. Earlier versions cannot read a journal that
 * places a daemon of a kind that is new to them.
 */
export function refuseUnawareMembers(cluster: KnowsMembers, kind: Pick<ServiceKind, "type" | "title">): void {
  const unaware = unawareMembers(cluster, kind)
    .map(({ name }) => name)
    .sort();
  if (unaware.length === 0) return;
  throw new MicrocephError(
    "MEMBERS_NOT_UPGRADED",
    `the ${kind.title} requires a newer version of MicroCeph Mesh on ${unaware.join(", ")}`,
    { data: { service: kind.type, nodes: unaware } },
  );
}
