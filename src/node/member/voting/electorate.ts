import { AsyncLocalStorage } from "node:async_hooks";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import { ofKinds } from "#ids/derived.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import { resolveNode } from "../../resolve-node.ts";
import { requireNotExpelled } from "../admission/expulsions.ts";
import { askLeader } from "../ask-leader.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers, ReadsJournal } from "../member-roles.ts";
import { methods } from "../network/member-rpc.ts";

/** The kind of the decision that restricts which members may be voters. */
export const electorateKind = "quorum.electorate";
/**
 * The name of the setting that restricts which members may be voters. Its value is stored in the journal and not in the
 * document, because every member can write to the document.
 */
export const votersSetting = "voters";

const electorate = z.object({
  peers: z.array(z.custom<PeerId>(isPeerId, "not a PeerId")).max(1000).nullable(),
});

/** The member that forwarded the API request that is being handled; unset for a local request. */
export const relayedFor = new AsyncLocalStorage<PeerId>();

/** The members that may be voters; null if all members may. */
export function electorateOf(entries: readonly Entry[]): ReadonlySet<PeerId> | null {
  const last = ofKinds(entries, electorateKind).findLast(({ state }) => state !== "abandoned");
  const peers = electorate.safeParse(last?.body).data?.peers ?? null;
  return peers === null ? null : new Set(peers);
}

/**
 * Throws WISH_CONFLICT if one of these members is not allowed to be a voter. Such a member can never run a monitor, so
 * a request to place a monitor there would wait forever.
 */
export function requireElectable(
  { journal }: ReadsJournal,
  members: readonly { readonly id: PeerId; readonly name: string }[],
): void {
  const peers = electorateOf(journal.entries());
  const barred = peers === null ? undefined : members.find(({ id }) => !peers.has(id));
  if (barred === undefined) return;
  throw new MicrocephError("WISH_CONFLICT", `${barred.name} is not allowed to be a voter or run a monitor`, {
    hint: `To allow it, run \`microceph mesh setting set ${votersSetting} NODE1,NODE2,NODE3\` on a voter, and include ${barred.name} in the list.`,
    data: { node: barred.name },
  });
}

/** All settings of the cluster: the settings in the document, plus the setting `voters`. */
export function settingsOf(runtime: KnowsMembers): Record<string, string> {
  const { [votersSetting]: _, ...settings } = runtime.document.view().settings;
  const voters = votersNamed(runtime);
  return voters === undefined ? settings : { ...settings, [votersSetting]: voters };
}

/** The value of the setting `voters`: the handles of the members that may be voters. Undefined if all members may. */
export function votersNamed({ journal }: ReadsJournal): string | undefined {
  const peers = electorateOf(journal.entries());
  if (peers === null) return undefined;
  const named = [...journal.members()].flatMap(([peer, { handle }]) => (peers.has(peer) ? [handle] : []));
  return named.sort().join(",");
}

/**
 * Asks the leader to restrict the voter role. `value` is a comma-separated list of handles, or null to allow
 * all members. Throws SETTING_REFUSED unless the request comes from a voter, and NOT_FOUND for an unknown
 * member.
 */
export async function limitVoters(
  runtime: MemberContext,
  value: string | null,
  signal: AbortSignal,
): Promise<void> {
  requireVote(runtime, relayedFor.getStore() ?? runtime.self);
  // Identify members only by their handles. Display names are stored in the document, so any member could change a name
  // to have itself listed as a permitted voter.
  const members = [...runtime.journal.members()].map(([id, { handle }]) => ({ id, name: handle }));
  const peers = value?.split(",").map((name) => resolveNode(name.trim(), members).id) ?? null;
  const body = { peers };
  await askLeader(runtime, { method: methods.electorate, body, take: handleElectorate }, signal);
}

/** The leader's part of `limitVoters`. */
export async function handleElectorate(
  runtime: KnowsMembers & Pick<MemberContext, "voter">,
  from: PeerId,
  body: Json,
): Promise<void> {
  requireNotExpelled(runtime, from);
  const { peers } = electorate.parse(body);
  // A request is repeated if its reply is lost. Its first attempt may have succeeded, and cost the sender its voter role.
  const isInForce =
    peers !== null && isDeepStrictEqual(electorateOf(runtime.journal.entries()), new Set(peers));
  if (isInForce && !runtime.voters().includes(from)) return;
  requireVote(runtime, from);
  const by = runtime.journal.members().get(from)?.handle ?? "a voter";
  const reason =
    peers === null
      ? `any member is allowed to be a voter, as requested by ${by}`
      : `the voter role is restricted to ${counted(peers.length, "member")}, as requested by ${by}`;
  await runtime.voter.decide({ kind: electorateKind, body: { peers }, agent: null, reason });
}

/** Throws SETTING_REFUSED unless the member is a voter. */
export function requireVote(runtime: KnowsMembers, from: PeerId): void {
  if (runtime.voters().includes(from)) return;
  const voters = runtime.voters().flatMap((peer) => runtime.journal.members().get(peer)?.handle ?? []);
  throw new MicrocephError(
    "SETTING_REFUSED",
    `only a voter can change which members are allowed to be voters: run this command on ${voters.sort().join(" or ")}`,
  );
}
