import type { CephCommands } from "#ceph/command/commands.ts";
import { CrushTree, domainsOf } from "#ceph/placement/crush-tree.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";

/** Answers the questions of `readCrush` about the same cluster that the placement model sees. */
export function cephOf(snapshot: () => PlacementSnapshot, defaultRule: () => string): CephCommands {
  const ruleId = (name: string): number | undefined =>
    snapshot().crush.rules.find((rule) => rule.name === name)?.id;
  return {
    mgrStat: async () => ({ available: true }),
    quorumStatus: async () => ({ quorum: [] }),
    // The key store is empty, and `tell` lists no client of a daemon.
    run: async ([first]: readonly string[]) => (first === "config-key" ? {} : "[]"),
    osdTree: async () => {
      const tree = new CrushTree(snapshot().crush);
      const osds = snapshot().osds.map((osd) => ({
        ...osd,
        host: tree.above(osd.id, "host"),
        rack: tree.above(osd.id, "rack"),
      }));
      return { osds, buckets: [], hosts: [] };
    },
    osdDump: async () => ({ osds: snapshot().osds.map(({ id, up }) => ({ id, up, uuid: `uuid-${id}` })) }),
    osdDf: async () => snapshot().osds.map(({ id, sizeBytes }) => ({ id, sizeKiB: sizeBytes / 1024 })),
    crushRules: async () =>
      snapshot().crush.rules.map((rule) => ({
        id: rule.id,
        name: rule.name,
        failureDomain: domainsOf(rule).at(-1),
      })),
    pools: async () => snapshot().pools.map((pool) => ({ ...pool, crushRule: ruleId(pool.rule) })),
    configGet: async (who: string, key: string) =>
      who === "global" && key === "osd_pool_default_crush_rule" ? String(ruleId(defaultRule())) : undefined,
  } as unknown as CephCommands;
}
