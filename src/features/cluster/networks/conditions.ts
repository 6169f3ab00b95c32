import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { placedMonitors } from "#control/monitors/ceph-planner.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, run, say } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers, ReadsDocument } from "#node/member/member-roles.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import type { HeldVirtualIp } from "#state/document/cluster-document.ts";
import { areMonitorsStranded } from "./monitor-move.ts";

interface VirtualIpHolder {
  readonly name: string;
  readonly virtualIps: readonly HeldVirtualIp[];
}

const conflict = defineCondition<{ names: readonly string[]; address: string }>({
  code: "VIRTUAL_IP_CONFLICT",
  severity: "error",
  problem: ({ names, address }) =>
    say`${names.join(" and ")} hold the virtual IP ${address} at the same time, so connections to it can break`,
  advice: say`allow VRRP (IP protocol 112, multicast) between these {hosts|nodes} in their firewalls and switches`,
});

/** Members publish their addresses every ten seconds, so after a failover two of them briefly list the same one. */
const overlapMs = 20_000;

/** Virtual IPs that several online members hold at once, because they do not receive each other's VRRP packets. */
export function virtualIpConflicts(online: readonly VirtualIpHolder[], now: number): Condition[] {
  const lasting = online.flatMap(({ name, virtualIps }) =>
    virtualIps.flatMap(({ address, since }) =>
      Math.abs(now - Date.parse(since)) >= overlapMs ? [{ name, address }] : [],
    ),
  );
  return [...Map.groupBy(lasting, ({ address }) => address)].flatMap(([address, holders]) => {
    if (holders.length < 2) return [];
    const names = holders.map(({ name }) => name).sort();
    return conflict.raise({ names, address });
  });
}

interface Member {
  readonly id: PeerId;
  readonly name: string;
}

const outsideNetwork = defineCondition<{
  member: Member;
  network: string;
  addresses: readonly string[];
  isStranded: boolean;
}>({
  code: "OUTSIDE_PUBLIC_NETWORK",
  severity: "warning",
  healthCheck: "a member has no address in the public network",
  subject: ({ member }) => ({ member }),
  problem: ({ member, network, addresses }) =>
    say`${member.name} has no address in {Ceph's public|the storage} network ${network} (it has ${addresses.join(", ")}), so its {daemons|services} are unreachable`,
  advice: ({ network, isStranded }) =>
    isStranded
      ? say`restore that network, or move Ceph to another subnet${recommend("movePublicNetwork")}`
      : say`to add this {host|node}'s subnet to the {public|storage} network, ${run("extendPublicNetwork", { network })}`,
});

interface Link {
  readonly member: Member;
  readonly interface: string;
  readonly address: string;
}

const linkDown = defineCondition<Link & { hasCarrier: boolean }>({
  code: "NETWORK_LINK_DOWN",
  severity: "warning",
  subject: ({ member }) => ({ member }),
  problem: ({ member, interface: link, address, hasCarrier }) =>
    say`${link} of ${member.name} ${hasCarrier ? "has lost its address" : "has no carrier"}, so Ceph cannot use the address ${address}`,
  advice: ({ member, interface: link, hasCarrier }) =>
    say`check ${hasCarrier ? say`the DHCP server and the {host|node}'s network configuration` : "the cable and the switch"}. If ${link} is no longer used, run on ${member.name}${recommend("disableLink", { name: link })}`,
});

const usesWifi = defineCondition<Link>({
  code: "CEPH_ON_WIFI",
  severity: "warning",
  problem: ({ member, interface: link, address }) =>
    say`Ceph on ${member.name} uses Wi-Fi (${link}, ${address}), which slows down every write and can make the {host|node} appear to fail`,
  advice: ({ member }) => say`connect ${member.name} by cable and switch its Wi-Fi off`,
});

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
  return [
    outsideNetwork.raise({
      member: { id, name },
      network,
      addresses,
      isStranded: areMonitorsStranded(cluster),
    }),
  ];
}

function linkOutages(cluster: ReadsDocument, { id, name }: Member): Condition[] {
  const links = cluster.document.view().nodes[id]?.cephLinks ?? [];
  return links.flatMap((link) =>
    link.outage === undefined
      ? []
      : linkDown.raise({ ...link, member: { id, name }, hasCarrier: link.outage !== "no-carrier" }),
  );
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
  return link === undefined ? [] : [usesWifi.raise({ ...link, member: { id, name } })];
}
