import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { afterBinGrace } from "#features/storage/share-volumes/bin-lifetime.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { EntryKind, type WritesServices } from "#state/document/entry-kind.ts";

/** The recycle bin of a removed share whose files are kept, by the share's ID. */
export const formerBinEntry = new EntryKind<{ readonly fs: string; readonly seconds: number }>({
  key: "former-bin.",
  schema: z.object({ fs: z.string(), seconds: z.int().min(1) }),
  merge: "observed",
});

export function rememberBin(document: WritesServices, removed: ShareSettings): void {
  const { fs, recycleSeconds: seconds } = afterBinGrace(removed);
  formerBinEntry.put(document, seconds === undefined ? null : { fs, seconds }, idOfShare(removed));
}

export function formerBinSeconds(services: DesiredServices, name: string, fs: string): number | undefined {
  const former = formerBinEntry.get(services, shareId(name));
  return former?.fs === fs ? former.seconds : undefined;
}
