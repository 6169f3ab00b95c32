import { z } from "zod";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import { hashOfToken, isTokenProved, tokenIdOf } from "../../mesh/identity/token-proof.ts";
import { approvalMs } from "../../mesh/membership/admission-plan.ts";
import type { ShownToken } from "../../mesh/membership/context.ts";
import { clockSkewMs } from "../../state/document/approval-policy.ts";
import type { JoinToken } from "../../state/document/cluster-document.ts";
import type { DocumentStore } from "../../state/document/document-store.ts";
import { admitKind } from "../../state/journal/members.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers } from "./member-roles.ts";

/**
 * The node that a token is bound to: the first one for which the journal has an admission by it. What is shown at the
 * same moment to members that do not hear of each other binds nothing.
 */
export function tokenHolder(
  id: string,
  uses: readonly PeerId[],
  admissions: readonly TokenAdmission[],
): PeerId | null {
  // A lease holder of the release before did not write down by which token it admitted someone.
  const byUse = ({ peer, token, abandoned }: TokenAdmission): boolean =>
    token === null && !abandoned && uses.includes(peer);
  return (admissions.find(({ token }) => token === id) ?? admissions.find(byUse))?.peer ?? null;
}

/** An admission as the journal has it. */
export interface TokenAdmission {
  readonly peer: PeerId;
  /** Id of the token by which it was reserved. */
  readonly token: string | null;
  readonly abandoned: boolean;
}

const admissionBody = z.object({ peer: z.custom<PeerId>(isPeerId), token: z.string().optional() });

/** In the order in which they were reserved. */
export function tokenAdmissions(entries: readonly Entry[]): TokenAdmission[] {
  return entries.flatMap(({ kind, body, state }): TokenAdmission[] => {
    const parsed = kind === admitKind ? admissionBody.safeParse(body).data : undefined;
    if (parsed === undefined) return [];
    return [{ peer: parsed.peer, token: parsed.token ?? null, abandoned: state === "abandoned" }];
  });
}

/**
 * A node proves in the lobby that it has a token. Whether it may join by it: the first one that does may, and may do so
 * again. While admission is closed it is bound to nobody who is not being taken in already.
 */
export function honourToken(
  cluster: KnowsMembers & Pick<MemberContext, "document" | "options" | "wake">,
  peer: PeerId,
  shown: ShownToken,
  now: number,
): boolean | "closed" {
  const id = "secret" in shown ? tokenIdOf(shown.secret) : shown.id;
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
  cluster.document.setLabels(peer, { name: token.name });
  cluster.wake("token");
  return true;
}

/** Tokens for this name that may still be used, with their ids. */
export function openTokens(
  document: Pick<DocumentStore, "view">,
  name: string,
  now: number,
): [string, JoinToken][] {
  return Object.entries(document.view().tokens).flatMap(([id, [token]]): [string, JoinToken][] =>
    token?.name === name && token.used === null && isCurrent(token, now) ? [[id, token]] : [],
  );
}

/** A token that is dated in the future would not expire when it should. */
function isCurrent({ at, expiresAt }: JoinToken, now: number): boolean {
  return Date.parse(expiresAt) > now && Date.parse(at) - now <= clockSkewMs;
}

function isRight(
  { hash, key }: JoinToken,
  shown: ShownToken,
  { options, self }: Pick<MemberContext, "options" | "self">,
  joiner: PeerId,
): boolean {
  if ("secret" in shown) return hash === hashOfToken(shown.secret);
  const scope = { cluster: options.cluster.id, joiner, member: self };
  return key !== undefined && isTokenProved(key, shown.proof, scope);
}

/** By a token, and since when (ms since the epoch). */
export interface TokenVerdict {
  readonly verdict: "approve";
  readonly at: number;
  readonly token: string;
}

/**
 * Who may join by a token. Of several that used one at the same moment it is the one that the journal has bound it to,
 * else the earliest. As an approval, a use that led to nothing lapses after a day.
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
    if (use === undefined || now - Date.parse(use.at) >= approvalMs) continue;
    verdicts.set(use.peer, { verdict: "approve", at: Date.parse(use.at), token });
  }
  return verdicts;
}

function usersOf(versions: readonly JoinToken[]): PeerId[] {
  return versions.flatMap(({ used }) => (used === null ? [] : [used.peer]));
}
