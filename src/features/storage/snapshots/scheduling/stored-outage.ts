import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { parseTarget, poolOf } from "../target.ts";
import { intervalOf, intervals, type Keep } from "./retention.ts";

export const slowerInterval = z.enum(["day", "week"]);
export type SlowerInterval = z.output<typeof slowerInterval>;

const outageSchema = z.object({
  /** When a leader first saw that copies are missing, in milliseconds since the epoch. */
  since: z.number(),
  /** How often the affected policies take a snapshot at most; null while they run as usual. */
  every: slowerInterval.nullable(),
  /** The names of the file systems and of the pools that lack copies. */
  fileSystems: z.array(z.string()),
  pools: z.array(z.string()),
});
/** A period in which copies are missing, so that Ceph frees no space of removed snapshots. */
export type Outage = z.output<typeof outageSchema>;

/** Only the leader writes this entry. */
export const outageEntry = new EntryKind<Outage>({
  key: "snapshot-outage",
  schema: outageSchema,
  merge: "observed",
});

export function findOutage(services: DesiredServices): Outage | undefined {
  return outageEntry.get(services);
}

/** How often a policy takes a snapshot during the current outage; null if it runs as usual. */
export function slowedTo(
  services: DesiredServices,
  policy: { readonly target: string; readonly fs: string | null },
  keep: Keep,
): SlowerInterval | null {
  const outage = findOutage(services);
  if (!outage?.every || intervals[outage.every].ms <= intervals[intervalOf(keep)].ms) return null;
  const target = parseTarget(policy.target);
  const isAffected =
    target.kind === "image"
      ? outage.pools.includes(poolOf(target))
      : outage.fileSystems.includes(policy.fs ?? "");
  return isAffected ? outage.every : null;
}
