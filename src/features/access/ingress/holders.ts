// How many members can hold the virtual IP if the owner has not chosen (docs/design/services.md).

import { isDeepStrictEqual } from "node:util";
import { listens } from "#ceph/daemons/listens.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { hostsOf, placedOn, specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { readMissingPackages } from "#node/services/service-packages.ts";
import { ingressKind } from "./kind.ts";
import { fewestHolders, type IngressSpec, isCountAutomatic } from "./spec.ts";

const usualHolders = 3;
/** A gateway that fails on every host must not spread the ingress over a large cluster. */
const mostHolders = 5;
/** A member with this budget is never too small for the gateways, however large the others are. */
const ampleBudgetBytes = 2 * 2 ** 30;
/** How often a member that lacks a package or a free port is checked again. */
const recheckMs = 60_000;

/** Never lower than the present count, because the removal of a holder could move the address. */
export async function automaticCount(
  cluster: MemberContext,
  spec: IngressSpec,
  signal: AbortSignal,
): Promise<number> {
  const members = namedMembers(cluster);
  if (members.length <= spec.count) return spec.count;
  const { nodes } = cluster.document.view();
  const holders = hostsOf(cluster, ingressKind);
  const unfit = holders.filter((id) => nodes[id]?.gatewayObstacle !== undefined).length;
  const desired = Math.min(mostHolders, Math.max(usualHolders, unfit + fewestHolders));
  if (desired <= spec.count) return spec.count;
  const others = members.filter(
    (member) => !holders.includes(member.id) && isEligible(cluster, member, spec),
  );
  // A member that does not answer is not counted, and is asked again later.
  const { answered } = await askMembers(
    others,
    (member) => isEquipped(cluster, member, spec, signal),
    signal,
  );
  const suitable = answered.filter(({ answer }) => answer).length;
  return Math.max(spec.count, Math.min(desired, holders.length + suitable));
}

/** A much smaller member, such as one that only breaks ties, would otherwise serve the shares as often as the others. */
function isEligible(cluster: MemberContext, { id }: NamedMember, spec: IngressSpec): boolean {
  const { nodes, labels } = cluster.document.view();
  const largestBytes = Math.max(0, ...Object.values(nodes).map((facts) => facts?.memory?.budgetBytes ?? 0));
  return (
    (spec.zone === undefined || labels[id]?.zone === spec.zone) &&
    addressIn(cluster.addressesOf(id), `${spec.vip}/${spec.prefix}`) !== null &&
    (nodes[id]?.memory?.budgetBytes ?? 0) >= Math.min(ampleBudgetBytes, largestBytes / 2)
  );
}

/** Whether a member has the programs, and no other server on a port of the ingress. Our own S3 gateway makes way. */
async function isEquipped(
  cluster: MemberContext,
  { id }: NamedMember,
  { port, nfsPort, fronts }: IngressSpec,
  signal: AbortSignal,
): Promise<boolean> {
  const host = cluster.publicAddress(id);
  const missing = await readMissingPackages(cluster, id, signal);
  if (host === null || ingressKind.packages.some(({ name }) => missing.includes(name))) return false;
  const gateway = placedOn(cluster, s3Kind).find(([member]) => member.id === id)?.[1];
  const needsHttpPort = fronts?.includes("rgw") !== false && gateway?.config.port !== port;
  const ports = [needsHttpPort ? port : [], nfsPort ?? []].flat();
  return !(await Promise.all(ports.map((port) => listens({ host, port })))).includes(true);
}

/** Raises an automatic count on the leader. */
export function addHolders(cluster: MemberContext): Reconciler {
  let checkAt = Number.NEGATIVE_INFINITY;
  return {
    triggers: [],
    failureMessage: "could not check whether more members can hold the virtual IP",
    run: async (signal) => {
      const spec = specOf(cluster, ingressKind);
      if (spec === null || !isCountAutomatic(spec) || cluster.deps.steadyNow() < checkAt) return;
      if (cluster.quorum.report().holder !== cluster.self) return;
      checkAt = cluster.deps.steadyNow() + recheckMs;
      const count = await automaticCount(cluster, spec, signal);
      if (count > spec.count && isDeepStrictEqual(specOf(cluster, ingressKind), spec))
        putSpec(cluster, ingressKind, { ...spec, count, isAutomatic: true });
    },
  };
}
