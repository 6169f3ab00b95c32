import { hkdfSync } from "node:crypto";
import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { EntryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import {
  type ClusterKey,
  clusterIdOf,
  isKeyPair,
  type KeyPair,
  keyPairFrom,
} from "#mesh/identity/cluster-key.ts";
import { damagedError } from "#state/journal/damage.ts";
import type { Decider } from "#state/journal/decider.ts";
import { secretKey } from "#state/journal/keys.ts";
import { keyReplacementOf } from "../cluster-facts.ts";
import { clusterKeySecret } from "../genesis.ts";
import type { MemberContext } from "../member-context.ts";

type Secrets = Pick<Decider<ClusterKey>, "getSecret" | "ensureSecret">;

const keyPairSchema = z.object({ publicKey: z.string(), privateKey: z.string() });
const clusterKeySchema = keyPairSchema.extend({ id: z.string() });

/** The name of the secret in etcd that holds the successor key that the decision `entry` created. */
export const successorSecret = (entry: EntryId): string => `${clusterKeySecret}-after-${entry}`;

/**
 * Whether a stored signing key is undamaged: its public key must match its private key, and the cluster's first key
 * must also match the cluster ID. This check works for keys that earlier versions stored without a checksum.
 */
export function isIntactKey(name: string, secret: Json | undefined): boolean {
  const pair = keyPairSchema.safeParse(secret).data;
  if (pair === undefined || !isKeyPair(pair)) return false;
  return (
    name !== clusterKeySecret || clusterKeySchema.safeParse(secret).data?.id === clusterIdOf(pair.publicKey)
  );
}

function verifiedKey(name: string, secret: Json | undefined): Json | undefined {
  if (!isIntactKey(name, secret)) throw damagedError(secretKey(name));
  return secret;
}

/** A voter's access to the cluster's signing key and to the key that replaced it. Both are stored in etcd. */
export class ClusterKeys {
  readonly #member: MemberContext;
  readonly #secrets: Secrets;
  readonly #onKey: () => void;
  #first: ClusterKey | null = null;
  /** The key that replaced the original key, with the decision that created it. */
  #successor: { readonly entry: EntryId; readonly pair: KeyPair | null } | null = null;
  #reading: Promise<void> | null = null;

  /**
   * `onKey` is called after the cluster's signing key has been read from etcd. Decisions can be signed from then on.
   */
  constructor(member: MemberContext, secrets: Secrets, onKey: () => void) {
    this.#member = member;
    this.#secrets = secrets;
    this.#onKey = onKey;
  }

  /**
   * Whether the cluster's first signing key is in memory. If that key or its current successor is not, this method also
   * starts to read the keys from etcd in the background.
   */
  isHere(): boolean {
    const { options, journal, deps } = this.#member;
    if (this.#first === null && options.founded !== null) this.#first = options.founded.key;
    const replacement = keyReplacementOf(journal.entries());
    if (this.#first === null || this.#successor?.entry !== replacement?.entry) {
      this.#reading ??= this.read()
        .then(() => this.#onKey())
        .catch((error) =>
          deps.log.debug({ error: messageOf(error) }, "could not read the cluster's signing key"),
        )
        .finally(() => {
          this.#reading = null;
        });
    }
    // The cluster's first key is enough, even if the successor key has not been read yet. A certificate that is issued
    // meanwhile lacks the successor key's signature, and the member that receives it renews it later.
    return this.#first !== null;
  }

  /** Like `key`, but first reads the key from etcd if it is not in memory or was replaced. */
  async read(): Promise<ClusterKey> {
    if (this.#first === null) {
      const secret = await this.#secrets.getSecret(clusterKeySecret);
      this.#first = clusterKeySchema.parse(verifiedKey(clusterKeySecret, secret)) as ClusterKey;
    }
    const replacement = keyReplacementOf(this.#member.journal.entries());
    if (replacement === null) this.#successor = null;
    else if (this.#successor?.entry !== replacement.entry || this.#successor.pair === null) {
      // If the successor key was missing at the last read, it is read again. The voter that derived the key may have
      // written it back to etcd since then.
      const { entry, publicKey } = replacement;
      const name = successorSecret(entry);
      const stored = await this.#secrets.getSecret(name);
      const pair =
        stored === undefined ? this.#derive(entry) : keyPairSchema.parse(verifiedKey(name, stored));
      // A missing successor key is only logged, because decisions can still be signed with the first key. Certificates
      // then lack the successor key's signature.
      if (pair.publicKey !== publicKey && this.#successor?.entry !== entry)
        this.#member.deps.log.error({ entry }, "the cluster's new key is missing from the secret store");
      this.#successor = { entry, pair: pair.publicKey === publicKey ? pair : null };
    }
    return this.key();
  }

  /** The key in memory. Throws NO_QUORUM until the key has been read from etcd. */
  key(): ClusterKey {
    if (this.#first === null)
      throw new MicrocephError("NO_QUORUM", "this node has not received the cluster's key yet");
    const successor = this.#successor?.pair ?? null;
    return successor === null ? this.#first : { ...this.#first, successor };
  }

  /** Creates and stores the new key of a key replacement. Every call for the same decision returns the same key. */
  async successorBy(entry: EntryId): Promise<KeyPair> {
    const name = successorSecret(entry);
    const secret = await this.#secrets.ensureSecret(name, () => ({ ...this.#derive(entry) }));
    return keyPairSchema.parse(verifiedKey(name, secret));
  }

  /**
   * The signing key that the etcd secret `name` should contain. Null unless this node has that key in memory or can
   * derive it.
   */
  knownSecret(name: string): KeyPair | null {
    if (name === clusterKeySecret) return this.#first;
    const replacement = keyReplacementOf(this.#member.journal.entries());
    if (replacement === null || name !== successorSecret(replacement.entry)) return null;
    const pairs = [this.#successor?.pair, this.#derive(replacement.entry)];
    return pairs.find((pair) => pair?.publicKey === replacement.publicKey) ?? null;
  }

  /**
   * Derives the successor key for the key replacement decision `entry`. The seed is this node's private key, which no
   * other member and no backup has. The derivation is deterministic, so that the key can be recovered: if this node
   * created the successor key as the leader and is later rolled back to an earlier snapshot, it derives the same key
   * again.
   */
  #derive(entry: EntryId): KeyPair {
    const { options, journal } = this.#member;
    const purpose = `cluster-key-successor ${entry} ${journal.entry(entry)?.openedAt}`;
    const seed = hkdfSync("sha256", options.identity.privateKey.raw, options.cluster.id, purpose, 32);
    return keyPairFrom(new Uint8Array(seed));
  }
}
