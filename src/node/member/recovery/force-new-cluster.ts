import { join } from "node:path";
import { EtcdClient } from "#state/etcd/etcd-client.ts";
import { EtcdProcess } from "#state/etcd/etcd-process.ts";
import { removeOthers } from "#state/etcd/voters.ts";
import { leaseKey } from "#state/lease/lease-value.ts";
import type { MemberContext } from "../member-context.ts";
import type { WritesLog } from "../member-roles.ts";

/** How long etcd may take to answer after it was restarted as a single-member cluster. */
const aloneMs = 60_000;

/** Turns this voter's etcd data into a single-member etcd cluster. Idempotent. */
export async function forceNewCluster({
  handle,
  options,
  deps,
}: WritesLog & Pick<MemberContext, "handle" | "options">): Promise<void> {
  const dir = join(options.settings.stateDir, "etcd");
  const etcd = new EtcdProcess(
    {
      ...{ dir, name: handle, peers: [{ name: handle }], mode: "existing", token: options.cluster.id },
      forceNewCluster: true,
    },
    { log: deps.log },
  );
  await etcd.start();
  try {
    // This linearizable read succeeds once etcd has applied its log and leads the new cluster.
    const client = new EtcdClient({ socketPath: etcd.clientSocket });
    await client.range(leaseKey, { deadlineMs: aloneMs });
    await removeOthers(client, handle, { deadlineMs: aloneMs });
  } finally {
    await etcd.stop();
  }
}
