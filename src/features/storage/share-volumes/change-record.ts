// The record of who deleted or renamed files by SMB (docs/design/shares.md#the-record-of-changes). Times are in seconds.
import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { recycleBinName } from "./bin-defaults.ts";
import type { ChangedBy } from "./change-holds.ts";

const daySeconds = 86_400;
export const keptSeconds = 90 * daySeconds;
/** Expired changes are not shown, and are deleted in batches, so that an idle cluster does not write every day. */
const expirySlackSeconds = 10 * daySeconds;
const mostActors = 3;

/** The time, the user, the computer's name and address, and the path. A rename adds the new path, or null if it is unknown. */
const changeLine = z.tuple(
  [z.number(), z.string(), z.string(), z.string(), z.string()],
  z.string().nullable(),
);
export type ChangeLine = z.output<typeof changeLine>;

/** The time since which a host runs the gateway. `cause` says why it records nothing. */
export const period = z.object({
  host: z.string(),
  since: z.number(),
  cause: z.enum(["module", "space"]).nullable(),
});
export type Period = z.output<typeof period>;

const gap = period.extend({
  until: z.number(),
  cause: z.enum(["module", "space", "overflow", "crash", "undelivered"]),
});
export type Gap = z.output<typeof gap>;

const coverage = z.object({
  begin: z.number().nullable(),
  /** The hosts that run the gateway, or have not yet delivered their last changes. */
  periods: z.array(period),
  gaps: z.array(gap),
  /** By a share's directory: the time until which its changes were dropped. */
  dropped: z.record(z.string(), z.number()),
});
export type Coverage = z.output<typeof coverage>;

function run(
  paths: AdminPaths,
  name: string,
  request: object,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<unknown> {
  const task = { name: `shares.change_record:${name}`, request, failure: "could not access the pool .mgr" };
  return runAsAdmin(paths, task, { deadlineMs, signal });
}

export interface Delivery {
  readonly host: string;
  readonly now: number;
  /** By the share's directory, which has the share's ID, and differs for a later share with other files. */
  readonly changes: Readonly<Record<string, readonly ChangeLine[] | undefined>>;
  /** Null once the gateway has left this host. */
  readonly period: Period | null;
  readonly gaps: readonly Gap[];
}

/** Idempotent. */
export async function deliverChanges(
  paths: AdminPaths,
  delivery: Delivery,
  signal: AbortSignal,
): Promise<void> {
  await run(paths, "deliver", delivery, 20_000, signal);
}

/** Has every member deliver what its gateway has logged. Returns the handles of those that have done so. */
export async function requestDelivery(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<string[]> {
  const ask = ({ id }: NamedMember): Promise<unknown> =>
    askMember(cluster, id, requestFor("deliverSmbChanges", {}), { deadlineMs: 15_000, signal });
  const { answered } = await askMembers(namedMembers(cluster), ask, signal);
  return answered.map(({ member }) => member.handle);
}

/** Deletes old changes, and the changes of every share that is not listed. `hosts` are the handles of all members. */
export async function expireChanges(
  paths: AdminPaths,
  present: { readonly shares: readonly string[]; readonly hosts: readonly string[]; readonly now: number },
  signal: AbortSignal,
): Promise<void> {
  const request = { ...present, before: present.now - keptSeconds, slack: expirySlackSeconds };
  await run(paths, "expire", request, 600_000, signal);
}

export interface ChangeQuery {
  readonly text: string;
  /** By a share's directory: the folders whose changes match too, each with the time from which they do. */
  readonly shares: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly since: number;
  readonly limit: number;
}

const foundChanges = z.object({ found: z.array(z.tuple([z.string(), changeLine])), coverage });

/** The newest matching changes, each with its share's directory. */
export async function findChanges(
  paths: AdminPaths,
  query: ChangeQuery,
  signal: AbortSignal,
): Promise<z.output<typeof foundChanges>> {
  return foundChanges.parse(await run(paths, "find", query, 120_000, signal));
}

const isoTime = z.number().transform((seconds) => new Date(1000 * seconds).toISOString());
const summary = z.object({
  actors: z.array(
    z.object({
      user: z.string(),
      computer: z.string(),
      address: z.string(),
      count: z.number(),
      first: isoTime,
      last: isoTime,
    }),
  ),
  coverage,
});

export interface Extent {
  /** The share's directory. */
  readonly share: string;
  readonly folders: readonly string[];
  readonly since: number;
}

/** Who has deleted or renamed the most in these folders since a time. A failure counts as a gap, so this throws only if aborted. */
export async function whoChanged(
  cluster: KnowsMembers & CallsMembers,
  paths: AdminPaths,
  { share, folders, since }: Extent,
  signal: AbortSignal,
): Promise<ChangedBy> {
  try {
    const delivered = await requestDelivery(cluster, signal);
    const request = { share, folders, since, bin: recycleBinName, limit: mostActors };
    const { actors, coverage } = summary.parse(await run(paths, "summarise", request, 20_000, signal));
    const { begin, periods, gaps, dropped } = coverage;
    const isWhole =
      begin !== null &&
      begin <= since &&
      periods.every(({ host, cause }) => cause === null && delivered.includes(host)) &&
      gaps.every(({ until }) => until < since) &&
      !(share in dropped);
    return { actors, hasGap: !isWhole };
  } catch {
    signal.throwIfAborted();
    return { actors: [], hasGap: true };
  }
}
