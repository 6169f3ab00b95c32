// A share can be renamed, so whatever stores a target stores the share's ID beside it.
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import type { ShareRef } from "#features/storage/share-volumes/share-schema.ts";
import { refOf, shareId, shareWithId, withId } from "#features/storage/share-volumes/stored-shares.ts";
import { parseTarget, type Target, targetText } from "./target.ts";

export interface TargetRecord {
  readonly target: string;
  /** Absent if it follows from the name in `target`. */
  readonly shareId?: string | undefined;
}

export function shareTarget(share: ShareRef): Target {
  return { kind: "share", ...refOf(share) };
}

export function recordOf(target: Target): { target: string; shareId?: string } {
  const id = target.kind === "share" ? target.id : undefined;
  return { target: targetText(target), ...(id !== undefined && { shareId: id }) };
}

/** A share that still exists gets its present name. */
export function storedTarget(services: DesiredServices, record: TargetRecord): Target {
  const target = parseTarget(record.target);
  if (target.kind !== "share") return target;
  const id = record.shareId ?? shareId(target.name);
  return shareTarget(shareWithId(services, id) ?? withId(target, id));
}
