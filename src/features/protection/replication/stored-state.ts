import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { type MirrorCopy, mirrorCopy } from "./contract.ts";

const mirrorProblem = z.object({
  /** `conditions.ts` words each kind. */
  kind: z.enum([
    ...(["bypassed", "unmappable", "mapped-copy", "unmirrored", "unmirrored-kernel", "unscheduled"] as const),
    ...([
      "bypassed-failover",
      "split",
      "failed",
      "stale",
      "unreported",
      "no-peer",
      "half-converted",
    ] as const),
    ...(["subvolume", "no-directory", "no-snapshot", "old-snapshot", "directory-failed"] as const),
    ...(["directory-stale", "directory-unreported", "directory-no-peer"] as const),
    ...(["directory-held", "directory-differs", "directory-unchecked"] as const),
  ]),
  /** A pool or a file system. */
  container: z.string(),
  /** An image of the pool, or a path in the file system. */
  name: z.string(),
  /** Empty if the pool or the file system has no peer. */
  site: z.string(),
  /** The name that the other site uses for this site, if a remedy must be run there. */
  localName: z.string().optional(),
  /** True if this site has the copy. */
  isReceived: z.boolean().optional(),
  /** True if the pool is mirrored as a whole, so that a remedy must name the pool. */
  isWholePool: z.boolean().optional(),
  /** The interval of the mirror snapshots, if one is known. */
  schedule: z.string().optional(),
  /** Depending on the kind: a daemon's error, the clients, a file, or a time. */
  detail: z.string().optional(),
});
export type MirrorProblem = z.output<typeof mirrorProblem>;

const stateSchema = z.object({
  /** When the last check succeeded, or else when the first one failed, in milliseconds since the epoch. */
  checkedAt: z.number(),
  /** Why the latest check failed. The copies and problems are then those of the last successful check. */
  error: z.string().nullable(),
  copies: z.array(mirrorCopy),
  problems: z.array(mirrorProblem),
});
export type MirrorState = z.output<typeof stateSchema>;

/** Only the leader writes this entry. It does not exist while nothing is mirrored. */
export const mirrorStateEntry = new EntryKind<MirrorState>({
  key: "mirror-state",
  schema: stateSchema,
  merge: "observed",
});

/** The part of `status` about mirrors. */
export function mirrorsOf(services: DesiredServices): { mirrors?: MirrorCopy[] } {
  const copies = mirrorStateEntry.get(services)?.copies ?? [];
  return copies.length === 0 ? {} : { mirrors: copies };
}
