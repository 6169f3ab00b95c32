import { randomUUID } from "node:crypto";
import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { generateIdentity } from "../identity/node-identity.ts";
import { LobbyHost } from "../lobby/lobby-host.ts";
import { lobbyVersion } from "../lobby/messages.ts";
import { protocolTimes } from "../membership/settings.ts";
import { type KeyUsage, keyUsageSchema } from "./duplicate-key.ts";

const kind = "key-probe";
const requestSchema = z.object({
  v: z.literal(lobbyVersion),
  kind: z.literal(kind),
  nonce: z.string().max(64),
  /** The sender's lobby port, so that the receiver can probe the sender in turn. */
  port: z.int().min(1).max(65_535),
});
export type KeyProbeRequest = z.infer<typeof requestSchema>;

/** Parses a key probe. Returns undefined for every other lobby request. */
export function parseKeyProbe(request: Json): KeyProbeRequest | undefined {
  return fieldsOf(request).kind === kind ? requestSchema.safeParse(request).data : undefined;
}

/**
 * Finds out whether another daemon holds this node's private key. The Noise handshake proves that the lobby at an
 * address holds the key. That lobby could be this daemon's own, reached through a second interface, NAT or a relay.
 * Each probe therefore carries a nonce, by which this daemon recognises its own probes.
 */
export class KeyProbe {
  readonly #self: PeerId;
  readonly #log: Logger;
  readonly #pendingNonces = new Set<string>();
  /** libp2p refuses a connection between two equal keys, so probes are sent with a temporary key. */
  #client: Promise<LobbyHost> | null = null;

  constructor(self: PeerId, deps: { readonly log: Logger }) {
    this.#self = self;
    this.#log = deps.log;
  }

  /** Returns null unless a different daemon answers at the address and proves that it holds this node's key. */
  async send(
    target: { readonly address: string; readonly port: number },
    ownPort: number,
  ): Promise<KeyUsage | null> {
    // Two clones of a running virtual machine can generate the same random UUID. Adding the time in nanoseconds keeps
    // their nonces distinct.
    const nonce = `${randomUUID()} ${process.hrtime.bigint()}`;
    this.#pendingNonces.add(nonce);
    try {
      this.#client ??= this.#startClient();
      const { reply } = await (await this.#client).ask(
        { address: target.address, port: target.port, expect: this.#self },
        { v: lobbyVersion, kind, nonce, port: ownPort },
        { deadlineMs: protocolTimes.requestTimeoutMs },
      );
      return keyUsageSchema.safeParse(fieldsOf(reply).holder).data ?? null;
    } catch (error) {
      this.#log.debug(
        { address: target.address, error: messageOf(error) },
        "could not confirm that another machine has this node's key",
      );
      return null;
    } finally {
      this.#pendingNonces.delete(nonce);
    }
  }

  isOwn({ nonce }: KeyProbeRequest): boolean {
    return this.#pendingNonces.has(nonce);
  }

  reply(request: KeyProbeRequest, own: KeyUsage): Json {
    return { v: lobbyVersion, holder: this.isOwn(request) ? null : own };
  }

  /** Cancels the probes that are in flight. */
  async stop(): Promise<void> {
    await (await this.#client)?.stop();
  }

  async #startClient(): Promise<LobbyHost> {
    const client = new LobbyHost(
      { identity: await generateIdentity(), listen: [], port: 0 },
      { handler: async () => null, log: this.#log },
    );
    await client.start();
    return client;
  }
}
