// Real voters on real etcds, without Ceph. A bit flips in the database file of one of them.
import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { kinds } from "#control/decisions.ts";
import { generateKeyPair, signWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { keyReplacementOf } from "#node/member/cluster-facts.ts";
import { entryAfter } from "#state/journal/fold.ts";
import { closedKey, entryKey, headKey, recordKey, secretKey } from "#state/journal/keys.ts";
import { hashOf, recordDomain, signedText } from "#state/journal/record.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import { encodeEntry, encodeHead } from "#state/journal/stored.ts";
import { leaseKey } from "#state/lease/lease-value.ts";
import { until } from "#test/support/etcd-cluster.ts";
import { flipBit, flipWhileRunning, through } from "#test/support/flip-bit.ts";
import { key, RecordChain } from "#test/support/journal-records.ts";
import { type VoterHost, VoterHosts } from "#test/support/voter-hosts.ts";

const healMs = 60_000;
const clusterKey = secretKey("cluster-key");
const cephKeys = { adminKey: "AQAdminAdminAdmin==", monKey: "AQMonitorMonitor==" };

/** Stops the voter, flips a bit in the character after each marker, and starts the voter. Returns the intact value. */
async function damage(host: VoterHost, name: string, markers: string[], bit?: number): Promise<string> {
  const value = (await host.value(name)) ?? "";
  await host.stop();
  for (const marker of markers) expect(flipBit(host.dir, through(value, marker), bit)).toBeGreaterThan(0);
  await host.start();
  return value;
}

/** Two flips cannot be undone from the value itself. The later one comes first, so that both markers are found. */
const beyondRepair = ['"privateKey":"', '"publicKey":"'];

function hasKey(host: VoterHost, name: string, privateKey: string): Promise<void> {
  const holds = async (): Promise<boolean> =>
    (await host.value(name).catch(() => ""))?.includes(privateKey) === true;
  return until(`${host.handle} has the intact key`, holds, healMs);
}

const replacements = ({ journal }: VoterHost, peer: string): number =>
  journal
    .entries()
    .filter(({ kind, state, agent }) => kind === kinds.voter && state === "done" && agent === peer).length;
const setAside = ({ dir }: VoterHost): string[] =>
  readdirSync(dir).filter((name) => name.startsWith("data.lost"));

async function started(count: number): Promise<VoterHosts> {
  const cluster = new VoterHosts(count);
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return cluster;
}

describe("the only voter", () => {
  const cluster = new VoterHosts(1);
  const [host] = cluster.hosts as [VoterHost];
  const successor = cluster.chain.replaceKey();
  const successorName = `cluster-key-after-${cluster.chain.records.at(-1)?.entry}`;
  const firstEntry = () => host.journal.entries()[0]?.id as never;
  const openEntry = () => host.journal.openEntries()[0]?.id as never;

  beforeAll(() => cluster.start({ [successorName]: successor }));
  afterAll(() => cluster.stop());

  it.each([
    ["the cluster's private key", clusterKey, '"privateKey":"', key.privateKey, undefined],
    ["the top bit of the cluster's public key", clusterKey, '"publicKey":"', key.publicKey, 128],
    ["the key's successor", secretKey(successorName), '"privateKey":"', successor.privateKey, undefined],
  ])("repairs %s", async (_what, name, marker, intact, bit) => {
    await damage(host, name, [marker], bit);
    await hasKey(host, name, intact);
    await cluster.decide();
    expect(host.journal.isSealedBy(successor.publicKey)).toBe(true);
  });

  it("repairs Ceph's keys", async () => {
    await host.voter.storeCephKeys(cephKeys);
    await damage(host, secretKey("ceph"), ['"monKey":"']);
    await hasKey(host, secretKey("ceph"), cephKeys.monKey);
  });

  it.each([
    ["the head's hash", '"hash":"', undefined],
    ["the head's generation", '"generation":', 2],
    ["the head's revision", '"revision":', 1],
    ["the head's syntax", '"epoch"', 1],
  ])("repairs %s", async (_what, marker, bit) => {
    await damage(host, headKey, [marker], bit);
    await cluster.decide();
    expect(host.journal.head()?.generation).toBe(1);
  });

  it("repairs an open entry, and signs nothing of the damaged one", async () => {
    const id = openEntry();
    await damage(host, entryKey(id), ['"kind":"'], 1);
    await cluster.decide();
    expect(JSON.parse((await host.value(entryKey(id))) ?? "").entry).toEqual(host.journal.entry(id));
    expect(JSON.stringify(host.journal.records(0, 1000))).not.toContain("uest.thing");
  });

  it("repairs an old record and a closed entry", async () => {
    const targets = [
      [recordKey(2), '"previous":"'],
      [closedKey(firstEntry()), '"name":"'],
    ] as const;
    for (const [name, marker] of targets) {
      const intact = await damage(host, name, [marker]);
      const stored = async (): Promise<unknown> => JSON.parse((await host.value(name)) ?? "");
      await expect.poll(stored, { timeout: healMs }).toEqual(JSON.parse(intact));
    }
  });

  it("replaces a lease whose value is damaged", async () => {
    await cluster.decide();
    const value = (await host.value(leaseKey)) ?? "";
    await flipWhileRunning(host, leaseKey, '"leaseId":"');
    const isNew = async (): Promise<boolean> => {
      const [kv] = (await host.client.range(leaseKey)).kvs;
      return kv !== undefined && !value.includes(kv.lease) && kv.value.includes(kv.lease);
    };
    await until("a new lease", isNew, healMs);
    await cluster.decide();
  });

  it("reports a successor that a rollback has taken, and derives its own again", async () => {
    const remove = async (name: string): Promise<void> => {
      await host.client.txn({ compare: [], success: [{ do: "delete", key: name }], failure: [] });
      await host.stop();
      await host.start();
    };
    await remove(secretKey(successorName));
    await until("the loss is reported", () => host.voter.etcdFacts?.keyLost === true, healMs);
    await host.put(secretKey(successorName), JSON.stringify(successor));
    await host.stop();
    await host.start();
    await cluster.decide();

    await host.voter.decide({ kind: replaceKeyKind, body: { removed: [] }, agent: null, reason: "revoked" });
    const newest = () => keyReplacementOf(host.journal.entries());
    await until("the key is replaced", () => newest()?.publicKey !== successor.publicKey);
    const name = secretKey(`cluster-key-after-${newest()?.entry}`);
    const { privateKey } = JSON.parse((await host.value(name)) ?? "");
    await remove(name);
    await hasKey(host, name, privateKey);
    await cluster.decide();
    expect(host.journal.isSealedBy(newest()?.publicKey ?? "")).toBe(true);
    expect(host.voter.etcdFacts).toBeUndefined();
  });

  it("keeps a key that it cannot repair, names it, and signs nothing with it", async () => {
    const before = host.journal.head();
    await damage(host, clusterKey, beyondRepair);
    await until("the damage is reported", () => host.voter.etcdFacts !== undefined, healMs);
    expect(host.voter.etcdFacts?.damaged).toEqual([clusterKey]);
    expect([host.voter.votes, setAside(host), [...cluster.lostVoters]]).toEqual([true, [], []]);
    expect(await host.value(clusterKey)).toContain(key.privateKey.slice(1));
    expect(await host.value(recordKey((before?.revision ?? 0) + 1))).toBeUndefined();
  });
});

describe("one of three voters", () => {
  it("is replaced after a flip in its key, and as the leader resigns after a flip in its head", async () => {
    const cluster = await started(3);
    const [founder, other] = cluster.hosts as [VoterHost, VoterHost];
    await damage(founder, clusterKey, ['"privateKey":"']);
    await until("the founder is replaced", () => replacements(other, founder.peer) === 1, healMs);
    await hasKey(founder, clusterKey, key.privateKey);

    const leader = await cluster.decide();
    const before = replacements(leader, leader.peer);
    await flipWhileRunning(leader, headKey, '"hash":"');
    await until("the leader is replaced", () => replacements(leader, leader.peer) === before + 1, healMs);
    await cluster.decide();
    expect([...cluster.lostVoters]).toEqual([]);
    expect(setAside(leader).length).toBeGreaterThan(0);
    expect((await leader.client.memberList()).filter(({ learner }) => !learner)).toHaveLength(3);
  });

  it("keeps voting while another voter is off, and is replaced when that voter is back", async () => {
    const cluster = await started(3);
    const [healthy, victim, absent] = cluster.hosts as [VoterHost, VoterHost, VoterHost];
    await absent.stop();
    await damage(victim, clusterKey, beyondRepair);
    await until("the damage is reported", () => victim.voter.etcdFacts !== undefined, healMs);
    expect((await cluster.decide()).handle).toBe(healthy.handle);
    expect([...cluster.lostVoters]).toEqual([]);
    await absent.start();
    await until("the voter is replaced", () => replacements(healthy, victim.peer) === 1, 2 * healMs);
    await hasKey(victim, clusterKey, key.privateKey);
  });

  it("unblocks a journal that ends in a badly signed record, with that record's author off", async () => {
    const cluster = await started(3);
    const author = await cluster.decide();
    const others = cluster.hosts.filter((host) => host !== author);
    // These are the three values that build 9f8c854 commits when its key is damaged.
    const chain = new RecordChain(author.journal.records(0, 1000));
    chain.epoch = author.journal.last()?.epoch ?? 0;
    const intact = chain.add({ event: "open", by: author.peer, reason: "badly signed" });
    const bad = {
      ...intact,
      signature: signWithClusterKey(generateKeyPair(), recordDomain, signedText(intact)),
    };
    const folded = entryAfter(undefined, bad);
    if (!folded.ok) throw new Error(folded.problem);
    const { generation, revision, epoch } = bad;
    const values = [
      [recordKey(revision), JSON.stringify(bad)],
      [headKey, encodeHead({ cluster: key.id, generation, revision, hash: hashOf(bad), epoch })],
      [entryKey(bad.entry), encodeEntry({ epoch, entry: folded.entry })],
    ] as const;
    const success = values.map(([name, value]) => ({ do: "put" as const, key: name, value }));
    await author.client.txn({ compare: [], success, failure: [] });
    await author.stop();

    await cluster.decide();
    for (const host of others) {
      expect(host.journal.records(revision - 1, 1)).toEqual([intact]);
      expect([replacements(host, host.peer), setAside(host)]).toEqual([0, []]);
    }
  });
});

describe("one of two voters", () => {
  it("repairs one flip in place, and gets a key that it cannot repair from the other voter", async () => {
    const cluster = await started(2);
    const [victim, healthy] = cluster.hosts as [VoterHost, VoterHost];
    await damage(victim, clusterKey, ['"privateKey":"']);
    await hasKey(victim, clusterKey, key.privateKey);
    await cluster.decide();
    expect([replacements(healthy, victim.peer), [...cluster.lostVoters]]).toEqual([0, []]);

    await damage(victim, clusterKey, beyondRepair);
    await until("the voter is replaced", () => replacements(healthy, victim.peer) === 1, 2 * healMs);
    await hasKey(victim, clusterKey, key.privateKey);
    await cluster.decide();
  });
});
