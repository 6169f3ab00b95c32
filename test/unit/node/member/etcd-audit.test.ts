import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { ClusterKeys, successorSecret } from "#node/member/voting/cluster-keys.ts";
import { EtcdAudit } from "#node/member/voting/etcd-audit.ts";
import type { EtcdFacts } from "#state/document/cluster-document.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { entryKey, recordKey, secretKey } from "#state/journal/keys.ts";
import { restoreEtcd } from "#state/journal/restore-etcd.ts";
import { Secrets } from "#state/journal/secrets.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { testPeer } from "#test/support/etcd-cluster.ts";
import { key, RecordChain } from "#test/support/journal-records.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { SimulatedVoters, silent } from "#test/support/simulated-voter.ts";

const [self, second, third] = [testPeer(1), testPeer(2), testPeer(3)];
const damagedFacts: EtcdFacts = { damaged: [secretKey("cluster-key")], keyLost: false };

/** The first of three voters. Its etcd and its copy hold the chain's records. */
async function setUp(chain: RecordChain) {
  const folder = mkdtempSync(join(tmpdir(), "audit-"));
  const store = LocalStore.open(join(folder, "state.db"));
  onTestFinished(() => {
    store.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const proofs = { certificate: () => undefined, tombstone: () => undefined } as never;
  const journal = new JournalCopy(
    { cluster: key.id, clusterKey: key.publicKey },
    { store, verify: verifyWithClusterKey, proofs, log: silent },
  );
  journal.open();
  const voters = new SimulatedVoters();
  const voter = voters.voter("n1");
  const writer = voters.voter("n2").etcd;
  const commit = async ({ records }: RecordChain): Promise<void> => {
    await restoreEtcd(writer, records, { cluster: key.id, generation: 9 });
    journal.append(records);
  };
  const put = (name: string, value: string): Promise<unknown> =>
    voters.settle(writer.txn({ compare: [], success: [{ do: "put", key: name, value }], failure: [] }));
  await voters.settle(commit(chain));
  await put(secretKey("cluster-key"), JSON.stringify(key));
  const lostVoters = new Set<PeerId>();
  const offline = new Set<string>();
  const nodes: Record<string, { etcd: EtcdFacts }> = {};
  const member = partialMember({
    self,
    journal,
    lostVoters,
    voters: () => [self, second, third],
    presence: { stateOf: (peer) => (offline.has(peer) ? "failed" : "alive") },
    document: { view: () => ({ nodes }) },
    options: {
      cluster: { id: key.id },
      identity: { privateKey: { raw: new Uint8Array(32) } },
      founded: null,
    },
    deps: { log: silent, steadyNow: () => voters.time.now() },
  });
  const secrets = new Secrets({ etcd: voter.etcd, lease: () => expect.unreachable() });
  const keys = new ClusterKeys(
    member,
    { getSecret: (name) => secrets.get(name), ensureSecret: () => expect.unreachable() },
    () => undefined,
  );
  const audit = new EtcdAudit(member, { etcd: voter.etcd, keys, resign: () => {}, onChange: () => {} });
  const look = (): Promise<void> => voters.settle(audit.pollNow());
  return { voters, voter, journal, commit, put, lostVoters, offline, nodes, keys, audit, look };
}

function chainOf(length: number): RecordChain {
  const chain = new RecordChain();
  while (chain.records.length < length) chain.open();
  return chain;
}

/** A voter whose copy of a key is beyond repair, while a decision needs that key. */
async function damagedVoter() {
  const chain = chainOf(1);
  const world = await setUp(chain);
  await world.put(secretKey(`ceph-after-${chain.records[0]?.entry}`), "{");
  return world;
}

test("does not write back the records that a recovery replaces during the audit", async () => {
  const { voters, voter, journal, commit, audit, look } = await setUp(chainOf(1));
  // The copy has two records that the surviving etcd never got.
  journal.append(chainOf(3).records);
  const recovered = chainOf(1);
  recovered.generation = 2;
  recovered.open({ kind: "test.other" });
  recovered.open({ kind: "test.other" });
  voter.beforeTxn = () => {
    voter.beforeTxn = async () => undefined;
    return commit(recovered);
  };
  await look();
  expect(JSON.parse(voters.etcd.peek(recordKey(2))?.value ?? "")).toEqual(recovered.records[1]);
  expect([audit.facts, audit.needsReplacement]).toEqual([undefined, false]);
});

test("repairs an old record at the next audit if a new decision has overtaken the repair", async () => {
  const chain = chainOf(3);
  const { voters, voter, commit, put, look } = await setUp(chain);
  voter.beforeTxn = async ({ compare }) => {
    if (compare.length === 0) return;
    voter.beforeTxn = async () => undefined;
    chain.open();
    await commit(chain);
    // This helper rewrites the whole journal, which a leader does not do.
    await voter.etcd.txn({
      compare: [],
      success: [{ do: "put", key: recordKey(1), value: "{" }],
      failure: [],
    });
  };
  await put(recordKey(1), "{");
  await look();
  expect(voters.etcd.peek(recordKey(1))?.value).toBe("{");
  await look();
  expect(JSON.parse(voters.etcd.peek(recordKey(1))?.value ?? "")).toEqual(chain.records[0]);
});

test("does not call its etcd intact when the audit could not finish", async () => {
  const { voters, voter, audit } = await damagedVoter();
  voter.beforeTxn = () => Promise.reject(new MicrocephError("DEADLINE_EXCEEDED", "etcd did not answer"));
  expect(await voters.settle(audit.checkAll())).toBe(false);
});

test("leads while the only other online voter is damaged too", async () => {
  const { offline, nodes, audit, look } = await damagedVoter();
  offline.add(third);
  await look();
  expect(audit.mayLead).toBe(false);
  nodes[second] = { etcd: damagedFacts };
  expect(audit.mayLead).toBe(true);
});

test("asks to be replaced only after a voter that has lost its data has been replaced", async () => {
  const { lostVoters, nodes, audit, look } = await damagedVoter();
  lostVoters.add(second);
  await look();
  expect(audit.needsReplacement).toBe(false);
  // The etcd of a damaged voter still votes.
  nodes[second] = { etcd: damagedFacts };
  await look();
  expect(audit.needsReplacement).toBe(true);
});

test("seals again once another voter has put a lost signing key back", async () => {
  const chain = new RecordChain();
  const successor = chain.replaceKey();
  const { voters, journal, put, keys } = await setUp(chain);
  expect((await voters.settle(keys.read())).successor).toBeUndefined();
  for (const { id } of journal.entries())
    await put(secretKey(successorSecret(id)), JSON.stringify(successor));
  expect((await voters.settle(keys.read())).successor).toEqual(successor);
});

test("does not overwrite an entry in etcd with one that is damaged in this voter's memory", async () => {
  const { voters, journal, look } = await setUp(chainOf(2));
  const [entry] = journal.entries();
  const stored = () => voters.etcd.peek(entryKey(entry?.id as never))?.value;
  const before = stored();
  expect(before).toContain(`"kind":"${entry?.kind}"`);
  Object.assign(entry ?? {}, { kind: "test.flipped" });
  await look();
  expect(stored()).toBe(before);
});

test("refuses a backup that would contain damage", async () => {
  const { voters, audit } = await damagedVoter();
  await expect(voters.settle(audit.checkForBackup())).rejects.toMatchObject({ code: "BACKUP_REFUSED" });
});
