import { z } from "zod";
import { time } from "../../../api/contract/shape.ts";
import type { DesiredServices } from "../../../control/services/daemon-kind.ts";
import type { KnowsMembers, WritesDocument } from "../../../node/member/member-roles.ts";
import { EntryKind } from "../../../state/document/entry-kind.ts";

// A restore takes no lock in the repository, so that it works on full and read-only media. Its member announces it in
// the document instead, and the runner deletes no data meanwhile. A member runs one restore at a time.

export const restoringEntry = new EntryKind({
  key: "backup.restoring.",
  schema: z.object({ url: z.string(), since: time }),
  merge: "observed",
});
/** A lost member never withdraws its announcement. */
const longestRestoreMs = 7 * 86_400_000;

export async function announceRestore<Result>(
  { self, document }: Pick<KnowsMembers, "self"> & Pick<WritesDocument, "document">,
  { url, now }: { readonly url: string; readonly now: number },
  restore: () => Promise<Result>,
): Promise<Result> {
  const id = self.toLowerCase();
  restoringEntry.put(document, { url, since: new Date(now).toISOString() }, id);
  try {
    return await restore();
  } finally {
    restoringEntry.remove(document, id);
  }
}

export function isBeingRestoredFrom(services: DesiredServices, url: string, now: number): boolean {
  return [...restoringEntry.all(services).values()].some(
    (restore) => restore.url === url && Math.abs(now - Date.parse(restore.since)) < longestRestoreMs,
  );
}
