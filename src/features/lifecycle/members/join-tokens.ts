import { hash, randomBytes } from "node:crypto";
import { z } from "zod";
import type { ReplyOf } from "#api/contract/endpoint.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { hostPort } from "#ids/host-port.ts";
import { type ClusterId, isClusterId, type PeerId } from "#ids/ids.ts";
import { shellWord } from "#ids/shell-word.ts";
import { hashOfToken, tokenIdOf, tokenPublicKey } from "#mesh/identity/token-proof.ts";
import { openTokens } from "#node/member/admission/token-use.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { nearestFirst } from "#node/network/interface-facts.ts";
import { parsePeer } from "#node/network/static-peers.ts";
import { nodeSigner } from "#node/node-signature.ts";
import type { DocumentStore } from "#state/document/document-store.ts";
import type { clusterEndpoints, ShownTokenReply } from "./contract.ts";

/** Most bytes of a token as text. */
export const maxTokenLength = 2048;
const maxAddresses = 8;

/** What a token says to the node that is given it. */
const contentSchema = z.object({
  v: z.literal(1),
  cluster: z.custom<ClusterId>(isClusterId, "not a cluster id"),
  name: z.string().min(1).max(63),
  /** Lobbies of members. */
  at: z.array(z.string().max(80)).min(1).max(maxAddresses),
  secret: z.string().regex(/^[A-Za-z0-9_-]{22,64}$/),
  /** Only 0.4.0 reads this field. Without it, a joining node of 0.4.0 would send the secret instead of a proof. */
  proved: z.literal(true).optional(),
  /** The node keeps its own name, and `name` only identifies the token. */
  keepsName: z.literal(true).optional(),
});
export type TokenContent = z.infer<typeof contentSchema>;

/** Throws USAGE: not a token of ours, or damaged. */
export function readToken(text: string): TokenContent {
  try {
    if (text.length > maxTokenLength) throw new RangeError("too long");
    return contentSchema.parse(JSON.parse(Buffer.from(text.trim(), "base64url").toString("utf8")));
  } catch (cause) {
    throw new MicrocephError(
      "USAGE",
      "the token is invalid or incomplete: copy the whole output of `microceph cluster add NAME`",
      {
        cause,
      },
    );
  }
}

export function writeToken(content: TokenContent): string {
  return Buffer.from(JSON.stringify(contentSchema.parse(content))).toString("base64url");
}

type Issuer = KnowsMembers & Pick<MemberContext, "document" | "options" | "publicNetwork">;
type IssuedToken = ReplyOf<typeof clusterEndpoints.issueToken>;

interface TokenRequest extends Pick<TokenContent, "name" | "keepsName"> {
  readonly seconds: number;
  readonly now: number;
}

/** Creates the token of a pasted line. Each line has its own token, which is valid for as long as the line. */
export function inviteMachine(cluster: Issuer, now: number): IssuedToken {
  const name = `line-${randomBytes(4).toString("hex")}`;
  return issueToken(cluster, { name, keepsName: true, seconds: 3600, now });
}

/**
 * Make a token by which one node joins under a name; asked again, this member gives the same one while half of the time
 * is left. Another member gives its own; the first that is used ends the others. What is remembered of it is a hash.
 * That of a member that is there lets nobody in: its own `cluster join` sees that all is done. Throws NAME_TAKEN where
 * a member that is away has this name.
 */
export function issueToken(cluster: Issuer, { name, seconds, now, ...kind }: TokenRequest): IssuedToken {
  const issued = (secret: string, expires_at: string) => {
    const { id } = cluster.options.cluster;
    const at = lobbiesOf(cluster);
    const token = writeToken({ v: 1, cluster: id, name, secret, proved: true, at, ...kind });
    return { name, token, expires_at };
  };
  const member = namedMembers(cluster).find((one) => one.name === name || one.handle === name);
  if (member?.alive === false) {
    const text = `an offline member is already named ${name}: if that host was reinstalled and still has its disks, admit it under another name, and then run \`microceph cluster take-back ${shellWord(name)}\`; to replace it with another host, first run \`microceph cluster remove ${shellWord(name)} --dead\``;
    throw new MicrocephError("NAME_TAKEN", text, { data: { name } });
  }
  for (const [id, { expiresAt }] of openTokens(cluster.document, name, now)) {
    const secret = secretOf(cluster, name, expiresAt);
    if (tokenIdOf(secret) !== id) continue;
    if (Date.parse(expiresAt) - now >= (seconds * 1000) / 2) return issued(secret, expiresAt);
    cluster.document.setToken(id, null);
  }
  forgetOld(cluster.document, now);
  const expiresAt = new Date(now + seconds * 1000).toISOString();
  const secret = secretOf(cluster, name, expiresAt);
  if (member === undefined) {
    const remembered = { hash: hashOfToken(secret), key: tokenPublicKey(secret) };
    cluster.document.setToken(tokenIdOf(secret), { name, ...kind, ...remembered, expiresAt, used: null });
  }
  return { ...issued(secret, expiresAt), ...(member !== undefined && { is_member: true }) };
}

/** Only the member that makes a token can make it again: its secret is a signature with the node's own key. */
function secretOf({ options }: Pick<MemberContext, "options">, name: string, expiresAt: string): string {
  const text = `microceph\0join-token\0${options.cluster.id}\0${name}\0${expiresAt}`;
  const signature = nodeSigner(options.identity)(Buffer.from(text));
  return hash("sha256", signature, "buffer").subarray(0, 24).toString("base64url");
}

/** Milliseconds for which a token that has admitted a node is listed after its end. */
const keptMs = 30 * 86_400_000;

function forgetOld(document: DocumentStore, now: number): void {
  for (const [id, [token]] of Object.entries(document.view().tokens)) {
    if (token === undefined) continue;
    // The web page creates a token whenever it shows a line.
    const isUnusedLine = token.keepsName && token.used === null;
    if (now - Date.parse(token.expiresAt) > (isUnusedLine ? 0 : keptMs)) document.setToken(id, null);
  }
}

/** Where members answer who knock: this one's addresses, the best one of each other, then whatever has room. */
function lobbiesOf(cluster: KnowsMembers & Pick<MemberContext, "publicNetwork">): string[] {
  const { document, self, journal } = cluster;
  const { nodes } = document.view();
  const lobbies = (peer: PeerId): string[] => {
    const facts = nodes[peer];
    if (facts === undefined) return [];
    const addresses = nearestFirst(facts.addresses, cluster.publicNetwork());
    return addresses.map((address) => hostPort(address, facts.lobbyPort));
  };
  const own = lobbies(self);
  const others = [...journal.members().keys()].filter((peer) => peer !== self).map(lobbies);
  const best = others.flatMap(([first]) => first ?? []);
  const all = [...own.slice(0, maxAddresses / 2), ...best, ...own, ...others.flat()];
  return [...new Set(all)].slice(0, maxAddresses);
}

/** Those that may still be used, and those that were. */
export function listTokens(document: Pick<DocumentStore, "view">): ShownTokenReply[] {
  return Object.values(document.view().tokens)
    .flatMap(([token]) => (token === undefined ? [] : [token]))
    .map(({ name, expiresAt, used }) => ({ name, expires_at: expiresAt, used_by: used?.peer ?? null }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Revoke an unused token. Throws NOT_FOUND. */
export function revokeToken(cluster: Pick<MemberContext, "document">, name: string, now: number): void {
  const found = openTokens(cluster.document, name, now);
  if (found.length === 0)
    throw new MicrocephError("NOT_FOUND", `there is no token for ${name} to revoke`, {
      hint: "Run `microceph cluster token list` to see the tokens.",
    });
  for (const [id] of found) cluster.document.setToken(id, null);
}

/** The lobbies that a token names, for who is to knock there. */
export function lobbiesIn({ at }: TokenContent, defaultPort: number): { address: string; port: number }[] {
  return at.map((text) => parsePeer(text, defaultPort));
}
