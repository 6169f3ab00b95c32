import { rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import type { Listing } from "../catalog.ts";
import type { Message } from "../restic/repository.ts";
import { tags } from "../restic/tags.ts";
import type { BackupSource, Saving } from "./make-backup.ts";
import { readTag } from "./save-directory.ts";
import { summaryOf } from "./summary.ts";

// A repair of the repository removes lost chunks without a trace. Each source therefore has a second, small snapshot with
// checksums, from which a restore learns what is missing and where the rest belongs.

/** The file to which the helper writes the checksums of the source that is being saved. */
export function checksumFile({ repository }: Pick<Saving, "repository">): string {
  return join(repository.workDirectory, "checksums");
}

/** The snapshot has neither the source's tag nor its identity, so that nothing takes it for the source's data. */
export async function saveChecksums(saving: Saving): Promise<Omit<Listing, "newestFile">> {
  let identity = "";
  const options = saving.restic.flatMap((option) => {
    const tag = /^--tag=(.*)/s.exec(option)?.[1];
    if (tag === undefined) return option.startsWith("--parent=") ? "--force" : option;
    if (!tag.startsWith(tags.identity(""))) return [];
    identity = tag;
    return `--tag=${tags.checksums(tag)}`;
  });
  const file = checksumFile(saving);
  const input = ["--stdin-filename=checksums", "--stdin-from-command", "--", "cat", file];
  let summary: Message | undefined;
  const onMessage = (message: Message): void => {
    if (message.message_type === "summary") summary = message;
  };
  await saving.repository.run({ argv: [...options, ...input] }, { onMessage });
  await rm(file);
  return { identity, snapshot: summaryOf(summary).snapshot };
}

/** restic counts a directory as unmodified only if its whole tree equals the parent's. */
const unchangedSummary = z.object({
  files_new: z.literal(0),
  files_changed: z.literal(0),
  dirs_new: z.literal(0),
  dirs_changed: z.literal(0),
  dirs_unmodified: z.number().positive(),
});

/** Adds the checksums to the backup of a directory. They are taken from restic's listing, so no file is read again. */
export function withFileSizes(source: BackupSource): BackupSource {
  return {
    ...source,
    save: async (saving) => {
      const { repository, listedParent } = saving;
      let summary: Message | undefined;
      const saved = await source.save({
        ...saving,
        onMessage: (message) => {
          if (message.message_type === "summary") summary = message;
          saving.onMessage(message);
        },
      });
      if (saved.stageEnd !== undefined) return saved;
      const isWhole = saved.unreadable === undefined;
      if (isWhole && listedParent?.sharesChecksums && unchangedSummary.safeParse(summary).success)
        return { ...saved, listing: listedParent.listing };
      const request = {
        restic: repository.restic("--no-lock"),
        snapshot: summaryOf(summary).snapshot,
        checksum_file: checksumFile(saving),
        tag: readTag,
      };
      const listed = await repository.run({ name: "backup.file_sizes:list_sizes", request });
      const newestFile = z.number().nullable().parse(listed);
      const checksums = await saveChecksums(saving);
      return isWhole && newestFile !== null ? { ...saved, listing: { ...checksums, newestFile } } : saved;
    },
  };
}
