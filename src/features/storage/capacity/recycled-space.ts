import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { EntryKind } from "#state/document/entry-kind.ts";

/** The size of a share's recycle bin as the leader has last measured it, by the share's ID. */
export const binSizeEntry = new EntryKind<{ readonly bytes: number }>({
  key: "recycle-bin.",
  schema: z.object({ bytes: z.number() }),
  merge: "observed",
});

export function recycledBytes(services: DesiredServices): number {
  return [...binSizeEntry.all(services).values()].reduce((sum, { bytes }) => sum + bytes, 0);
}
