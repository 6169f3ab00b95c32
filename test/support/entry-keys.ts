// The keys under which released versions store their entries.
import { createHash } from "node:crypto";
import { shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { targetId } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { Target } from "#features/storage/snapshots/target.ts";

export const shareKey = (name: string) => `share.${shareId(name)}`;
export const exportKey = (pseudo: string) =>
  `nfs-export.${createHash("sha256").update(pseudo).digest("hex").slice(0, 32)}`;
export const policyKey = (target: Target) => `snapshot-policy.${targetId(target)}`;
export const holdKey = (job: string) => `snapshot-hold.${job}`;
export const outageKey = "snapshot-outage";
