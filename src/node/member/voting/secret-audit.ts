import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { keyOf } from "#ceph/config/keyring.ts";
import { bootstrapPayload } from "#control/decisions.ts";
import { rekeyedFor } from "#control/monitors/rekey.ts";
import type { Json } from "#ids/json.ts";
import type { EtcdApi, Kv } from "#state/etcd/etcd-api.ts";
import type { Damage } from "#state/journal/damage.ts";
import { secretKey, secretPrefix } from "#state/journal/keys.ts";
import { decodeSecret, encodeSecret, oneBitAway } from "#state/journal/secret-value.ts";
import { pathsOf } from "../../runtime-of.ts";
import { foundingOf, fsidOf, keyReplacementOf } from "../cluster-facts.ts";
import { cephSecret, clusterKeySecret } from "../genesis.ts";
import type { MemberContext } from "../member-context.ts";
import { type ClusterKeys, isIntactKey, successorSecret } from "./cluster-keys.ts";

type Member = Pick<MemberContext, "deps" | "handle" | "journal">;

export interface SecretFindings {
  readonly damage: readonly Damage[];
  /** The key that replaced the cluster's first key is not in etcd, and this node cannot derive it. */
  readonly isSuccessorLost: boolean;
}

const cephTimeoutMs = 3_000;

/** Checks the secrets in this voter's etcd against their checksums and public keys. */
export class SecretAudit {
  readonly #member: Member;
  readonly #etcd: EtcdApi;
  readonly #keys: ClusterKeys;
  /**
   * A cache of the results of `originalOf`, which verifies the text of a secret and corrects a flipped bit. The cache
   * keeps routine audits from examining unchanged secrets again.
   */
  #originals = new Map<string, string | null>();

  constructor(member: Member, etcd: EtcdApi, keys: ClusterKeys) {
    this.#member = member;
    this.#etcd = etcd;
    this.#keys = keys;
  }

  async check(signal: AbortSignal): Promise<SecretFindings> {
    // Read the journal before the secrets. A secret is always written before the journal record that needs it, so in
    // this order a new secret cannot appear to be missing.
    const entries = this.#member.journal.entries();
    const { kvs } = await this.#etcd.range(secretPrefix, { prefix: true, signal });
    const stored = new Map(kvs.map((kv) => [kv.key.slice(secretPrefix.length), kv]));
    const replacement = keyReplacementOf(entries);
    const successor = replacement && successorSecret(replacement.entry);
    const open = entries.filter(({ state }) => state === "open");
    const needed = new Set([
      ...(foundingOf(entries) === null ? [] : [clusterKeySecret]),
      ...(fsidOf(entries) === null ? [] : [cephSecret]),
      ...[...stored.keys()].filter(
        (name) => name === successor || open.some(({ id }) => name.endsWith(`-after-${id}`)),
      ),
    ]);
    const known = this.#originals;
    this.#originals = new Map();
    const damage: Damage[] = [];
    for (const name of new Set([...needed, ...stored.keys()])) {
      const kv = stored.get(name);
      let original = kv && (known.has(kv.value) ? known.get(kv.value) : originalOf(name, kv.value));
      if (kv !== undefined) this.#originals.set(kv.value, original ?? null);
      if (name === cephSecret && kv !== undefined && !decodeSecret(kv.value)?.hasChecksum) {
        original = (await this.#compareWithCeph(kv, signal)) ?? original;
      }
      if (kv !== undefined && original === kv.value) continue;
      const value = original ?? this.#fromMemory(name);
      if (value === null && !needed.has(name)) continue;
      const key = secretPrefix + name;
      damage.push({ key, repair: value === null ? null : () => this.#put(key, value, kv) });
    }
    if (successor === null || stored.has(successor)) return { damage, isSuccessorLost: false };
    // The successor key is missing from etcd, because etcd was rolled back. Write the key back if this node knows it.
    const derived = this.#fromMemory(successor);
    if (derived !== null) await this.#put(secretKey(successor), derived, undefined);
    return { damage, isSuccessorLost: derived === null };
  }

  #fromMemory(name: string): string | null {
    const key = this.#keys.knownSecret(name);
    return key === null ? null : encodeSecret({ ...key });
  }

  /**
   * Writes a secret to etcd, provided that the stored value has not changed since `kv` was read. If the secret was
   * missing (`kv` is undefined), the write is unconditional. That is safe, because the only missing secrets that are
   * written back are signing keys, which never change.
   */
  #put(key: string, value: string, kv: Kv | undefined): Promise<unknown> {
    return this.#etcd.txn({
      compare: kv === undefined ? [] : [{ key, target: "mod", result: "equal", revision: kv.modRevision }],
      success: [{ do: "put", key, value }],
      failure: [],
    });
  }

  /**
   * Checks Ceph's keys in etcd, which earlier versions stored without a checksum, against the keys with which this node
   * connects to Ceph. If the keys are equal, adds the checksum to the stored secret. If they differ by one bit, returns
   * the corrected value.
   */
  async #compareWithCeph(kv: Kv, signal: AbortSignal): Promise<string | undefined> {
    const { deps, handle, journal } = this.#member;
    const { access, commands } = deps.cephNode;
    if (!access || !commands || rekeyedFor(journal.entries(), "open").size > 0) return undefined;
    const path = join(pathsOf({ deps }).dataDir("mon", handle), "keyring");
    const monKey = keyOf(await readFile(path, "utf8").catch(() => ""), "mon.");
    if (monKey === undefined) return undefined;
    const inUse = { adminKey: access.adminKey, monKey };
    const isInUse = (text: string): boolean =>
      isDeepStrictEqual(cephKeysOf(decodeSecret(text)?.value), inUse);
    const isIntact = isInUse(kv.value);
    if (!isIntact && ![...oneBitAway(kv.value)].some(isInUse)) return undefined;
    const status = await commands.quorumStatus({ deadlineMs: cephTimeoutMs, signal }).catch(() => null);
    if (!status?.quorum.includes(handle)) return undefined;
    if (!isIntact) return encodeSecret(inUse);
    await this.#put(kv.key, encodeSecret(inUse), kv);
    return undefined;
  }
}

/**
 * Returns the text itself if it is intact. Otherwise returns the text as it was before a single bit flipped, if
 * that can be proven, or null.
 */
function originalOf(name: string, text: string): string | null {
  const isSigningKey = name.startsWith(clusterKeySecret);
  const isProven = (candidate: string): boolean => {
    const secret = decodeSecret(candidate);
    if (secret === undefined) return false;
    // A signing key counts as intact even without a checksum, if its public and private parts match. For example, a
    // flipped bit in the name of the checksum field makes the checksum seem absent, but leaves the key undamaged.
    return secret.hasChecksum || (isSigningKey && isIntactKey(name, secret.value));
  };
  if (isProven(text)) return text;
  if (!isSigningKey && cephKeysOf(decodeSecret(text)?.value) !== undefined) return text;
  for (const candidate of oneBitAway(text)) if (isProven(candidate)) return candidate;
  return null;
}

function cephKeysOf(value: Json | undefined): { adminKey: string; monKey: string } | undefined {
  return bootstrapPayload.safeParse(value).data;
}
