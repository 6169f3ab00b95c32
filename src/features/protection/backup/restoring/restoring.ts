import { z } from "zod";
import type { CephWork } from "#node/define-job.ts";
import type { Entry } from "../catalog.ts";
import type { Message, Repository } from "../restic/repository.ts";

/**
 * What a restore stores before it makes a source visible. After a crash, the restore would otherwise take its own result
 * for the user's data, and restore a second copy beside it.
 */
export const checkpoint = z.object({
  /** The complete image or bucket that is about to be published. */
  name: z.string().optional(),
  /** The directory that the complete files are about to become, or "" for the source's own directory. */
  directory: z.string().optional(),
  /** The sources that the restore may create, because they did not exist when it began. */
  missing: z.array(z.string()).optional(),
  /** True once the restore has begun to create the share. */
  createsShare: z.boolean().optional(),
  /** Sentences that name what a repair of the repository has removed from the source. */
  loss: z.string().optional(),
  /** What the user has to know about the restored source. */
  notes: z.array(z.string()).optional(),
});
export type Checkpoint = z.output<typeof checkpoint>;

/** Records who gets access through a source. It is called before the access is granted, so no crash hides it. */
export type Announce = (source: string, text: string) => void;

/** The restore of one source. */
export interface Restoring {
  readonly work: CephWork;
  readonly repository: Repository;
  /** The catalog's entry, with the ID of the snapshot to read. */
  readonly entry: Entry;
  /** Present if restic has copied or repaired the snapshot. */
  readonly rewritten?: {
    /** The ID in the catalog. */
    readonly recorded: string;
    /** The same ID if that snapshot still exists. */
    readonly original: string | null;
    /** The snapshots with the source's checksums. */
    readonly checksums: readonly string[];
  };
  /** Whether the user named the source. Only then is a source that exists restored as a copy beside it. */
  readonly isNamed: boolean;
  /** The name that the user chose. It must be unused. */
  readonly newName: string | undefined;
  /** The name of a copy's directory, or the suffix of a copy's name, such as `restored-20261227-0200`. */
  readonly copyName: string;
  /** The one file or directory to restore, relative to the source, or the key of one object. */
  readonly path: string | undefined;
  /** The checkpoint that an interrupted run of this job has stored for this source. */
  readonly resumed: Checkpoint;
  /** Changes the given fields of the checkpoint durably. */
  readonly remember: (change: Checkpoint) => void;
  readonly announce: Announce;
  /** Takes the progress of restic and of the helper. */
  readonly onMessage: (message: Message) => void;
}

/** Where a source was restored to, or why it was not. `exists` means that the source would have overwritten something. */
export type Outcome = { readonly to: string } | { readonly skipped: string; readonly exists?: true };

/** The names under which an image or bucket may be restored, in order of preference. */
export function candidateNames(original: string, { isNamed, newName, copyName }: Restoring): string[] {
  if (newName !== undefined) return [newName];
  // A bucket's name has at most 63 characters.
  return isNamed ? [original, `${original.slice(0, 40)}-${copyName}`] : [original];
}
