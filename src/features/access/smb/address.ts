import { clientAddress } from "#features/access/ingress/client-address.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { placedOn, specOf } from "#node/services/placed-report.ts";
import { smbKind } from "./kind.ts";

export interface SmbAddress {
  /** Null if the gateway has no host yet. */
  readonly address: string | null;
  readonly port: number | null;
  readonly isVirtual: boolean;
  /** Why clients do not reach the gateway at the virtual IP; null if they do, or if they do not use it. */
  readonly problem: string | null;
}

/** Where clients connect: at the virtual IP, unless there is none or the gateway is pinned to a member. */
export function smbAddress(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "publicAddress">,
): SmbAddress {
  const spec = specOf(cluster, smbKind);
  const port = spec?.port ?? null;
  const [host] = placedOn(cluster, smbKind).find(([, deployed]) => deployed !== undefined) ?? [];
  const front = spec?.targets.length === 0 ? clientAddress(cluster) : null;
  if (front === null) {
    const address = host === undefined ? null : cluster.publicAddress(host.id);
    return { address, port, isVirtual: false, problem: null };
  }
  const { address: virtualIp, isStandIn } = front;
  if (isStandIn) {
    const isThere = host !== undefined && cluster.publicAddress(host.id) === front.address;
    const problem = isThere ? null : `the SMB gateway does not run at ${front.address}`;
    return { address: front.address, port, isVirtual: false, problem };
  }
  const held = host === undefined ? [] : (cluster.document.view().nodes[host.id]?.virtualIps ?? []);
  const isHeld = held.some(({ address }) => address === virtualIp);
  const problem = isHeld ? null : `the SMB gateway does not run on a member that holds ${virtualIp}`;
  return { address: virtualIp, port, isVirtual: true, problem: front.problem ?? problem };
}
