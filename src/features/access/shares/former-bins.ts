import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { afterBinGrace } from "#features/storage/share-volumes/bin-lifetime.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { EntryKind, type WritesServices } from "#state/document/entry-kind.ts";

/** The recycle bin of a removed share whose files are kept, by the share's ID. It has a name if the ID does not follow from that. */
export const formerBinEntry = new EntryKind<{
  readonly fs: string;
  readonly seconds: number;
  readonly name?: string;
}>({
  key: "former-bin.",
  schema: z.object({ fs: z.string(), seconds: z.int().min(1), name: z.string().exactOptional() }),
  merge: "observed",
});

export function rememberBin(document: WritesServices, removed: ShareSettings): void {
  const { name, id, fs, recycleSeconds: seconds } = afterBinGrace(removed);
  formerBinEntry.put(
    document,
    seconds === undefined ? null : { fs, seconds, ...(id !== undefined && { name }) },
    idOfShare(removed),
  );
}

export function formerBinSeconds(services: DesiredServices, name: string, fs: string): number | undefined {
  const bins = [...formerBinEntry.all(services)].filter(([, bin]) => bin.fs === fs);
  return bins.find(([id, bin]) => (bin.name === undefined ? id : shareId(bin.name)) === shareId(name))?.[1]
    .seconds;
}
