import { type LabCluster, minutes } from "./cluster.ts";
import type { Lab, Note } from "./lab.ts";

/** Monitors in quorum and running OSDs are where their hosts are now, and every ceph.conf knows. */
export async function settledAt(
  { lab, cluster }: { readonly lab: Lab; readonly cluster: LabCluster },
  expected: ReadonlyMap<string, string>,
  seenBy: string,
): Promise<void> {
  const hosts = [...expected.keys()];
  const areConfigured = async (note: Note): Promise<boolean> => {
    const configs = await Promise.all(
      hosts.map((node) => lab.run(node, ["grep", "mon host", "/var/lib/microceph/conf/ceph.conf"])),
    );
    note(configs);
    return configs.every((config) => [...expected.values()].every((ip) => config.includes(`${ip}:`)));
  };
  const wait = { ...minutes(6), everyMs: 1000 };
  // A connection that starts with the former addresses would wait for its timeout.
  await lab.waitFor("the new addresses in every ceph.conf", areConfigured, wait);
  await cluster.waitForCeph(
    seenBy,
    `monitors and OSDs at ${[...expected.values()].join(", ")}, seen from ${seenBy}`,
    async (query, note) => {
      const { quorum_names, monmap } = await query<QuorumStatus>("quorum_status");
      const monitors = new Map(monmap.mons.map(({ name, addr }) => [name, addr.split(":")[0]]));
      const { osds } = await query<OsdDump>("osd", "dump");
      const served = osds.map(({ up, public_addr }) => `${up} ${public_addr.split(":")[0]}`).sort();
      note({ quorum_names, monitors: [...monitors], served });
      return (
        quorum_names.length === 3 &&
        hosts.every((name) => monitors.get(name) === expected.get(name)) &&
        `${served}` === `${[...expected.values()].map((ip) => `1 ${ip}`).sort()}` &&
        (await areConfigured(note))
      );
    },
    wait,
  );
  await cluster.formed(hosts);
  await cluster.healthy(seenBy);
}

interface QuorumStatus {
  readonly quorum_names: readonly string[];
  readonly monmap: { readonly mons: readonly { readonly name: string; readonly addr: string }[] };
}

interface OsdDump {
  readonly osds: readonly { readonly up: number; readonly public_addr: string }[];
}
