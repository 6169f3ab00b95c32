import { z } from "zod";
import { ofKinds } from "#ids/derived.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { isTokenProved } from "#mesh/identity/token-proof.ts";
import { approvalLifetimeMs } from "#mesh/membership/admission-plan.ts";
import type { PresentedToken } from "#mesh/membership/context.ts";
import { clockSkewMs } from "#state/document/approval-policy.ts";
import type { JoinToken } from "#state/document/cluster-document.ts";
import type { DocumentStore } from "#state/document/document-store.ts";
import { admitKind } from "#state/journal/members.ts";
import type { Entry } from "#state/journal/types.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";

/**
 * The node to which a join token is bound: the first node whose admission in the journal names the token. Merely
 * presenting a token does not bind it, because several nodes can present the same token at the same time, to members
 * that cannot reach each other.
 */
export function tokenHolder(
  id: string,
  uses: readonly PeerId[],
  admissions: readonly TokenAdmission[],
): PeerId | null {
  // Earlier releases did not record in the journal which token an admission used. Such an admission is matched by its
  // node instead: it counts if that node has presented the token.
  const byUse = ({ peer, token, abandoned }: TokenAdmission): boolean =>
    token === null && !abandoned && uses.includes(peer);
  return (admissions.find(({ token }) => token === id) ?? admissions.find(byUse))?.peer ?? null;
}

/** An admission in the journal. */
export interface TokenAdmission {
  readonly peer: PeerId;
  /** The ID of the token with which the node was admitted; null if none is recorded. */
  readonly token: string | null;
  readonly abandoned: boolean;
}

const admissionBody = z.object({ peer: z.custom<PeerId>(isPeerId), token: z.string().optional() });

/** The admissions in the journal, in the order in which they were opened. */
export function tokenAdmissions(entries: readonly Entry[]): TokenAdmission[] {
  return ofKinds(entries, admitKind).flatMap(({ body, state }): TokenAdmission[] => {
    const parsed = admissionBody.safeParse(body).data;
    if (parsed === undefined) return [];
    return [{ peer: parsed.peer, token: parsed.token ?? null, abandoned: state === "abandoned" }];
  });
}

/**
 * Whether a node that has proved possession of a token in the lobby may join. Only the first node to use a
 * token may join with it, and that node may repeat its request. While admission is closed, the token works only
 * for a node whose admission has already begun.
 */
export function honourToken(
  cluster: KnowsMembers & Pick<MemberContext, "document" | "options" | "wake">,
  peer: PeerId,
  shown: PresentedToken,
  now: number,
): boolean | "closed" {
  const { id } = shown;
  const versions = cluster.document.view().tokens[id] ?? [];
  const [token] = versions;
  if (token === undefined || !isRight(token, shown, cluster, peer)) return false;
  const boundPeer = tokenHolder(id, usersOf(versions), tokenAdmissions(cluster.journal.entries()));
  if (boundPeer !== null) return boundPeer === peer;
  if (token.used === null ? !isCurrent(token, now) : token.used.peer !== peer) return false;
  if (cluster.document.view().admission.mode === "closed") return "closed";
  if (token.used !== null) return true;
  const { at: _at, by: _by, ...unchanged } = token;
  cluster.document.setToken(id, { ...unchanged, used: { peer, at: new Date(now).toISOString() } });
  for (const [other] of openTokens(cluster.document, token.name, now)) cluster.document.setToken(other, null);
  // A token that the owner has issued after denying the node is the owner's later decision.
  const approval = cluster.document.view().approvals[peer];
  if (approval?.verdict === "deny" && Date.parse(approval.at) < Date.parse(token.at))
    cluster.document.forgetApproval(peer);
  if (!token.keepsName) cluster.document.setLabels(peer, { name: token.name });
  cluster.wake("token");
  return true;
}

/** The unused and unexpired tokens for a node name, with their IDs. */
export function openTokens(
  document: Pick<DocumentStore, "view">,
  name: string,
  now: number,
): [string, JoinToken][] {
  return Object.entries(document.view().tokens).flatMap(([id, [token]]): [string, JoinToken][] =>
    token?.name === name && token.used === null && isCurrent(token, now) ? [[id, token]] : [],
  );
}

/**
 * Whether a join token is valid now. A token with a creation time in the future is rejected too, because its issuer's
 * clock was wrong and the token would stay valid for too long.
 */
function isCurrent({ at, expiresAt }: JoinToken, now: number): boolean {
  return Date.parse(expiresAt) > now && Date.parse(at) - now <= clockSkewMs;
}

function isRight(
  { key }: JoinToken,
  shown: PresentedToken,
  { options, self }: Pick<MemberContext, "options" | "self">,
  joiner: PeerId,
): boolean {
  const scope = { cluster: options.cluster.id, joiner, member: self };
  return key !== undefined && isTokenProved(key, shown.proof, scope);
}

/** An approval that results from a token. `at` is the time of the token's use, in milliseconds since the epoch. */
export interface TokenVerdict {
  readonly verdict: "approve";
  readonly at: number;
  readonly token: string;
}

/**
 * The nodes that may join because they have presented a join token. If several nodes presented the same token, the
 * token counts for the node whose admission in the journal names it. Without such an admission, the token counts for
 * the node that presented it first. The permission expires after a day, as an operator's approval does.
 */
export function tokenVerdicts(
  document: Pick<DocumentStore, "view">,
  now: number,
  entries: readonly Entry[],
): Map<PeerId, TokenVerdict> {
  const verdicts = new Map<PeerId, TokenVerdict>();
  const admissions = tokenAdmissions(entries);
  for (const [token, versions] of Object.entries(document.view().tokens)) {
    const uses = versions.flatMap(({ used }) => (used === null ? [] : [used]));
    const boundPeer = tokenHolder(token, usersOf(versions), admissions) ?? uses[0]?.peer;
    const use = uses.find(({ peer }) => peer === boundPeer);
    if (use === undefined || now - Date.parse(use.at) >= approvalLifetimeMs) continue;
    verdicts.set(use.peer, { verdict: "approve", at: Date.parse(use.at), token });
  }
  return verdicts;
}

function usersOf(versions: readonly JoinToken[]): PeerId[] {
  return versions.flatMap(({ used }) => (used === null ? [] : [used.peer]));
}
