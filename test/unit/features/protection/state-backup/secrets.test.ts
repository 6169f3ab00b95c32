import { randomUUID } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { gunzipSync, gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { newAccount } from "#features/admin/accounts/account-admin.ts";
import { pageSecrets } from "#features/admin/accounts/collection.ts";
import { destinationSecrets } from "#features/monitoring/alerts/destination-secrets.ts";
import { type Contents, pack, unpack } from "#features/protection/state-backup/contents.ts";
import { generateClusterKey } from "#mesh/identity/cluster-key.ts";
import { SecretStore } from "#node/secret-store.ts";
import { MemoryStore } from "#test/support/memory-store.ts";

const channel = randomUUID();
const destination = { kind: "webhook", url: "https://hooks.example/secret-token" };
const page = { ...pageSecrets.empty, accounts: [newAccount("alice", "administrator", "hash", 1)] };
const state: Omit<Contents, "secrets"> = {
  ...{ v: 1, name: "home", at: "2026-01-01T00:00:00Z", key: generateClusterKey(), generation: 1 },
  ...{
    publicNetwork: "",
    voters: [],
    handles: [],
    document: Buffer.alloc(0),
    ceph: null,
  },
};

/** The records of a `state.db`, as the release 9f8c854 writes them. */
const releasedRecords = new Map<string, unknown>([
  ["ui/shared", { cluster: state.key.id, state: page }],
  [`alerts/destination/${channel}`, destination],
]);

function secretsIn(store: MemoryStore): SecretStore {
  const log = { debug: () => undefined, warn: () => undefined };
  return new SecretStore({ store, cluster: null, log, steadyNow: () => 0 }, [
    pageSecrets,
    destinationSecrets,
  ]);
}

async function backUp(): Promise<Buffer> {
  const store = new MemoryStore();
  for (const [key, value] of releasedRecords) store.put(key, value as never);
  return buffer(pack({ ...state, secrets: await secretsIn(store).save() }, []));
}

async function restore(backup: Buffer): Promise<ReadonlyMap<string, unknown>> {
  const store = new MemoryStore();
  secretsIn(store).prepareRestore((await unpack([backup])).secrets)(state.key.id);
  return store.values;
}

function edited(backup: Buffer, fields: object): Buffer {
  return gzipSync(JSON.stringify({ ...JSON.parse(String(gunzipSync(backup))), ...fields }));
}

it("restores the accounts and the alert destinations, in the records that the release reads", async () => {
  expect(await restore(await backUp())).toEqual(releasedRecords);
});

it("opens the backups of earlier versions, which have only the accounts or no secrets at all", async () => {
  const released = edited(await backUp(), { secrets: undefined });
  expect([...(await restore(released))]).toEqual([["ui/shared", releasedRecords.get("ui/shared")]]);
  expect((await restore(edited(released, { page: undefined }))).size).toBe(0);
});

it("refuses an invalid collection before it stores any", async () => {
  const { secrets } = await unpack([
    edited(await backUp(), { secrets: { alertDestinations: { [channel]: 1 } } }),
  ]);
  expect(() => secretsIn(new MemoryStore()).prepareRestore(secrets)).toThrow(channel);
});
