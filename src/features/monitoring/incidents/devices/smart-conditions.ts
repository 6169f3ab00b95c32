import { type Condition, defineCondition, type MemberRef } from "../../../../health/condition.ts";
import { say } from "../../../../health/text.ts";
import { inventories, namedMembers } from "../../../../node/member/cluster-report.ts";
import type { KnowsMembers } from "../../../../node/member/member-roles.ts";
import { listed } from "../../../storage/capacity/words.ts";
import type { OtherDiskHealth } from "../contract.ts";

const otherDiskFailing = defineCondition<OtherDiskHealth>({
  code: "HOST_DISK_FAILING",
  severity: "warning",
  healthCheck: "a disk that holds no OSD is failing",
  subject: (disk) => ({ member: { id: disk.member, name: disk.node } }),
  problem: ({ name, node, model, serial, signs }) => {
    const identity = [model || [], serial ? `serial ${serial}` : []].flat().join(", ");
    return say`disk ${name} in ${node}${identity && ` (${identity})`} is failing: ${signs.join(" ").replace(/\.$/, "")}`;
  },
  advice: say`Replace or unplug this disk. If it is the system disk, put the node into maintenance and reinstall the node on a new disk. If it holds backups, make a backup to another disk first`,
});

const healthUnknown = defineCondition<{ member: MemberRef; names: readonly string[] }>({
  code: "DISK_HEALTH_UNKNOWN",
  severity: "info",
  subject: ({ member }) => ({ member }),
  problem: ({ member, names }) =>
    say`${member.name} has no recent SMART data for ${listed(names)}, so wear and defects there would go unnoticed`,
});

/** The disks of all members that hold no OSD. */
export function otherDisksOf(cluster: KnowsMembers): OtherDiskHealth[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name: node }) =>
    (nodes[id]?.otherDisks ?? []).map(({ hasSmart, ...disk }) => ({
      ...disk,
      node,
      member: id,
      has_smart: hasSmart,
    })),
  );
}

/** Failing disks that hold no OSD, and all disks whose health is unknown. An empty disk endangers nothing. */
export function smartConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  const doubtful = otherDisksOf(cluster).filter(({ signs, has_smart }) => signs.length > 0 || !has_smart);
  const empty = (doubtful.length === 0 ? [] : inventories(cluster)).flatMap(({ location, disks }) =>
    disks.flatMap(({ device, available }) => (available ? `${location} ${device}` : [])),
  );
  const used = doubtful.filter(({ node, name }) => !empty.includes(`${node} /dev/${name}`));
  return namedMembers(cluster).flatMap(({ id, name, alive }) => {
    const own = used.filter(({ member }) => member === id);
    const ofOsds = (nodes[id]?.osds ?? []).flatMap(({ devices = [] }) => devices);
    const unknown = [
      ...ofOsds.filter(({ hasSmart }) => hasSmart === false),
      ...own.filter(({ has_smart }) => !has_smart),
    ];
    const names = [...new Set(unknown.map((disk) => disk.name))];
    return [
      ...own.filter(({ signs }) => signs.length > 0).map(otherDiskFailing.raise),
      ...(alive && names.length > 0 ? [healthUnknown.raise({ member: { id, name }, names })] : []),
    ];
  });
}
