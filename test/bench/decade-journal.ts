// Writes the journal of ten years into the etcd, the copy and the agent's fence of three stopped members.
import { symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { verifyCertificate } from "#mesh/identity/certificate.ts";
import { type ClusterKey, verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import type { EtcdApi, Operation } from "#state/etcd/etcd-api.ts";
import { defaultTimers } from "#state/etcd/etcd-arguments.ts";
import { AgentFence } from "#state/journal/agent-fence.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { secretKey } from "#state/journal/keys.ts";
import { catchUp } from "#state/journal/read-records.ts";
import { restoreEtcd } from "#state/journal/restore-etcd.ts";
import type { JournalRecord } from "#state/journal/types.ts";
import type { StoppedMember } from "#test/lab/support/stopped-member.ts";
import { EtcdCluster, quiet } from "#test/support/etcd-cluster.ts";
import { DecadeHistory } from "./decade-history.ts";

const call = { deadlineMs: 60_000 };
/** etcd's limit for one transaction. */
const operationsPerWrite = 128;

/** @returns the number of records */
export async function replayJournal(members: readonly StoppedMember[]): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.adopt(new EtcdCluster(defaultTimers), (one) => one.stop());
  const hosts = members.map(({ store }, index) => {
    const host = cluster.host(index + 1);
    symlinkSync(join(dirname(store.path), "etcd"), host.dir);
    return host;
  });
  const startAll = () => Promise.all(hosts.map((host) => host.start("existing", hosts)));
  await startAll();
  const { client } = cluster.host(1);
  const key: ClusterKey = JSON.parse(
    (await client.range(secretKey("cluster-key"), call)).kvs[0]?.value ?? "",
  );
  const copies = members.map((member) => ({ member, copy: copyOf(member, key) }));
  for (const { copy } of copies) await catchUp(client, copy);
  // The next steps block this process, which carries etcd's traffic.
  await Promise.all(hosts.map((host) => host.kill()));
  const first = copies[0]?.copy;
  if (first === undefined) throw new Error("the cluster has no members");
  const records = new DecadeHistory(first.records(0, 1000), key, [...first.members().values()]).write();
  for (const {
    member: { store, self },
    copy,
  } of copies) {
    copy.append(records);
    if (copy.head()?.revision !== records.length) throw new Error("a member has refused the records");
    const fence = new AgentFence({ store });
    for (const { id, number, agent } of copy.entries()) if (agent === self) fence.finish(id, number, null);
  }
  await startAll();
  await writeToEtcd(client, first.records(0, records.length), key);
  for (const host of hosts) await host.client.range(secretKey("cluster-key"), call);
  return records.length;
}

function copyOf({ store }: StoppedMember, { id: cluster, publicKey }: ClusterKey): JournalCopy {
  const proofs = {
    certificate: (value: unknown) => verifyCertificate(value, { cluster }),
    tombstone: () => undefined,
  };
  const copy = new JournalCopy(
    { cluster, clusterKey: publicKey },
    { store, verify: verifyWithClusterKey, proofs, log: quiet },
  );
  copy.open();
  return copy;
}

/** Combines the small transactions of `restoreEtcd`, each of which would wait for three disks. */
async function writeToEtcd(etcd: EtcdApi, records: readonly JournalRecord[], key: ClusterKey): Promise<void> {
  const operations: Operation[] = [];
  const collector: Pick<EtcdApi, "range" | "txn"> = {
    range: (name, options) => etcd.range(name, { ...options, ...call }),
    txn: async ({ success }) => ({ succeeded: true, revision: operations.push(...success), responses: [] }),
  };
  await restoreEtcd(collector, records, { cluster: key.id, generation: 2 });
  while (operations.length > 0)
    await etcd.txn({ compare: [], success: operations.splice(0, operationsPerWrite), failure: [] }, call);
}
