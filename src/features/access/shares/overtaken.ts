import { isDeepStrictEqual } from "node:util";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isUserField, shareMerge } from "#features/storage/share-volumes/share-merge.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";

/**
 * Throws SHARE_CHANGED if a change would overwrite what another command has set since the change was requested. A job on
 * an isolated member waits for Ceph, and would otherwise undo the edits that reach it in the meantime.
 */
export function refuseOvertaken(requestedOn: Share, current: Share, changed: Share): void {
  const meanwhile = differingFields(requestedOn, current);
  const own = differingFields(current, changed);
  const collides = (field: string): boolean =>
    own.includes(field) ||
    (own.length > 0 && field === "directory") ||
    (own.includes("allUsers") && isUserField(field)) ||
    (field === "allUsers" && own.some(isUserField));
  if (!meanwhile.some(collides)) return;
  throw new MicrocephError(
    "SHARE_CHANGED",
    `the share ${current.name} was changed by another command while this change was waiting`,
    {
      data: { name: current.name },
    },
  );
}

function differingFields(a: Share, b: Share): string[] {
  const [left, right] = [shareMerge.split(a), shareMerge.split(b)];
  return Object.keys({ ...left, ...right }).filter((field) => !isDeepStrictEqual(left[field], right[field]));
}
