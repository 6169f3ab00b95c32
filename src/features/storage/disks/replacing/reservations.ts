// A replacement can wait for hours before it writes to its new disk.
import type { JobRecord } from "#node/jobs.ts";
import { replacementKind } from "./repeated-replacement.ts";
import { replacementRequest } from "./replacement-check.ts";

export const addFirstKind = "disk.replace-add-first";

type Job = Pick<JobRecord, "kind" | "state" | "request">;

/** The new disk of a running replacement, with the number of the old OSD. It is empty for any other job. */
export function reservedBy({ kind, state, request }: Job): { path: string; replaces: number }[] {
  if (state !== "running" || (kind !== replacementKind && kind !== addFirstKind)) return [];
  const parsed = replacementRequest.safeParse(request).data;
  return parsed?.disks?.map(({ path }) => ({ path, replaces: parsed.osd })) ?? [];
}

export function reservedReason(osd: number): string {
  return `is reserved for the replacement of disk ${osd}`;
}

/** Why the job with this ID must leave a disk alone; null if it may use the disk. */
export function reservationAgainst(
  id: string,
  path: string,
  jobs: readonly (Job & Pick<JobRecord, "id">)[],
): string | null {
  const reserving = jobs.filter((job) => reservedBy(job).some((one) => one.path === path));
  // Two replacements that have reserved the same disk must not both fail.
  if (reserving.some((job) => job.id === id)) return null;
  const [first] = reserving.flatMap(reservedBy);
  return first === undefined ? null : reservedReason(first.replaces);
}
