import { kinds } from "#control/decisions.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { listedHosts, standbyKey, standbyMonitors } from "#control/monitors/standby-monitors.ts";
import { fieldsOf } from "#ids/json.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsJournal } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import type { Entry } from "#state/journal/types.ts";

/** Keeps the oldest members in this node's `mon host` while the cluster has fewer than three monitors. */
export const standbyMonitorsReconciler: ReconcilerFactory = (member) => [
  {
    triggers: ["journal", "document"],
    failureMessage: "the members' addresses could not be written to ceph.conf",
    run: () => listStandbyMonitors(member),
  },
];

/** After such a decision, the lost monitors could return with a quorum of their own, which no client must find. */
function abandonsMonitors({ kind, body }: Entry): boolean {
  return kind === kinds.rebuild || (kind === kinds.renumber && fieldsOf(body).bereft === true);
}

/** Whether a new member has received the list of members and the addresses that its `mon host` needs. */
export function knowsStandbyMonitors(
  member: ReadsJournal & Pick<MemberContext, "deps" | "self" | "addressesOf">,
): boolean {
  const { access } = member.deps.cephNode;
  if (access === null || access.monitors.length >= listedHosts) return true;
  const peers = [...member.journal.members().keys()];
  return (
    peers.includes(member.self) &&
    peers.slice(0, listedHosts).every((peer) => member.addressesOf(peer).length > 0)
  );
}

export async function listStandbyMonitors(
  member: ReadsJournal & Pick<MemberContext, "deps" | "publicAddress">,
): Promise<void> {
  const { journal } = member;
  const { cephNode } = member.deps;
  if (cephNode.access === null) return;
  const entries = journal.entries();
  const isNeeded =
    cephNode.access.monitors.length < listedHosts && !isGuest(entries) && !entries.some(abandonsMonitors);
  const oldest = isNeeded ? [...journal.members()].slice(0, listedHosts) : [];
  const standby = oldest.flatMap(([peer, { handle }]) => {
    const address = member.publicAddress(peer);
    return address === null ? [] : [{ name: handle, address }];
  });
  const before = standbyMonitors.safeParse(cephNode.deps.memory.get(standbyKey)).data ?? [];
  await cephNode.confInputs.set(standbyKey, standby, before);
}
