// The document notes each revocation of a client's key, so that a rebuild of the monitors takes no such key from a backup.
import { hash, randomUUID } from "node:crypto";
import type { WritesDocument } from "#node/member/member-roles.ts";

type Settings = Readonly<Record<string, string>>;

const revocationPrefix = "revoked-key.";
const digestOf = (entity: string): string => hash("sha256", entity).slice(0, 32);

/** Call this before the key is replaced or removed, so that a crash cannot leave a revocation unrecorded. */
export function recordRevocation({ document }: WritesDocument, entity: string): void {
  document.setSetting(`${revocationPrefix}${digestOf(entity)}`, randomUUID());
}

export function isRevokedBetween(saved: Settings, current: Settings, entity: string): boolean {
  const name = `${revocationPrefix}${digestOf(entity)}`;
  return saved[name] !== current[name];
}
