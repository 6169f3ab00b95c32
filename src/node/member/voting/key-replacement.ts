import type { Executor, Planner } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import type { EntryId } from "#ids/ids.ts";
import type { KeyPair } from "#mesh/identity/cluster-key.ts";
import { signKeyStep } from "#mesh/identity/succession.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import { expelledBy } from "../admission/expulsions.ts";
import { everyVoter, keyReplacedFor } from "../cluster-facts.ts";
import type { ReadsJournal } from "../member-roles.ts";

/** The maximum number of members that one decision lists. */
const mostRemoved = 1000;

/**
 * Replaces the cluster's key after the removal of a member that may know the key. Every voter knows the key, and a
 * member that is removed with `--revoke` may have taken the key from a backup. The cluster keeps its ID, and keeps
 * signing with its first key in addition to the new key. Members that have missed the replacement are therefore not
 * locked out.
 */
export function keyReplacementPlanner({ journal }: ReadsJournal): Planner {
  return async () => {
    const tombstones = journal.tombstones();
    if (tombstones.size === 0) return [];
    const entries = journal.entries();
    // Replacements run one at a time, because each new key is signed by the previous key.
    if (entries.some(({ kind, state }) => kind === replaceKeyKind && state === "open")) return [];
    const [voters, replaced] = [everyVoter(entries), keyReplacedFor(entries)];
    const revoked = expelledBy(entries);
    const gone = [...tombstones.values()]
      .filter(({ peer }) => (voters.has(peer) || revoked.has(peer)) && !replaced.has(peer))
      .slice(0, mostRemoved);
    if (gone.length === 0) return [];
    const removed = gone.map(({ peer }) => peer);
    const reason = `the cluster's signing key must be replaced, because removed members know it: ${gone.map(({ handle }) => handle).join(", ")}`;
    return [{ kind: replaceKeyKind, body: { removed }, agent: null, reason, lane: replaceKeyKind }];
  };
}

/**
 * The executor of the decision that replaces the cluster's signing key.
 * @param make returns the new key pair for a decision, after storing it in etcd. It must always return the same pair
 * for the same decision.
 * @param inUse returns the key pair that is being replaced
 */
export function keyReplacementExecutor(
  make: (entry: EntryId) => Promise<KeyPair>,
  inUse: () => Promise<KeyPair>,
): Executor {
  return async (entry) => {
    const { publicKey } = await make(entry.id);
    return done("the cluster's key was replaced", { step: signKeyStep(await inUse(), publicKey) });
  };
}
