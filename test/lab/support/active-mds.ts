import { type LabCluster, minutes } from "./cluster.ts";

/**
 * Makes the MDS on `host` the active one of the only file system, and waits until both standbys are back. `mds fail`
 * alone cannot do that: Ceph promotes the standby that started last, so two daemons would take turns for ever.
 */
export async function activateMdsOn(cluster: LabCluster, host: string): Promise<void> {
  const fileSystem = async (): Promise<{ name: string; active: string[]; standby: number }> =>
    JSON.parse(await cluster.run(host, "fs", "list", "--format", "json"))[0];
  const option = [`mds.${host}`, "mds_join_fs"];
  await cluster.ceph(host, "config", "set", ...option, (await fileSystem()).name);
  await cluster.lab.waitFor(
    `the MDS on ${host} to be active`,
    async (note) => {
      const { active, standby } = await fileSystem();
      note({ active, standby });
      return active.join() === host && standby === 2;
    },
    { ...minutes(3), everyMs: 1000 },
  );
  await cluster.ceph(host, "config", "rm", ...option);
}
