import { dirname, join } from "node:path";
import { z } from "zod";
import { counted } from "#ids/counted.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "../catalog.ts";
import type { Message, Repository } from "../restic/repository.ts";
import { exitCodeOf } from "../restic/restic-errors.ts";
import { type Snapshot, tags } from "../restic/tags.ts";
import type { Restoring } from "./restoring.ts";

/**
 * Chooses the snapshot to restore. `restic copy` and `restic repair` give a snapshot a new ID, and a repair can leave
 * the original beside it. The original is preferred if it has all its data, which a later backup may have stored again.
 */
export async function locateEntry(
  repository: Repository,
  entry: Entry,
  snapshots: readonly Snapshot[],
): Promise<Pick<Restoring, "entry" | "rewritten">> {
  const { snapshot: recorded, identity } = entry;
  const tagged = (tag: string): string[] =>
    snapshots.flatMap((one) => (one.tags.includes(tag) ? one.id : []));
  if (identity === undefined) return { entry };
  const original = snapshots.some(({ id }) => id === recorded) ? recorded : null;
  const candidates = [...new Set([...(original === null ? [] : [original]), ...tagged(identity)])];
  let snapshot = recorded;
  for (snapshot of candidates)
    if (snapshot === candidates.at(-1) || (await hasAllChunks(repository, snapshot))) break;
  if (snapshot === recorded) return { entry };
  const checksums = tagged(checksumsTagOf(entry));
  const rewritten = { recorded, original, checksums };
  return { entry: { ...entry, snapshot }, rewritten };
}

/** An unchanged copy of files uses the checksums of an older copy. */
export function checksumsTagOf({ listing, identity = "" }: Entry): string {
  return tags.checksums(listing?.identity ?? identity);
}

async function hasAllChunks(repository: Repository, snapshot: string): Promise<boolean> {
  try {
    await repository.read(["stats", "--mode=raw-data", snapshot]);
    return true;
  } catch (error) {
    if (exitCodeOf(error) !== 1) throw error;
    return false;
  }
}

type Located = Pick<Restoring, "repository" | "entry" | "rewritten">;

/** The ID that names an unfinished restore, so that the restore can continue after a repair of the repository. */
export function recordedId({ entry, rewritten }: Omit<Located, "repository">): string {
  return rewritten?.recorded ?? entry.snapshot;
}

function lossFile(located: Located): string {
  return join(dirname(located.repository.workDirectory), `lost-${recordedId(located)}.txt`);
}

/** What `backup/stored.py` needs to read and verify a source. */
export function storedRequest(located: Located): Record<string, Json> {
  const { repository, entry, rewritten } = located;
  return {
    restic: repository.restic("--no-lock"),
    snapshot: entry.snapshot,
    root: entry.path,
    layout: entry.layout ?? "single",
    bytes: entry.bytes,
    recorded: recordedId(located),
    original: rewritten?.original ?? null,
    checksums: [...(rewritten?.checksums ?? [])],
    loss_file: lossFile(located),
  };
}

const loss = z.object({ count: z.number(), first: z.array(z.string()), is_exact: z.boolean() });

function lossText({ count, first, is_exact }: z.output<typeof loss>, located: Located): string {
  const rest = count - first.length;
  const more = `${counted(rest, "further item")}, which ${lossFile(located)} lists on the restoring member`;
  const list = [...first, ...(rest > 0 ? [more] : [])].join(", ");
  switch (located.entry.definition.kind) {
    case "image":
      return `These parts of the image are lost, and read as zeros: ${list}.`;
    case "bucket":
      return [
        ...(count > 0 ? [`These objects are lost: ${list}.`] : []),
        ...(is_exact
          ? []
          : [
              "This backup has no checksums, so any object may be missing or wrong. Unless you gave --path, the keys therefore begin with unverified/.",
            ]),
      ].join(" ");
    default:
      return is_exact
        ? `These files and directories have lost data: ${list}. The remains of each file have the suffix .microceph-damaged, and their contents are displaced after the gap.`
        : "This backup has no checksums, so any file in that directory may be missing, or may lack a part of its contents.";
  }
}

/** Takes the helper's messages. A loss is stored before the source becomes visible, so that no crash hides it. */
export function recordingLoss(
  restoring: Located & Pick<Restoring, "remember" | "onMessage">,
): (message: Message) => void {
  return (message) => {
    if (message.message_type === "loss")
      restoring.remember({ loss: lossText(loss.parse(message), restoring) });
    else restoring.onMessage(message);
  };
}
