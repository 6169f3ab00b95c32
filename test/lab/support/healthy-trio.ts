import type { UpOptions } from "#scripts/lab/lab-hosts.ts";
import { defaultRuleOf, LabCluster, minutes } from "./cluster.ts";
import { Lab } from "./lab.ts";

export const trio = ["n1", "n2", "n3"];

/** Three hosts in one healthy cluster, with a pool `data` of three copies, and something in it. */
export async function healthyTrio(
  purpose: string,
  options: UpOptions & { readonly devices?: boolean } = {},
): Promise<{ lab: Lab; cluster: LabCluster }> {
  const lab = await Lab.up(purpose, { ...options, nodes: 3 });
  const cluster = new LabCluster(lab);
  await makeHealthy(cluster, options.devices === true ? (node) => lab.disk(node, "1G") : undefined);
  return { lab, cluster };
}

/** The same of three hosts that are up already. */
export async function makeHealthy(
  cluster: LabCluster,
  disksOf?: (node: string) => Promise<readonly string[]>,
): Promise<void> {
  await cluster.formedWithDisks(trio, disksOf);
  await cluster.settled("n1");
  await cluster.waitForCeph(
    "n1",
    "copies on three hosts",
    async (query, note) => {
      const rule = await defaultRuleOf(query);
      const size = String(await query("config", "get", "mon", "osd_pool_default_size"));
      note({ rule, size });
      return rule.name === "microceph_auto_host" && size === "3";
    },
    minutes(3),
  );
  await cluster.ceph("n1", "osd", "pool", "create", "data", "8");
  await cluster.ceph("n1", "osd", "pool", "application", "enable", "data", "test");
  await cluster.put("n1", "data", "before", "written when all was well");
  await cluster.healthy("n1");
}
