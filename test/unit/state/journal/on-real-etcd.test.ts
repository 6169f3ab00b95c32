import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { verifyCertificate, verifyTombstone } from "#mesh/identity/certificate.ts";
import { generateKeyPair, signWithClusterKey, verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { Decider } from "#state/journal/decider.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { JournalFeed } from "#state/journal/journal-feed.ts";
import { entryKey, headKey, secretKey } from "#state/journal/keys.ts";
import { LeaseKeeper } from "#state/lease/lease-keeper.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { EtcdCluster, quiet, testPeer, until } from "#test/support/etcd-cluster.ts";
import { key } from "#test/support/journal-records.ts";

const cluster = new EtcdCluster();
const host = cluster.host(1);
const stop: (() => Promise<void> | void)[] = [];

beforeAll(() => host.start("new", []));
afterAll(async () => {
  for (const each of stop) await each();
  await cluster.stop();
});

/** A node's parts on the one etcd: as if each had its own. */
function node(number: number, clusterKey = () => key) {
  const store = LocalStore.open(join(cluster.root, `${number}.db`));
  const proofs = {
    certificate: (value: unknown) => verifyCertificate(value, { cluster: key.id }),
    tombstone: (value: unknown) => verifyTombstone(value, { cluster: key.id }),
  };
  const copy = new JournalCopy(
    { cluster: key.id, clusterKey: key.publicKey },
    { store, verify: verifyWithClusterKey, proofs, log: quiet },
  );
  copy.open();
  const etcd = host.client;
  const lease = new LeaseKeeper(
    { self: testPeer(number), ttlSeconds: 5 },
    { etcd, now: () => performance.now(), log: quiet },
  );
  const feed = new JournalFeed({ etcd, copy, log: quiet });
  const decider = new Decider(
    { cluster: key.id, generation: 1 },
    { etcd, lease, copy, clusterKey, sign: signWithClusterKey, now: Date.now, log: quiet },
  );
  feed.start();
  stop.push(
    () => lease.stop(),
    () => feed.stop(),
    () => store.close(),
  );
  return { copy, lease, feed, decider };
}

test("decisions of one holder after the other reach every copy, verified", async () => {
  const [a, b] = [node(1), node(2)];
  a.lease.start();
  await until("taken", () => a.lease.held() !== null);
  b.lease.start();
  await a.decider.restampOpen();
  const draft = { kind: "ceph.mon", body: { handle: "n2" }, agent: testPeer(2), reason: "second" };
  const entry = await a.decider.open(draft);
  expect(a.copy.entry(entry.id)).toEqual(entry);
  await a.decider.handed(entry.id);
  expect(await b.decider.confirm(entry.id, entry.number)).toBe(true);
  await a.decider.putSecret("ceph", { adminKey: "k" });

  // The holder gives up without a word; its order is still on its way to the agent.
  const lost = new Promise((resolve) => a.lease.on("lost", resolve));
  await b.lease.revokeHolder(testPeer(1));
  await lost;
  await until("changed hands", () => b.lease.held() !== null || a.lease.held() !== null);
  const [next, last] = b.lease.held() ? [b, a] : [a, b];
  const [stamped] = await next.decider.restampOpen();
  expect(stamped).toMatchObject({ id: entry.id, handed: true, number: { generation: 1, revision: 3 } });
  expect(await last.decider.confirm(entry.id, entry.number)).toBe(false);
  await next.decider.close(entry.id, "done", { result: { epoch: 2 }, reason: "in quorum" });
  expect(await next.decider.getSecret("ceph")).toEqual({ adminKey: "k" });
  await expect(last.decider.open(draft)).rejects.toMatchObject({ code: "LEASE_LOST" });

  await until("fed", () => last.copy.head()?.revision === 4);
  expect(last.copy.records(0, 10)).toEqual(next.copy.records(0, 10));
  expect(last.copy.entry(entry.id)).toMatchObject({ state: "done", result: { epoch: 2 } });
  const late = node(3);
  await until("caught up", () => late.copy.head()?.revision === 4);
  await Promise.all([a.lease.stop(), b.lease.stop()]);
});

/** Changes a stored value as a flipped bit would. test/long/flipped-bits.test.ts changes the database file itself. */
async function alter(name: string, from: string, to: string): Promise<void> {
  const value = (await host.client.range(name)).kvs[0]?.value.replace(from, to) ?? "";
  await host.client.txn({ compare: [], success: [{ do: "put", key: name, value }], failure: [] });
}

test("nothing is written, confirmed or handed out from damaged data", async () => {
  let signingKey = key;
  const { lease, decider } = node(4, () => signingKey);
  lease.start();
  await until("taken", () => lease.held() !== null);
  await decider.restampOpen();
  const draft = { kind: "test.thing", body: null, agent: null, reason: "intact" };
  const entry = await decider.open(draft);
  await decider.putSecret("ceph", { adminKey: "secret" });
  const corrupt = { code: "STATE_CORRUPT" };
  const head = async () => (await host.client.range(headKey)).kvs[0]?.value ?? "";
  const before = await head();
  await alter(secretKey("ceph"), "secret", "secreu");
  await expect(decider.getSecret("ceph")).rejects.toMatchObject(corrupt);

  signingKey = { ...key, privateKey: generateKeyPair().privateKey };
  await expect(decider.open(draft)).rejects.toMatchObject(corrupt);
  signingKey = key;

  await alter(entryKey(entry.id), '"generation":1', '"generation":3');
  await expect(decider.confirm(entry.id, entry.number)).rejects.toMatchObject(corrupt);
  expect(await decider.confirm(entry.id, { ...entry.number, generation: 3 })).toBe(false);
  await expect(decider.handed(entry.id)).rejects.toMatchObject(corrupt);
  expect(await head()).toBe(before);

  await alter(headKey, '"generation":1', '"generation":3');
  await expect(decider.open(draft)).rejects.toMatchObject(corrupt);
});
