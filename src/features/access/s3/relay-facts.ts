import { randomBytes } from "node:crypto";
import { z } from "zod";
import type { KeyValueStore } from "#control/services/deployment-record.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";

const tokenKey = "ceph/rgw-relay-token";

export const tokenDigest = z.string().regex(/^[0-9a-f]{64}$/);
export const maxObstacleLength = 500;

const schema = z.object({
  /** The SHA-256 digest of the member's token. */
  digest: tokenDigest,
  /** Also true while the member needs no relay, so that a new gateway or ingress never begins without one. */
  isUsable: z.boolean(),
  /** Why the member's relay does not work. */
  obstacle: z.string().max(maxObstacleLength).optional(),
});

export const relayFact: FactKind<z.infer<typeof schema>> = { key: "s3Relay", schema, isUrgent: true };

/** Whether the gateway of the member with these facts is reached through a relay. */
export function hasRelay(facts: NodeFacts | undefined): boolean {
  return readFact(relayFact, facts)?.isUsable === true;
}

/**
 * The handles of the gateways whose relays do not answer a member's ingress. Both haproxy's configuration and the
 * incident are derived from this fact, so that no relay is bypassed without a report.
 */
export const unreachableRelaysFact: FactKind<string[]> = {
  key: "unreachableRelays",
  schema: z.array(z.string().max(256)).max(1000),
  isUrgent: true,
};

export function unreachableRelays(facts: NodeFacts | undefined): readonly string[] {
  return readFact(unreachableRelaysFact, facts) ?? [];
}

/** The secret with which this node authenticates to relays. It is created at the first call. */
export function relayToken(memory: KeyValueStore): string {
  const stored = memory.get(tokenKey);
  if (typeof stored === "string") return stored;
  const token = randomBytes(16).toString("hex");
  memory.put(tokenKey, token);
  return token;
}
