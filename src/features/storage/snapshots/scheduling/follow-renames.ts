import { isDeepStrictEqual } from "node:util";
import { type KnowsHolds, pruningHolds } from "../holds.ts";
import type { ReachesSources } from "../sources.ts";
import { identify, locate } from "../storage-identity.ts";
import { parseTarget, targetText } from "../target.ts";
import { type Policy, policiesOf } from "./stored-policies.ts";

/**
 * The entries to store so that a policy stays with its image or file system. A policy moves to the storage's new name.
 * It also stays at the former name if other storage already has that name, because that is usually a replacement.
 * Policies whose storage has exchanged names move together, so that none prunes by another one's rule.
 */
export async function followRenames(
  cluster: ReachesSources & KnowsHolds,
  policy: Policy,
  signal: AbortSignal,
): Promise<Policy[]> {
  const node = cluster.deps.cephNode;
  const present = await identify(node, parseTarget(policy.target), signal);
  if (isDeepStrictEqual(present, policy.identity)) return [];
  const running = policiesOf(cluster.document.view().services).filter(({ keep }) => keep !== null);
  const arriving = running.filter(({ identity }) => present && isDeepStrictEqual(identity, present));
  const affected = new Map([policy, ...arriving].map((one) => [one.target, one]));
  const [moved, left]: [Policy[], Policy[]] = [[], []];
  for (const one of affected.values()) {
    const from = parseTarget(one.target);
    const successor = one === policy ? present : await identify(node, from, signal);
    if (isDeepStrictEqual(successor, one.identity)) continue;
    // A hold names the former name, so the snapshots of an unfinished restore would be pruned under the new name.
    if (pruningHolds(cluster, from).length > 0) return [];
    const to = one.identity && (await locate(node, from, one.identity, signal));
    if (successor !== undefined) left.push({ ...one, identity: successor });
    if (!to || targetText(to) === one.target) continue;
    if (successor === undefined) left.push({ ...one, keep: null });
    const target = targetText(to);
    const occupant = running.find((other) => other.target === target);
    // The owner has already set a policy for the new name.
    if (occupant && isDeepStrictEqual(occupant.identity ?? one.identity, one.identity)) continue;
    if (occupant && !affected.has(target)) affected.set(target, occupant);
    moved.push({ ...one, target, fs: to.kind === "fs" ? to.name : null });
  }
  // The new names come first, so that a crash between two writes leaves no storage without a policy.
  return [...moved, ...left.filter((one) => !moved.some(({ target }) => target === one.target))];
}
