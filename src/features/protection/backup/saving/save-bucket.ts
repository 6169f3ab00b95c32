import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { nestedTask } from "#python/task.ts";
import { bucketRules, sample, sourceSettings } from "../catalog.ts";
import type { Layout } from "../contract.ts";
import { checksumFile, saveChecksums } from "./checksums.ts";
import type { BackupSource, Saved, Saving } from "./make-backup.ts";
import { messagesOf, saveParts } from "./save-parts.ts";
import { mostUnreadable, unreadableError } from "./unreadable-files.ts";

type Access = Readonly<Record<string, Json>>;

interface ReadBucket {
  readonly layout: Layout;
  /** Whether the user that can read every object already exists. */
  readonly hasReader: boolean;
  /** The gateways and the keys. With `withReader`, it creates that user. */
  readonly access: (withReader: boolean) => Promise<Access>;
  /** Like `access`, but with the keys from the beginning of the backup, which cost no program and may have been removed. */
  readonly listedAccess?: () => Access;
}

const archiveFile = "objects.tar";
const configuration = z.object({ rules: bucketRules, settings: sourceSettings });
const exported = configuration.extend({ sample });
const unreadableObjects = z.array(z.object({ path: z.string(), reason: z.string() }));

/** Stores a bucket with its owner's key, and with the reader's key once the gateway has denied a request. */
export function bucketSaver({ layout, hasReader, access, listedAccess }: ReadBucket): BackupSource["save"] {
  let withReader = hasReader;
  let hasRepeated = false;
  let isFirstAttempt = true;
  const saveInParts = async (saving: Saving, keys: Access): Promise<Saved> => {
    const { saved, end, messages } = await saveParts(
      saving,
      "backup.bucket_parts:save_bucket",
      "/objects",
      keys,
    );
    const unreadable = unreadableObjects
      .parse(messagesOf(messages, "unreadable"))
      .map(({ path, reason }) => ({ path, error: reason }));
    const needsReader = !withReader && messagesOf(messages, "denied")[0]?.count !== 0;
    withReader ||= needsReader;
    if (saved.stageEnd !== undefined) return saved;
    // As a stage, the snapshot is the parent of another attempt, which reads only the objects that it lacks.
    if (needsReader || (unreadable.length > 0 && !hasRepeated)) {
      hasRepeated = !needsReader;
      return { ...saved, stageEnd: end, isRepetition: true };
    }
    if (unreadable.length > mostUnreadable) throw unreadableError(unreadable);
    const { rules, settings } = configuration.parse(messagesOf(messages, "rules")[0]);
    return { ...saved, bucketRules: rules, settings, ...(unreadable.length > 0 && { unreadable }) };
  };
  const store = layout === "parts" ? saveInParts : saveArchive;
  const isDenial = (error: unknown): boolean => messageOf(error).includes("the S3 gateway answered HTTP 403");
  return async (saving) => {
    if (isFirstAttempt && listedAccess !== undefined) {
      isFirstAttempt = false;
      try {
        return await store(saving, listedAccess());
      } catch (error) {
        if (!isDenial(error)) throw error;
      }
    }
    try {
      return await store(saving, await access(withReader));
    } catch (error) {
      if (withReader || !isDenial(error)) throw error;
      withReader = true;
      return store(saving, await access(withReader));
    }
  };
}

async function saveArchive(saving: Saving, keys: Access): Promise<Saved> {
  const { repository, restic, onMessage } = saving;
  const path = `/${archiveFile}`;
  const resultFile = join(repository.workDirectory, "bucket.json");
  const files = { path, result_file: resultFile, checksum_file: checksumFile(saving) };
  const read = nestedTask({ name: "backup.bucket:export_bucket", request: { ...keys, ...files } });
  const argv = [...restic, `--stdin-filename=${archiveFile}`, "--stdin-from-command", "--", ...read.argv];
  await repository.run({ argv, env: read.env }, { onMessage });
  await saveChecksums(saving);
  const result = exported.parse(JSON.parse(await readFile(resultFile, "utf8")));
  return { path, samples: [result.sample], bucketRules: result.rules, settings: result.settings };
}
