import { z } from "zod";
import { time } from "../../api/contract/shape.ts";
import type { DesiredServices } from "../../control/services/daemon-kind.ts";
import type { KnowsMembers, WritesDocument } from "../../node/member/member-roles.ts";

// A restore takes no lock in the repository, so that it works on full and read-only media. Its member announces it in
// the document instead, and the runner deletes no data meanwhile. A member runs one restore at a time.

const announcement = z.object({ url: z.string(), since: time });
const keyPrefix = "backup.restoring.";
/** A lost member never withdraws its announcement. */
const longestRestoreMs = 7 * 86_400_000;

export async function announceRestore<Result>(
  { self, document }: Pick<KnowsMembers, "self"> & Pick<WritesDocument, "document">,
  { url, now }: { readonly url: string; readonly now: number },
  restore: () => Promise<Result>,
): Promise<Result> {
  const key = keyPrefix + self.toLowerCase();
  document.setService(key, { url, since: new Date(now).toISOString() });
  try {
    return await restore();
  } finally {
    document.setService(key, null);
  }
}

export function isBeingRestoredFrom(services: DesiredServices, url: string, now: number): boolean {
  return Object.entries(services).some(([key, value]) => {
    const restore = key.startsWith(keyPrefix) ? announcement.safeParse(value).data : undefined;
    return restore?.url === url && Math.abs(now - Date.parse(restore.since)) < longestRestoreMs;
  });
}
