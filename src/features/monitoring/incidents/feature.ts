import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { listLocalOsds, osdNotHere } from "#ceph/daemons/osd/osd.ts";
import { readDeviceRecords } from "#ceph/daemons/osd/osd-device-records.ts";
import { singleHostConditions } from "#features/cluster/services/redundancy.ts";
import type { Feature } from "#node/feature.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { readHealthDetail } from "./ceph-evidence.ts";
import { incidentEndpoints } from "./contract.ts";
import { currentDiskHealth, currentIncidents } from "./current.ts";
import { acceptValues } from "./devices/accepted-values.ts";
import { watchDevices } from "./devices/device-watch.ts";
import { switchLeds } from "./devices/locate.ts";
import { otherDisksFact, storedOtherDisks } from "./devices/other-disks.ts";
import { otherDisksOf, smartConditions } from "./devices/smart-conditions.ts";
import { EvidenceWatch } from "./evidence-watch.ts";
import { inconsistentGroups } from "./rules/disks.ts";

/** Asks Ceph to repair each placement group in which a scrub has found damaged copies. Returns those groups. */
async function repairCopies(ceph: Pick<CephCommands, "run">, call: CallOptions): Promise<string[]> {
  const checks = await readHealthDetail(ceph, call);
  const groups = inconsistentGroups(checks.PG_DAMAGED?.detail.map(({ message }) => message));
  for (const group of groups) await ceph.run(["pg", "repair", group], call);
  return groups;
}

/** Turns symptoms into incidents, one for each root cause, and watches the disks for signs of failure. */
export const feature: Feature<typeof incidentEndpoints> = {
  endpoints: incidentEndpoints,
  keptFacts: [otherDisksFact],
  resident: EvidenceWatch,
  reconcilers: watchDevices,
  conditions: (node) => [
    ...singleHostConditions(node),
    ...(node.cluster ? smartConditions(node.cluster) : []),
  ],
  incidents: currentIncidents,
  handlers: {
    incidents: (_, { daemon }) => currentIncidents(daemon),
    diskHealth: (_, { daemon }) => currentDiskHealth(daemon),
    otherDiskHealth: (_, { cluster }) => otherDisksOf(cluster),
    repairCopies: async (_, { cluster, signal }) => ({
      groups: await repairCopies(commandsOf(cluster), { signal }),
    }),
    acceptDisk: async ({ serial }, { cluster }) => {
      const { store, cephNode } = cluster.deps;
      const osds = await listLocalOsds(cephNode.deps);
      const ofOsds = await Promise.all(osds.map(({ osd }) => readDeviceRecords(cephNode.deps.paths, osd)));
      return {
        accepted: acceptValues(store, [...ofOsds.flat(), ...storedOtherDisks(store).values()], serial),
      };
    },
    locateDisk: async ({ osdid, on }, { cluster, daemon }) => {
      const { deps } = cluster.deps.cephNode;
      const local = (await listLocalOsds(deps)).find(({ osd }) => osd === osdid);
      if (local === undefined) throw osdNotHere(osdid);
      return switchLeds(
        { osd: osdid, node: daemon.settings.name, on },
        await readDeviceRecords(deps.paths, local.osd),
      );
    },
  },
};
