import type { CallOptions } from "#ceph/command/commands.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { budgetSetting } from "#features/cluster/memory/budget-setting.ts";
import type { PeerId } from "#ids/ids.ts";
import { expelledBy } from "#node/member/admission/expulsions.ts";
import { isCondemned } from "#node/member/admission/returned-members.ts";
import { isAlive, namedMembers, osdHosts } from "#node/member/cluster-report.ts";
import { maintainedOf } from "#node/member/maintained.ts";
import type { KnowsMembers, KnowsServices, WritesDocument } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { countedEntry, countedTypes, serviceEntry } from "#node/services/service-entries.ts";
import type { EntryKind } from "#state/document/entry-kind.ts";
import { type HostCluster, placeHost, planHostPlace } from "./host-place.ts";

/**
 * The member that this node was before it was installed again: the one offline member that had the found OSDs, and all
 * other OSDs of this node. A name proves nothing, because any machine can take it.
 */
export function formerMemberOf(
  cluster: KnowsMembers,
  found: readonly string[],
  own: readonly string[],
): PeerId | null {
  const hosts = osdHosts(cluster);
  const [former, ...others] = new Set(found.map((uuid) => hosts.get(uuid)));
  if (former === undefined || others.length > 0 || isAlive(cluster, former)) return null;
  const had = cluster.document.view().nodes[former]?.osds ?? [];
  return own.every((uuid) => had.some((osd) => osd.uuid === uuid)) ? former : null;
}

/**
 * Gives a member (by default, this node) the zone, the memory budget and the pinned daemons of its former member, unless it has its own. A
 * revoked member passes on no role. The right to vote is never passed on, because only a voter may grant it. Idempotent.
 */
export function inheritSettings(
  cluster: KnowsMembers & KnowsServices & WritesDocument,
  former: PeerId,
  { id: heir, handle }: { readonly id: PeerId; readonly handle: string } = {
    id: cluster.self,
    handle: cluster.handle,
  },
): void {
  const { document, journal } = cluster;
  const { labels, settings, services } = document.view();
  const zone = labels[former]?.zone;
  if (zone !== undefined && labels[heir]?.zone === undefined) document.setLabels(heir, { zone });
  const budget = settings[budgetSetting(journal.members().get(former)?.handle ?? "")];
  if (budget !== undefined && settings[budgetSetting(handle)] === undefined) {
    document.setSetting(budgetSetting(handle), budget);
  }
  const isRevoked = isCondemned(cluster, former) || expelledBy(journal.entries()).has(former);
  const pins: EntryKind[] = [
    ...countedTypes.map(countedEntry),
    ...cluster.deps.cephNode.kinds.services.map(serviceEntry),
  ];
  for (const entry of isRevoked ? [] : pins) {
    // A desired state names members by their ID, both in its lists and as the keys of per-member options.
    const text = JSON.stringify(services[entry.keyOf()] ?? null);
    if (!text.includes(former) || text.includes(heir)) continue;
    entry.put(document, JSON.parse(text.replaceAll(former, heir)));
  }
  cluster.wake("disks adopted");
}

/**
 * Prepares this node's CRUSH bucket before adopted OSDs start, and returns warnings. If the OSDs are all that their former
 * host had, its bucket is renamed: the host keeps its place, and no data moves. Idempotent.
 */
export async function keepHostPlace(
  cluster: HostCluster,
  adopted: readonly number[],
  call: CallOptions,
): Promise<readonly string[]> {
  if (isGuest(cluster.journal.entries())) return [];
  const [ceph, host] = [commandsOf(cluster), cluster.handle];
  const { osds, buckets } = await ceph.osdTree(call);
  const [from, ...others] = new Set(osds.flatMap((osd) => (adopted.includes(osd.id) && osd.host) || []));
  const own = buckets.find(({ name }) => name === host);
  const isOnline = namedMembers(cluster).some(({ handle, alive }) => alive && handle === from);
  if (from === undefined || others.length > 0 || isOnline || (own?.items ?? 0) > 0)
    return placeAsNew(cluster, call);

  if (osds.every((osd) => osd.host !== from || adopted.includes(osd.id))) {
    // The flag belongs to the bucket, and nobody would end the maintenance of the former member.
    if (maintainedOf(cluster.document, from)?.noout)
      await ceph.run(["osd", "unset-group", "noout", from], call);
    if (own !== undefined) await ceph.run(["osd", "crush", "rm", host], call);
    await ceph.run(["osd", "crush", "rename-bucket", from, host], call);
    return [];
  }
  // The former host may come back with its other OSDs, so it keeps its bucket, and this node gets one beside it.
  const parentName = buckets.find(({ name }) => name === from)?.parent;
  const parent = buckets.find(({ name }) => name === parentName);
  if (parent === undefined || own !== undefined) return placeAsNew(cluster, call);
  await ceph.run(["osd", "crush", "add-bucket", host, "host", `${parent.type}=${parent.name}`], call);
  return [];
}

/** An adoption is a recovery, so nothing refuses it. `status` reports a host that ends up outside the racks. */
async function placeAsNew(cluster: HostCluster, call: CallOptions): Promise<readonly string[]> {
  const snapshot = await cluster.deps.cephNode.placement.read({ ...call, withoutUsage: true });
  try {
    const { location, warnings } = await planHostPlace(cluster, snapshot, [], call);
    if (location !== null) await placeHost(commandsOf(cluster), cluster.handle, location, call);
    return warnings;
  } catch (error) {
    if (!isMicrocephError(error, "ZONE_NEEDED")) throw error;
    return [error.message];
  }
}
