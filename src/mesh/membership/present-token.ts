import { isMicrocephError } from "#errors/microceph-error.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import { verifyCertificate } from "../identity/certificate.ts";
import { proveToken, tokenIdOf } from "../identity/token-proof.ts";
import { helloReplySchema, lobbyVersion, plainReplySchema } from "../lobby/messages.ts";
import type { LobbyClient } from "./context.ts";
import { protocolTimes } from "./settings.ts";

export interface TokenPresentation {
  readonly lobbies: readonly { readonly address: string; readonly port: number }[];
  readonly cluster: ClusterId;
  readonly secret: string;
  /** The current time in epoch milliseconds. A member's certificate must be unexpired at this time. */
  readonly at: number;
  readonly signal: AbortSignal;
}

export type TokenOutcome = "honoured" | "refused" | "closed" | "silent";

/**
 * Presents a join token to the members of the token's cluster, trying one lobby after the other. The token is presented
 * only to a peer that has shown its own certificate of that cluster.
 *
 * This node sends a proof, which is a signature made with the token, and never the secret. A removed member may still
 * have a valid certificate, and so may receive a proof. The removed member cannot reuse the proof, because the proof
 * names both the joining node and the receiver.
 *
 * Returns `silent` if no member answered. Returns `closed` if no member accepted the token
 * and a member reported that admission is closed.
 */
export async function presentToken(
  lobby: LobbyClient,
  self: PeerId,
  { lobbies, cluster, secret, at: now, signal }: TokenPresentation,
): Promise<TokenOutcome> {
  let outcome = "silent" as TokenOutcome;
  for (const at of lobbies) {
    const call = { deadlineMs: protocolTimes.requestTimeoutMs, signal };
    try {
      const { peer, reply } = await lobby.ask(at, { v: lobbyVersion, kind: "hello" }, call);
      const hello = helloReplySchema.safeParse(reply);
      const certificate = hello.success ? hello.data.certificate : null;
      const expected = { cluster, peer, at: now };
      if (certificate === null || verifyCertificate(certificate, expected) === undefined) continue;
      const proof = proveToken(secret, { cluster, joiner: self, member: peer });
      const request = { v: lobbyVersion, kind: "token-proof", cluster, id: tokenIdOf(secret), proof };
      const answer = await lobby.ask({ ...at, expect: peer }, request, call);
      const parsed = plainReplySchema.safeParse(answer.reply);
      if (answer.peer === peer && parsed.success && "ok" in parsed.data) return "honoured";
      const isClosed =
        parsed.success && "refused" in parsed.data && parsed.data.refused === "admission-closed";
      outcome = isClosed || outcome === "closed" ? "closed" : "refused";
    } catch (error) {
      if (signal.aborted) throw error;
      if (!isMicrocephError(error)) throw error;
    }
  }
  return outcome;
}
