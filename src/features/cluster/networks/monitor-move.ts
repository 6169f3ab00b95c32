import type { z } from "zod";
import { monitorAddresses, speakV2Only } from "#ceph/config/monitor-address.ts";
import { movedMonitors } from "#ceph/plan/moves.ts";
import type { renumberBody } from "#control/decisions.ts";
import { placedMonitors } from "#control/monitors/ceph-planner.ts";
import { plannedMembers } from "#node/member/leading/planned-members.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers } from "#node/member/member-roles.ts";
import { addressIn } from "#node/network/interface-facts.ts";

type Monitors = z.input<typeof renumberBody>["monitors"];

/** Whether so many monitor hosts have lost their monitors' addresses that no quorum is possible. */
export function areMonitorsStranded(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "losses" | "presence">,
): boolean {
  const monitors = placedMonitors(cluster.journal.entries());
  return (
    monitors.length > 0 && movedMonitors(monitors, plannedMembers(cluster)).length * 2 >= monitors.length
  );
}

/** The monitor map after an operator's move to this public network, or the reason why the move is not possible. */
export function planMonitorMove(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "cephView" | "losses" | "presence">,
  publicNetwork: string,
): { readonly monitors: Monitors } | { readonly refusal: string } {
  const placed = placedMonitors(cluster.journal.entries());
  const members = plannedMembers(cluster);
  const { nodes } = cluster.document.view();
  const monitors: Monitors = [];
  const offline: string[] = [];
  for (const { name, addresses } of placed) {
    const host = members.find(({ handle }) => handle === name);
    if (!host?.alive) {
      offline.push(name);
      monitors.push({ name, peer: null, addresses: [...addresses] });
      continue;
    }
    const address = addressIn(host.addresses, publicNetwork);
    const links = nodes[host.peer]?.cephLinks ?? [];
    if (address === null || links.some((link) => link.address === address && link.outage !== undefined)) {
      return { refusal: `${name} runs a monitor but has no working address in ${publicNetwork}` };
    }
    const isTaken = members.some(
      (other) => other !== host && other.alive && other.addresses.includes(address),
    );
    if (isTaken) return { refusal: `${name} and another member both have the address ${address}` };
    monitors.push({ name, peer: host.peer, addresses: monitorAddresses(address, speakV2Only(placed)) });
  }
  // A working cluster can wait for all monitor hosts. A cluster without quorum must not depend on a dead host.
  if (offline.length > 0 && (cluster.cephView.answers || offline.length * 2 >= placed.length)) {
    return { refusal: `the monitors cannot move while the monitor host ${offline.join(", ")} is offline` };
  }
  return { monitors };
}
