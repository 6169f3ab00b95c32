// `cluster join` on a node that the cluster has already admitted without a token.

import { hashOfToken, tokenIdOf } from "../../../mesh/identity/token-proof.ts";
import { openTokens } from "../../../node/member/admission/token-use.ts";
import { namedMembers, osdsOf } from "../../../node/member/cluster-report.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import { acceptedBootstrap } from "./formed-cluster.ts";
import type { TokenContent } from "./join-tokens.ts";

/**
 * Whether this member may still take the name of a token. That is so in a cluster that formed before a script could
 * name its nodes, as long as the member has neither a given name nor an OSD.
 */
export function mayTakeName(cluster: KnowsMembers, name: string): boolean {
  return (
    acceptedBootstrap(cluster.journal.entries()) !== undefined &&
    cluster.document.view().labels[cluster.self]?.name === undefined &&
    osdsOf(cluster, cluster.self).length === 0 &&
    !namedMembers(cluster).some((member) => member.name === name || member.handle === name)
  );
}

/** Takes the token's name and marks the token as used. @returns false if this member knows no such unused token */
export function spendToken(
  { document, self }: Pick<MemberContext, "document" | "self">,
  { name, secret }: Pick<TokenContent, "name" | "secret">,
  now: number,
): boolean {
  const open = openTokens(document, name, now);
  const own = open.find(([id, { hash }]) => id === tokenIdOf(secret) && hash === hashOfToken(secret));
  if (own === undefined) return false;
  const [id, { at: _at, by: _by, ...token }] = own;
  document.setLabels(self, { name });
  document.setToken(id, { ...token, used: { peer: self, at: new Date(now).toISOString() } });
  for (const [other] of open) if (other !== id) document.setToken(other, null);
  return true;
}
