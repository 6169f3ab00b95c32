import { statfs } from "node:fs/promises";
import { listens } from "#ceph/daemons/listens.ts";
import { isFollowing } from "#control/services/follow-virtual-ip.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { hasWorkingStorage } from "#features/cluster/services/probes.ts";
import type { PeerId } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { placedOn, virtualIpCandidates } from "#node/services/placed-report.ts";
import { hasPackage } from "#node/services/service-packages.ts";
import { haproxyAnswers } from "./daemons.ts";
import { avoidMs, type GatewayObservation, SilentGateway } from "./silent-gateway.ts";

/** A gateway writes its configuration when it starts, and Samba writes its databases for every connection. */
const gatewayBytes = 16 * 2 ** 20;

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
    const { bfree, bsize } = await statfs(pathsOf(member).run);
    if (bfree * bsize < gatewayBytes) return `its system disk has no space for the ${kind.title}`;
    for (const port of kind.listensAt?.(kind.configFor(spec, member.self)).ports ?? []) {
      // Binding the port could make a starting gateway fail. The gateway may also have started during the check.
      if ((await listens({ host: "127.0.0.1", port })) && !daemons.of(kind).isHere)
        return `another program listens on port ${port}, which the ${kind.title} needs`;
    }
  }
  return undefined;
}

/** Returns a function that says which failure of a daemon on this host is a reason to give the virtual IP up. */
export function watchFailures(member: MemberContext): () => Promise<string | undefined> {
  const { cephNode, steadyNow } = member.deps;
  const watches = cephNode.kinds.services.map((kind) => ({ kind, gateway: new SilentGateway() }));
  return async () => {
    const { services, nodes } = member.document.view();
    const isSilent = (peer: PeerId, type: string): boolean =>
      nodes[peer]?.notAnswering?.some(({ service }) => service === type) === true;
    const { ok, holder } = member.quorum.report();
    const canMove = ok && holder !== null && virtualIpCandidates(member).some(({ id }) => id !== member.self);
    const failures = watches.flatMap(({ kind, gateway }) => {
      if (!isFollowing(cephNode.kinds, kind.type, services)) return [];
      const hosts = placedOn(member, kind).flatMap(([{ id }, daemon]) => (daemon?.open === false ? id : []));
      const state = isSilent(member.self, kind.type) ? "silent" : "answering";
      const observation: GatewayObservation = {
        here: hosts.includes(member.self) ? state : "absent",
        isSilentElsewhere: hosts.some((host) => host !== member.self && isSilent(host, kind.type)),
        isStorageWell: hasWorkingStorage(member),
        canMove,
      };
      return gateway.update(observation, steadyNow())
        ? `the ${kind.title} stopped answering there, which makes that host the last choice for ${avoidMs / 60_000} minutes`
        : [];
    });
    if (failures.length > 0) return failures[0];
    // The probe of the ingress also fails if nobody answers at the virtual IP, which need not be this host's fault.
    const hangs = canMove && isSilent(member.self, "ingress") && !(await haproxyAnswers(cephNode.deps));
    return hangs ? "haproxy does not answer there" : undefined;
  };
}
