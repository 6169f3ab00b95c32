import type { InventoryDisk } from "#api/contract/disks.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { stayingOsds } from "#control/crush/crush-facts.ts";
import type { Feature } from "#node/feature.ts";
import { inventories, namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { advise } from "./advise.ts";
import { adviseEndpoints } from "./contract.ts";
import type { Hardware } from "./hardware.ts";
import { journalRecommendations } from "./journal-advice.ts";
import { shareRecommendations } from "./share-advice.ts";
import { snapshotRecommendations } from "./snapshot-advice.ts";

const tib = 2 ** 40;
/** How long the advice waits for Ceph's newest maps before it uses the last known ones. */
const mapsTimeoutMs = 1_000;

/** The other members' disks and memory are as each member last published them. */
function hardwareOf(
  cluster: KnowsMembers & Pick<MemberContext, "cephView">,
  ownDisks: readonly InventoryDisk[],
): Hardware {
  const { pools, rules, osds } = cluster.cephView.maps;
  const { removals, nodes } = cluster.document.view();
  const published = inventories(cluster);
  const hosts = namedMembers(cluster).map(({ id, name, handle }) => {
    const disks =
      id === cluster.self ? ownDisks : (published.find(({ location }) => location === name)?.disks ?? []);
    return {
      name,
      osds: stayingOsds(osds, removals)
        .filter(({ host, crushWeight }) => host === handle && crushWeight > 0)
        .map(({ id: osd, deviceClass, crushWeight }) => ({
          hasDb: nodes[id]?.osds.find((one) => one.osd === osd)?.devices?.some(({ role }) => role === "db"),
          deviceClass: deviceClass ?? "hdd",
          bytes: crushWeight * tib,
        })),
      free: disks.filter(({ available }) => available),
      memory: nodes[id]?.memory,
    };
  });
  return {
    hosts: hosts.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })),
    pools: pools
      .filter(({ name, applications }) => !isCephsOwn(name, applications))
      .map(({ name, crushRule, holdsMetadata }) => ({
        name,
        holdsMetadata,
        deviceClass: rules.find(({ id }) => id === crushRule)?.deviceClass ?? null,
      })),
  };
}

/** Recommendations for the hardware. */
export const feature: Feature<typeof adviseEndpoints> = {
  endpoints: adviseEndpoints,
  handlers: {
    advice: async (_, { cluster, daemon }) => {
      const { cephView, deps } = cluster;
      const [journal] = await Promise.all([
        journalRecommendations(deps.cephNode.commands, cephView.maps.pools, daemon.settings.snap),
        daemon.disks.refresh(),
        cephView.renewed(mapsTimeoutMs),
      ]);
      const { space, recommendations } = advise(hardwareOf(cluster, daemon.disks.all));
      const mayGain = cephView.answers && space.some(({ erasure }) => erasure !== null);
      const shares = mayGain ? await shareRecommendations(cluster) : [];
      const snapshots = snapshotRecommendations(cluster.document.view().services);
      return { space, recommendations: [...recommendations, ...shares, ...snapshots, ...journal] };
    },
  },
};
