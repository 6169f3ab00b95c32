import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { ClusterId, PeerId } from "../../ids/ids.ts";
import { verifyCertificate } from "../identity/certificate.ts";
import { proveToken, tokenIdOf } from "../identity/token-proof.ts";
import { helloReplySchema, lobbyVersion, plainReplySchema } from "../lobby/messages.ts";
import type { LobbyClient } from "./context.ts";
import { protocolTimes } from "./settings.ts";

export interface TokenPresentation {
  readonly lobbies: readonly { readonly address: string; readonly port: number }[];
  readonly cluster: ClusterId;
  readonly secret: string;
  /** Members can check a proof: then nobody is shown the secret itself. */
  readonly proved: boolean;
  /** Milliseconds since the epoch: certificates must be good still. */
  readonly at: number;
  readonly signal: AbortSignal;
}

export type TokenOutcome = "honoured" | "refused" | "closed" | "silent";

/**
 * Prove to members of its cluster that this node has a join token, one lobby after the other: only to one that has
 * shown its certificate on a connection with the same key. One that was removed has such a certificate, too: a proof is
 * of no use to it, and a token that was made by the release before has to be shown. `silent`: none answered that
 * understands it; `closed`: the cluster takes nobody in, and none said otherwise.
 */
export async function presentToken(
  lobby: LobbyClient,
  self: PeerId,
  { lobbies, cluster, secret, proved, at: now, signal }: TokenPresentation,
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
      const request = proved
        ? { v: lobbyVersion, kind: "token-proof", cluster, id: tokenIdOf(secret), proof }
        : { v: lobbyVersion, kind: "token", cluster, secret };
      const answer = await lobby.ask({ ...at, expect: peer }, request, call);
      const parsed = plainReplySchema.safeParse(answer.reply);
      if (answer.peer === peer && parsed.success && "ok" in parsed.data) return "honoured";
      // A member of the release before cannot check a proof: another one can.
      if (parsed.success && "error" in parsed.data && parsed.data.error === "unknown-kind") continue;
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
