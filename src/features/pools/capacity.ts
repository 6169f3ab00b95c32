import type { CephCommands } from "../../ceph/command/commands.ts";
import { liveOsds } from "../../control/crush-facts.ts";
import { placesOf } from "../../node/pool-places.ts";
import type { Capacity } from "./contract.ts";

const callMs = 10_000;

/** What each OSD holds, and over what each pool spreads its copies. */
export async function capacityOf(ceph: CephCommands, signal: AbortSignal): Promise<Capacity> {
  const call = { deadlineMs: callMs, signal };
  const [pools, rules, tree, manager] = await Promise.all([
    ceph.pools(call),
    ceph.crushRules(call),
    ceph.osdTree(call),
    ceph.mgrStat(call),
  ]);
  const usage = manager.available ? await ceph.osdDf(call) : [];
  return {
    osds: usage.map(({ id, sizeKiB, usedKiB, pgs }) => ({
      ...{ osd: id, pgs },
      ...{ size_bytes: sizeKiB * 1024, used_bytes: usedKiB * 1024 },
    })),
    pools: pools.map(({ name, size, erasure, crushRule }) => {
      const domain = rules.find(({ id }) => id === crushRule)?.failureDomain ?? "osd";
      return { pool: name, size, erasure, failure_domain: domain, places: placesOf(liveOsds(tree), domain) };
    }),
  };
}
