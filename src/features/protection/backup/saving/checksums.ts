import { rm } from "node:fs/promises";
import { join } from "node:path";
import { tags } from "../restic/tags.ts";
import type { BackupSource, Saving } from "./make-backup.ts";

// A repair of the repository removes lost chunks without a trace. Each source therefore has a second, small snapshot with
// checksums, from which a restore learns what is missing and where the rest belongs.

/** The file to which the helper writes the checksums of the source that is being saved. */
export function checksumFile({ repository }: Pick<Saving, "repository">): string {
  return join(repository.workDirectory, "checksums");
}

/** The snapshot has neither the source's tag nor its identity, so that nothing takes it for the source's data. */
export async function saveChecksums(saving: Saving): Promise<void> {
  const options = saving.restic.flatMap((option) => {
    const tag = /^--tag=(.*)/s.exec(option)?.[1];
    if (tag === undefined) return option.startsWith("--parent=") ? "--force" : option;
    return tag.startsWith(tags.identity("")) ? `--tag=${tags.checksums(tag)}` : [];
  });
  const file = checksumFile(saving);
  const input = ["--stdin-filename=checksums", "--stdin-from-command", "--", "cat", file];
  await saving.repository.run({ argv: [...options, ...input] });
  await rm(file);
}

/** Adds the checksums to the backup of a directory. They are taken from restic's listing, so no file is read again. */
export function withFileSizes(source: BackupSource): BackupSource {
  return {
    ...source,
    save: async (saving) => {
      const { repository } = saving;
      let snapshot = "";
      const saved = await source.save({
        ...saving,
        onMessage: (message) => {
          if (message.message_type === "summary") snapshot = String(message.snapshot_id);
          saving.onMessage(message);
        },
      });
      if (saved.stageEnd !== undefined) return saved;
      const request = {
        restic: repository.restic("--no-lock"),
        snapshot,
        checksum_file: checksumFile(saving),
      };
      await repository.run({ name: "backup.file_sizes:list_sizes", request });
      await saveChecksums(saving);
      return saved;
    },
  };
}
