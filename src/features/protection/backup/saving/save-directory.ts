import { relative, resolve } from "node:path/posix";
import { z } from "zod";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { type Sample, sample } from "../catalog.ts";
import type { Message, RunOptions } from "../restic/repository.ts";
import { exitCodeOf, exitCodes } from "../restic/restic-errors.ts";
import { unreadablePath } from "./long-paths.ts";
import type { Saved, Saving } from "./make-backup.ts";
import { summaryOf } from "./summary.ts";
import { mostUnreadable } from "./unreadable-files.ts";

/** These errors concern the mount, so that restic cannot even name the files that it has missed. */
const lostMount = /transport endpoint|connection abort/i;

const stageEnd = z.object({ end: z.string() });
const doubtfulFiles = z.object({ patterns: z.array(z.string()), bytes: z.number() });
/** Precedes the time at which every file of a snapshot had the stored contents. */
export const readTag = "read:";

export interface SavedDirectory extends Pick<RunOptions, "mount" | "cwd" | "signal"> {
  /** The absolute path under which restic sees the directory. */
  readonly directory: string;
  /** The directory's path in the snapshot. */
  readonly root: string;
  /** The rest of restic's command line, which names the directory. */
  readonly arguments: readonly string[];
  readonly excluded: readonly string[];
  readonly shares: string | null;
  /** If present, a file whose data is in none of these pools counts as unreadable. */
  readonly pools?: string[] | null;
}

/**
 * Stores a directory, or its next stage, and returns the files that restic could not read. restic cannot be told to read
 * single files again, so if the parent has files with doubtful times, a first run makes a parent without those files.
 */
export async function saveDirectory(saving: Saving, place: SavedDirectory): Promise<Saved> {
  const { repository, onMessage } = saving;
  const now = new Date().toISOString();
  const restic = [...saving.restic, `--tag=${readTag}${now}`];
  const parent = restic.find((option) => option.startsWith("--parent="))?.split("=")[1];
  if (parent === undefined || saving.listedParent !== undefined)
    return runRestic({ ...saving, restic }, place);
  const request = {
    restic: repository.restic("--no-lock"),
    parent,
    directory: place.directory,
    tag: readTag,
    now,
  };
  const { patterns, bytes } = doubtfulFiles.parse(
    await repository.run({ name: "backup.doubtful_files:find", request }),
  );
  if (patterns.length === 0) return runRestic({ ...saving, restic }, place);
  const { storedBytes } = saving.stage;
  const stage = { ...saving.stage, storedBytes: storedBytes === null ? null : storedBytes - bytes };
  // Without the source's tag and identity, nothing takes the first snapshot for a copy, and retention deletes it.
  const options = saving.restic
    .filter((option) => !/^--tag=(?!identity:)/.test(option))
    .map((option) => option.replace(/^--tag=identity:/, "$&parent-"))
    .concat(patterns.map((pattern) => `--exclude=${pattern}`));
  let first: Message | undefined;
  const onFirst = (message: Message): void => {
    if (message.message_type === "summary") first = message;
    else onMessage(message);
  };
  await runRestic({ ...saving, stage, restic: options, onMessage: onFirst }, place);
  const { snapshot, addedBytes } = summaryOf(first);
  const onSecond = (message: Message): void =>
    onMessage({ ...message, data_added: Number(message.data_added ?? 0) + addedBytes });
  return runRestic(
    { ...saving, stage, restic: [...restic, `--parent=${snapshot}`], onMessage: onSecond },
    place,
  );
}

async function runRestic(
  { repository, restic, stage, onMessage }: Saving,
  { directory, root, arguments: rest, excluded, shares, pools = null, ...place }: SavedDirectory,
): Promise<Saved> {
  const samples: Sample[] = [];
  const errors = new Map<string, string>();
  let staged: z.output<typeof stageEnd> | undefined;
  let totalBytes = 0;
  let hasLostMount = false;
  const onError = ({ item, error, during }: Message): void => {
    if (during !== "archival") return;
    const text = error?.message ?? "";
    const cause = text.slice(text.lastIndexOf(": ") + 1).trim();
    hasLostMount ||= lostMount.test(cause);
    if (errors.size <= mostUnreadable)
      errors.set(...unreadablePath(relative(directory, resolve(directory, item ?? "")), cause.slice(0, 200)));
  };
  const request = { restic: [...restic, ...rest], root, excluded: [...excluded], shares, stage };
  const scan = { pools, most_unreadable: mostUnreadable };
  try {
    await repository.run(
      { name: "backup.files:save", request: { ...request, ...scan } },
      {
        ...place,
        onError,
        onMessage: (message) => {
          if (message.message_type === "sample")
            samples.push(...(sample.array().safeParse([message]).data ?? []));
          else if (message.message_type === "lost")
            errors.set(...unreadablePath(message.item ?? "", message.message ?? ""));
          else if (message.message_type === "stage") staged = stageEnd.safeParse(message).data;
          else if (message.message_type === "estimate") totalBytes = Number(message.total_bytes);
          else onMessage({ ...message, total_bytes: totalBytes });
        },
      },
    );
  } catch (error) {
    const isInside = (path: string): boolean => path !== "" && path.split("/")[0] !== "..";
    const isStored =
      isMicrocephError(error, "BACKUP_INCOMPLETE") && exitCodeOf(error) === exitCodes.incomplete;
    const isListed = errors.size > 0 && errors.size <= mostUnreadable && [...errors.keys()].every(isInside);
    if (!isStored || !isListed || hasLostMount) throw error;
  }
  const unreadable = [...errors].map(([path, error]) => ({ path, error }));
  return {
    path: root,
    // A sample reads only the beginning of a file, so restic may still have failed to read that file.
    samples: samples.filter(
      ({ path }) => !unreadable.some((one) => `${path}/`.startsWith(`${root}/${one.path}/`)),
    ),
    ...(unreadable.length > 0 && { unreadable }),
    ...(staged !== undefined && { stageEnd: staged.end }),
  };
}
