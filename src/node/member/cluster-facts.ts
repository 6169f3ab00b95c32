import { z } from "zod";
import type { QuorumMember } from "#ceph/plan/quorum.ts";
import { bootstrapBody, kinds, voterBody, voterOutBody } from "#control/decisions.ts";
import { changedNetworks } from "#control/monitors/networks.ts";
import { bootstrapOf, foundKind, originOf } from "#control/monitors/origin.ts";
import { renumberingOf } from "#control/monitors/renumber.ts";
import { ofKinds } from "#ids/derived.ts";
import { type EntryId, type Fsid, isPeerId, type PeerId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import { type KeyStep, keyStepSchema, maxSuccession } from "#mesh/identity/succession.ts";
import { compareNumbers } from "#state/journal/numbers.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import type { Entry } from "#state/journal/types.ts";
import type { MemberContext } from "./member-context.ts";
import type { ReadsJournal } from "./member-roles.ts";

export interface FoundBody {
  readonly founder: PeerId;
  readonly name: string;
  readonly publicNetwork: string;
  readonly clusterNetwork: string | null;
  readonly acceptors: readonly PeerId[];
  /** True if Ceph's daemons use only the msgr2 protocol. */
  readonly v2Only: boolean;
  /**
   * Whether the cluster announces its name on the LAN by default. False for clusters that an earlier version created.
   */
  readonly announcesName: boolean;
}

/** The body of the journal entry that created the cluster; null until that entry has arrived. */
export function foundingOf(entries: readonly Entry[]): FoundBody | null {
  const body = entries.find((entry) => entry.kind === foundKind)?.body;
  const { founder, name, publicNetwork, clusterNetwork, acceptors, v2Only, announcesName } = fieldsOf(body);
  if (!isPeerId(founder) || typeof name !== "string" || typeof publicNetwork !== "string") return null;
  return {
    founder,
    name,
    publicNetwork,
    clusterNetwork: typeof clusterNetwork === "string" ? clusterNetwork : null,
    acceptors: Array.isArray(acceptors) ? acceptors.filter(isPeerId) : [],
    v2Only: v2Only === true,
    announcesName: announcesName === true,
  };
}

const replacedBody = z.object({ removed: z.array(z.custom<PeerId>(isPeerId)) });
const replacedResult = z.object({ step: keyStepSchema });

function replacements(entries: readonly Entry[]): { readonly entry: EntryId; readonly step: KeyStep }[] {
  return ofKinds(entries, replaceKeyKind).flatMap(({ id, state, result }) => {
    if (state !== "done") return [];
    const parsed = replacedResult.safeParse(result).data;
    return parsed === undefined ? [] : [{ entry: id, step: parsed.step }];
  });
}

/** The last replacement of the cluster's key; null if the key has never been replaced. */
export function keyReplacementOf(
  entries: readonly Entry[],
): { readonly entry: EntryId; readonly publicKey: string } | null {
  const last = replacements(entries).at(-1);
  return last === undefined ? null : { entry: last.entry, publicKey: last.step.key };
}

/** The cluster's current public key: the latest replacement, or the original key if there was none. */
export function keyInUse({ journal, options }: ReadsJournal & Pick<MemberContext, "options">): string {
  return keyReplacementOf(journal.entries())?.publicKey ?? options.cluster.publicKey;
}

/**
 * The chain of the cluster's signing keys. Each step is a new key, signed by the key that it replaced. Only the latest
 * steps are returned, as many as fit into a lobby message.
 */
export function successionOf(entries: readonly Entry[]): KeyStep[] {
  return replacements(entries)
    .map(({ step }) => step)
    .slice(-maxSuccession);
}

/** The removed members for which the cluster's key was replaced, or is being replaced. */
export function keyReplacedFor(entries: readonly Entry[]): ReadonlySet<PeerId> {
  const made = ofKinds(entries, replaceKeyKind).filter(({ state }) => state !== "abandoned");
  return new Set(made.flatMap(({ body }) => replacedBody.safeParse(body).data?.removed ?? []));
}

/** Every member that has ever been a voter, and so has had the cluster's key. */
export function everyVoter(entries: readonly Entry[]): ReadonlySet<PeerId> {
  const founder = foundingOf(entries)?.founder;
  const later = ofKinds(entries, kinds.voter, recoveredKind).flatMap(
    ({ body }) => voterNamed.safeParse(body).data?.peer ?? [],
  );
  return new Set([...(founder === undefined ? [] : [founder]), ...later]);
}

/**
 * The networks that Ceph uses now. These are the networks that were chosen when the cluster was created, unless a later
 * decision has changed them or has renumbered the monitors.
 */
export function networksOf(
  entries: readonly Entry[],
): { readonly publicNetwork: string; readonly clusterNetwork: string | null } | null {
  return changedNetworks(entries) ?? renumberingOf(entries) ?? lateBootstrap(entries) ?? foundingOf(entries);
}

/**
 * The body of the decision that bootstrapped Ceph, if the cluster was first created without Ceph. That decision may
 * specify networks other than those chosen at the cluster's creation.
 */
function lateBootstrap(entries: readonly Entry[]): z.infer<typeof bootstrapBody> | undefined {
  return originOf(entries).deferCeph ? bootstrapBody.safeParse(bootstrapOf(entries)?.body).data : undefined;
}

/** The kind of the first journal entry after a recovery. */
/** The last decision that has rebuilt the monitors from the OSDs; null if they were never rebuilt. */
export function lastRebuildOf(entries: readonly Entry[]): EntryId | null {
  return ofKinds(entries, kinds.rebuild).findLast(({ state }) => state === "done")?.id ?? null;
}

export const recoveredKind = "cluster.recovered";
const recoveredBody = z.object({
  /** The only remaining voter. */
  peer: z.custom<PeerId>(isPeerId),
  generation: z.int(),
  lost: z.array(z.custom<PeerId>(isPeerId)),
});

/** The last recovery, with the remaining voter and the voters that were declared lost. */
export function recoveryOf(entries: readonly Entry[]): z.infer<typeof recoveredBody> | null {
  const last = ofKinds(entries, recoveredKind).findLast(({ state }) => state === "done");
  return last === undefined ? null : (recoveredBody.safeParse(last.body).data ?? null);
}

/**
 * The decisions about voters, in the order in which they were executed. A decision that was open during a recovery gets
 * a new decision number, so it sorts after the recovery although it was opened earlier.
 */
function voteEntries(entries: readonly Entry[]): Entry[] {
  return ofKinds(entries, kinds.voter, kinds.voterOut, recoveredKind).toSorted((a, b) =>
    compareNumbers(a.number, b.number),
  );
}

/** The members that were declared lost in the last recovery, and that have not become voters again since. */
export function lostForGood(entries: readonly Entry[]): ReadonlySet<PeerId> {
  const lost = new Set(recoveryOf(entries)?.lost);
  const votes = voteEntries(entries);
  const since = votes.findLastIndex(({ kind, state }) => kind === recoveredKind && state === "done");
  for (const { kind, state, body } of votes.slice(since + 1)) {
    const named = kind === kinds.voter && state === "done" ? voterNamed.safeParse(body).data : undefined;
    if (named !== undefined) lost.delete(named.peer);
  }
  return lost;
}

/**
 * Whether a member was removed, or is offline and declared dead or lost. No decision waits for such a member's
 * acknowledgement.
 */
export function isGoneForGood(
  peer: PeerId,
  facts: {
    readonly members: readonly Pick<QuorumMember, "peer" | "alive" | "leaving">[];
    readonly removed: ReadonlyMap<PeerId, unknown>;
    readonly lost: ReadonlySet<PeerId>;
  },
): boolean {
  if (facts.removed.has(peer)) return true;
  return facts.members.some(
    (one) => one.peer === peer && !one.alive && (one.leaving === "dead" || facts.lost.has(peer)),
  );
}

const voterNamed = voterBody.pick({ peer: true });

/**
 * The voters according to the journal: the founder, plus the voters that were added, minus those that were
 * removed. A recovery resets the list to the one remaining voter.
 */
export function votersOf(entries: readonly Entry[]): PeerId[] {
  const founder = foundingOf(entries)?.founder;
  const voters = new Set<PeerId>(founder === undefined ? [] : [founder]);
  for (const { kind, state, body } of voteEntries(entries)) {
    // An abandoned decision to add a voter counts as a removal, because abandoning it removes the member from etcd.
    // This matters if the decision was to replace the damaged etcd of an existing voter.
    const hasEnded = state === "done" || (state === "abandoned" && kind === kinds.voter);
    const named = hasEnded ? voterNamed.safeParse(body).data : undefined;
    if (named === undefined) continue;
    if (kind === kinds.voter && state === "done") voters.add(named.peer);
    if (kind === kinds.voter && state === "abandoned") voters.delete(named.peer);
    if (kind === kinds.voterOut) voters.delete(named.peer);
    if (kind === recoveredKind) {
      voters.clear();
      voters.add(named.peer);
    }
  }
  return [...voters];
}

/**
 * Whether the latest decision about this member's voter role removes the role, or is an abandoned attempt to
 * grant it.
 */
export function hasLostVoterRole(entries: readonly Entry[], peer: PeerId): boolean {
  const last = voteEntries(entries).findLast(({ kind, state, body }) => {
    if (kind === recoveredKind) return state === "done";
    const stands = state !== "abandoned" || kind === kinds.voter;
    return stands && voterNamed.safeParse(body).data?.peer === peer;
  });
  if (last?.kind === recoveredKind) return voterNamed.safeParse(last.body).data?.peer !== peer;
  return last?.kind === kinds.voterOut || last?.state === "abandoned";
}

/** The voters whose latest decision is a withdrawn removal. */
export function withdrawnRemovals(entries: readonly Entry[]): z.infer<typeof voterOutBody>[] {
  const votes = voteEntries(entries);
  if (!votes.some(({ kind, state }) => kind === kinds.voterOut && state === "abandoned")) return [];
  return votersOf(entries).flatMap((peer) => {
    const last = votes.findLast(({ body }) => voterNamed.safeParse(body).data?.peer === peer);
    return last?.kind === kinds.voterOut && last.state === "abandoned" ? [voterOutBody.parse(last.body)] : [];
  });
}

/**
 * The abandoned additions that are the latest decision about their handle. The handle is compared, because etcd knows
 * its members only by their handles.
 */
export function withdrawnAdditions(entries: readonly Entry[]): z.infer<typeof voterOutBody>[] {
  const latest = new Map<string, z.infer<typeof voterOutBody>>();
  for (const { kind, state, body } of voteEntries(entries)) {
    const named = voterOutBody.safeParse(body).data;
    if (named === undefined) continue;
    if (kind === kinds.voter && state === "abandoned") latest.set(named.handle, named);
    else latest.delete(named.handle);
  }
  return [...latest.values()];
}

/** The voters, and the members that an open decision is making voters. */
export function votersAndLearners(entries: readonly Entry[]): PeerId[] {
  const invited = ofKinds(entries, kinds.voter)
    .filter(({ state }) => state === "open")
    .flatMap(({ agent }) => (agent === null ? [] : [agent]));
  return [...new Set([...votersOf(entries), ...invited])];
}

/** Ceph's UUID; null until Ceph has been bootstrapped or adopted. */
export function fsidOf(entries: readonly Entry[]): Fsid | null {
  const done = entries.find((entry) => entry.kind === kinds.bootstrap && entry.state === "done");
  return done === undefined ? (originOf(entries).adopted?.fsid ?? null) : bootstrapBody.parse(done.body).fsid;
}
