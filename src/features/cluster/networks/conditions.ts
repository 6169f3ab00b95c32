import type { Condition } from "../../../api/contract/health.ts";
import type { MeshStatus } from "../../../api/contract/mesh-status.ts";
import { hostOf } from "../../../ceph/plan/moves.ts";
import { placedMonitors } from "../../../control/monitors/ceph-planner.ts";
import type { PeerId } from "../../../ids/ids.ts";
import { addressIn } from "../../../node/interface-facts.ts";
import { fsidOf } from "../../../node/member/cluster-facts.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers, ReadsDocument } from "../../../node/member/member-roles.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { warning } from "../../monitoring/status/condition.ts";
import { areMonitorsStranded } from "./monitor-move.ts";
import { virtualIpConflicts } from "./virtual-ip-conflicts.ts";

interface Member {
  readonly id: PeerId;
  readonly name: string;
}

/** Members whose Ceph daemons are unreachable or use Wi-Fi, and virtual IPs that several members hold. */
export function networkConditions({ cluster }: NodeContext, { members }: MeshStatus): Condition[] {
  if (cluster === null || fsidOf(cluster.journal.entries()) === null) return [];
  const online = members.flatMap(({ id, name, presence }) =>
    presence === "failed" ? [] : [{ id: id as PeerId, name }],
  );
  const { nodes } = cluster.document.view();
  const holders = members.flatMap(({ id, name, presence }) =>
    presence === "alive" ? [{ name, virtualIps: nodes[id as PeerId]?.virtualIps ?? [] }] : [],
  );
  return [
    ...[outsidePublicNetwork, linkOutages, onWifi].flatMap((check) =>
      online.flatMap((member) => check(cluster, member)),
    ),
    ...virtualIpConflicts(holders, cluster.deps.now()),
  ];
}

function outsidePublicNetwork(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "losses" | "presence">,
  { id, name }: Member,
): Condition[] {
  const network = cluster.publicNetwork();
  const addresses = cluster.addressesOf(id);
  if (network === null || addresses.length === 0 || addressIn(addresses, network) !== null) return [];
  const remedy = areMonitorsStranded(cluster)
    ? "restore that network, or move Ceph to another subnet: microceph cluster network set --public SUBNET --move"
    : `to add this host's subnet to the public network, run: microceph cluster network set --public ${network},SUBNET`;
  const text = `${name} has no address in Ceph's public network ${network} (it has ${addresses.join(", ")}), so its daemons are unreachable; ${remedy}`;
  return [{ ...warning("OUTSIDE_PUBLIC_NETWORK", text), subject: { node: name } }];
}

function linkOutages(cluster: ReadsDocument, { id, name }: Member): Condition[] {
  const links = cluster.document.view().nodes[id]?.cephLinks ?? [];
  return links.flatMap(({ interface: link, address, outage }) => {
    if (outage === undefined) return [];
    const [fault, check] =
      outage === "no-carrier"
        ? ["has no carrier", "the cable and the switch"]
        : ["has lost its address", "the DHCP server and the host's network configuration"];
    const text = `${link} of ${name} ${fault}, so Ceph cannot use the address ${address}; check ${check}. If ${link} is no longer used, run on ${name}: ip link set ${link} down`;
    return [{ ...warning("NETWORK_LINK_DOWN", text), subject: { node: name } }];
  });
}

function onWifi(
  cluster: KnowsMembers & Pick<MemberContext, "publicAddress">,
  { id, name }: Member,
): Condition[] {
  const wireless = cluster.document.view().nodes[id]?.cephLinks?.filter((link) => link.wireless) ?? [];
  if (wireless.length === 0) return [];
  const monitors = placedMonitors(cluster.journal.entries()).flatMap(({ addresses }) => addresses);
  const used = [cluster.publicAddress(id), ...monitors.map(({ address }) => hostOf(address))];
  const link = wireless.find(({ address }) => used.includes(address));
  if (link === undefined) return [];
  const text = `Ceph on ${name} uses Wi-Fi (${link.interface}, ${link.address}), which slows down every write and can make the host appear to fail; connect ${name} by cable and switch its Wi-Fi off`;
  return [warning("CEPH_ON_WIFI", text)];
}
