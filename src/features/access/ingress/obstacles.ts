import { listens } from "../../../ceph/daemons/listens.ts";
import { isFollowing } from "../../../control/services/follow-virtual-ip.ts";
import { desiredSpec } from "../../../control/services/service-kind.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import { hasPackage } from "../../../node/services/service-packages.ts";

/** Why this host could not start a gateway that follows the virtual IP; undefined if it could start all of them. */
export async function findObstacle(
  member: Pick<MemberContext, "deps" | "document" | "self">,
): Promise<string | undefined> {
  const { kinds, daemons } = member.deps.cephNode;
  const { services } = member.document.view();
  for (const kind of kinds.services) {
    const spec = desiredSpec(kind, services);
    if (spec === null || !isFollowing(kinds, kind.type, services) || daemons.of(kind).isHere) continue;
    const missing = kind.packages.filter((one) => !hasPackage(one)).map(({ name }) => name);
    if (missing.length > 0) return `the ${kind.title} needs these packages: ${missing.join(", ")}`;
    for (const port of kind.listensAt?.(kind.configFor(spec, member.self)).ports ?? []) {
      // Binding the port could make a starting gateway fail. The gateway may also have started during the check.
      if ((await listens({ host: "127.0.0.1", port })) && !daemons.of(kind).isHere)
        return `another program listens on port ${port}, which the ${kind.title} needs`;
    }
  }
  return undefined;
}
