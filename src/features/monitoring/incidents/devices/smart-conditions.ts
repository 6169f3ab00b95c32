import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { mayRun, say, type Text } from "#health/text.ts";
import { inventories, namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { OtherDiskHealth } from "../contract.ts";

/** The start of the advice for a disk whose only signs are SMART values. */
export function acceptanceAdvice(member: MemberRef, serial: string): Text {
  return say`If you know that these values are normal for this model, ${mayRun("acceptDisk", { member, serial })}, after which only a change counts. Otherwise, `;
}

const otherDiskFailing = defineCondition<OtherDiskHealth>({
  code: "HOST_DISK_FAILING",
  severity: "warning",
  healthCheck: "a disk that holds no OSD is failing",
  subject: (disk) => ({ member: { id: disk.member, name: disk.node } }),
  problem: ({ name, node, model, serial, signs }) => {
    const identity = [model || [], serial ? `serial ${serial}` : []].flat().join(", ");
    return say`disk ${name} in ${node}${identity && ` (${identity})`} is failing: ${signs.join(" ").replace(/\.$/, "")}`;
  },
  advice: ({ member: id, node: name, serial, acceptable }) =>
    say`${acceptable ? say`${acceptanceAdvice({ id, name }, serial)}replace` : say`Replace`} or unplug this disk. If it is the system disk, put the node into maintenance, reinstall it on a new disk without erasing its data disks, and take it back. If it holds backups, make a backup to another disk first`,
});

/** The disks of all members that hold no OSD. */
export function otherDisksOf(cluster: KnowsMembers): OtherDiskHealth[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name: node }) =>
    (nodes[id]?.otherDisks ?? []).map(({ hasSmart, isAcceptable, ...disk }) => ({
      ...disk,
      node,
      member: id,
      has_smart: hasSmart,
      ...(isAcceptable && { acceptable: true }),
    })),
  );
}

/** Failing disks that hold no OSD. An empty disk endangers nothing. */
export function smartConditions(cluster: KnowsMembers): Condition[] {
  const failing = otherDisksOf(cluster).filter(({ signs }) => signs.length > 0);
  const empty = (failing.length === 0 ? [] : inventories(cluster)).flatMap(({ location, disks }) =>
    disks.flatMap(({ device, available }) => (available ? `${location} ${device}` : [])),
  );
  return failing
    .filter(({ node, name }) => !empty.includes(`${node} /dev/${name}`))
    .map(otherDiskFailing.raise);
}
