import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import type { EtcdApi, Kv, TransactionResult } from "../etcd/etcd-api.ts";
import { type Lease, leaseKey } from "../lease/lease-value.ts";
import { damagedError } from "./damage.ts";
import { leaseIsHeld, requireLease } from "./journal-writer.ts";
import { secretKey } from "./keys.ts";
import { decodeSecret, encodeSecret } from "./secret-value.ts";

/**
 * Stores the cluster's keys and Ceph's keys in the voters' etcd. They must not be in the journal, which every member
 * can read. A write succeeds only while this node holds the lease.
 */
export class Secrets {
  readonly #deps: { readonly etcd: EtcdApi; readonly lease: () => Lease };

  constructor(deps: { etcd: EtcdApi; lease: () => Lease }) {
    this.#deps = deps;
  }

  async get(name: string): Promise<Json | undefined> {
    const { kvs } = await this.#deps.etcd.range(secretKey(name));
    return kvs[0] ? verifiedValue(kvs[0]) : undefined;
  }

  async put(name: string, value: Json): Promise<void> {
    const key = secretKey(name);
    const lease = this.#deps.lease();
    const text = encodeSecret(value);
    // The write is idempotent, so it can be retried after an unknown outcome.
    const result = await twice(() =>
      this.#deps.etcd.txn({
        compare: leaseIsHeld(lease),
        success: [{ do: "put", key, value: text }],
        failure: [{ do: "range", key: leaseKey }],
      }),
    );
    if (!result.succeeded) requireLease(result.responses[0]?.kvs[0], lease);
  }

  async ensure(name: string, make: () => Json | Promise<Json>): Promise<Json> {
    const existing = await this.get(name);
    if (existing !== undefined) return existing;
    const key = secretKey(name);
    const lease = this.#deps.lease();
    const value = await make();
    const result = await twice(() =>
      this.#deps.etcd.txn({
        compare: [...leaseIsHeld(lease), { key, target: "create", result: "equal", revision: 0 }],
        success: [{ do: "put", key, value: encodeSecret(value) }],
        failure: [
          { do: "range", key: leaseKey },
          { do: "range", key },
        ],
      }),
    );
    if (result.succeeded) return value;
    const [leaseKv, secretKv] = result.responses.map((response) => response.kvs[0]);
    // The secret already exists, because another writer or this call's own first attempt has created it. Return the
    // stored value.
    if (secretKv) return verifiedValue(secretKv);
    requireLease(leaseKv, lease);
    throw new MicrocephError("INTERNAL", `the secret ${name} could not be stored in etcd`);
  }
}

function verifiedValue({ key, value }: Kv): Json {
  const secret = decodeSecret(value);
  if (secret === undefined) throw damagedError(key);
  return secret.value;
}

async function twice(attempt: () => Promise<TransactionResult>): Promise<TransactionResult> {
  try {
    return await attempt();
  } catch (error) {
    if (!isMicrocephError(error, "NO_QUORUM") && !isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    return attempt();
  }
}
