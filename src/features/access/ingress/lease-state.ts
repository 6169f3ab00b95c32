// The holder publishes a lease that has ended. A valid lease has no fact, so a renewal writes nothing to the document.

import { isDeepStrictEqual } from "node:util";
import { lanNameOf } from "#features/cluster/host-names/spec.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, say } from "#health/text.ts";
import { heldVirtualIps } from "#node/member/facts/held-virtual-ips.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { specOf, virtualIpHolders } from "#node/services/placed-report.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import { type KeeperState, keeperState, readKeeperState, storeLeaseName } from "./dhcp-client.ts";
import { ingressKind } from "./kind.ts";

export const leaseFact: FactKind<KeeperState> = {
  key: "virtualIpLease",
  schema: keeperState,
  isUrgent: true,
};

export function watchLease(member: MemberContext): Reconciler {
  const { paths, memory } = member.deps.cephNode.deps;
  return {
    triggers: ["journal"],
    failureMessage: "could not check the lease of the virtual IP",
    run: async () => {
      const spec = specOf(member, ingressKind);
      if (spec?.lease !== undefined) await storeLeaseName(paths, member.handle, lanNameOf(member).label);
      const isHolder = spec?.lease !== undefined && heldVirtualIps(memory, [], 0).length > 0;
      const found = isHolder ? await readKeeperState(paths) : undefined;
      const ended = found?.address === spec?.vip && found?.state !== "valid" ? (found ?? null) : null;
      const published = readFact(leaseFact, member.document.view().nodes[member.self]) ?? null;
      if (!isDeepStrictEqual(ended, published)) member.reconcilers.report(leaseFact, ended);
    },
  };
}

/** The holder's report that the lease of the present virtual IP has ended; undefined if it has not. */
export function endedLease(member: KnowsMembers): KeeperState | undefined {
  const spec = specOf(member, ingressKind);
  if (spec?.lease === undefined) return undefined;
  const { nodes } = member.document.view();
  const facts = virtualIpHolders(member).map((peer) => readFact(leaseFact, nodes[peer]));
  return facts.find((fact) => fact?.address === spec.vip);
}

const traits = { code: "VIRTUAL_IP_LEASE_ENDED", severity: "warning" } as const;

const refused = defineCondition<KeeperState>({
  ...traits,
  problem: ({ address }) =>
    say`the router refuses the virtual IP ${address}. The cluster uses that address until the router leases another`,
  advice: say`If this lasts, check that the router's DHCP server has free addresses in the {members'|nodes'} subnet.`,
});

const unanswered = defineCondition<KeeperState>({
  ...traits,
  problem: ({ address }) =>
    say`the router has not renewed the lease of the virtual IP ${address}. The cluster still uses that address, and keeps asking`,
  advice: ({ address }) =>
    say`Check that the router is on. If the network no longer has a DHCP server, keep the address as a fixed one${recommend("fixVirtualIp", { address })}`,
});

const unasked = defineCondition<KeeperState>({
  ...traits,
  problem: ({ address, error }) =>
    say`the lease of the virtual IP ${address} has expired, because the {host|node} that holds it cannot ask the router: ${error ?? ""}`,
  advice: ({ address }) =>
    say`Reserve that address in the router, and keep it as a fixed one${recommend("fixVirtualIp", { address })}`,
});

export function leaseConditions(member: KnowsMembers): Condition[] {
  const lease = endedLease(member);
  if (lease === undefined) return [];
  return [(lease.state === "refused" ? refused : lease.error === null ? unanswered : unasked).raise(lease)];
}
