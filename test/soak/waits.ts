import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import type { CheckingClient } from "./checking-client.ts";
import { clientHost } from "./setup.ts";

/** With nobody's help all members, voters, monitors, OSDs and copies are back, and each client writes. */
export async function whole(cluster: LabCluster, clients: readonly CheckingClient[]): Promise<void> {
  const wait = minutes(4);
  await cluster.formed(trio, wait);
  await cluster.seated("n1", 3, wait);
  // Not HEALTH_OK: Ceph warns for long of slow pings, and of a monitor that ended on a full disk.
  await cluster.lab.waitFor(
    "three OSDs, and all placement groups active+clean",
    async (note) => {
      const { osdmap, pgmap } = await cluster.cephJson<CephStatus>(clientHost, "status");
      note({ osdmap, groups: pgmap.pgs_by_state });
      const clean = pgmap.pgs_by_state.every(({ state_name }) => state_name.startsWith("active+clean"));
      return clean && osdmap.num_up_osds === 3 && osdmap.num_in_osds === 3;
    },
    { ...wait, everyMs: 2000 },
  );
  await cluster.lab.waitFor(
    "the end of every maintenance",
    async () =>
      ((await cluster.lab.get("n1", "/1.0/mesh")) as MeshStatus).members.every((one) => !one.maintenance),
    wait,
  );
  await untilWritten(cluster, clients);
}

export async function untilWritten(
  cluster: LabCluster,
  clients: readonly CheckingClient[],
  wait = minutes(4),
): Promise<void> {
  const since = performance.now();
  await cluster.lab.waitFor(
    "a write of every client",
    async (note) => {
      const waiting = clients.filter(({ served }) => (served.at(-1) ?? 0) < since);
      note(waiting.map(({ kind, lastError }) => [kind, lastError]));
      return waiting.length === 0;
    },
    wait,
  );
}

interface CephStatus {
  readonly osdmap: { readonly num_up_osds: number; readonly num_in_osds: number };
  readonly pgmap: { readonly pgs_by_state: readonly { readonly state_name: string }[] };
}
