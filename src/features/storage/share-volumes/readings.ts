// Reads many shares with one task for each file system (docs/design/shares.md#usage-and-quotas). The manager answers for one share
// at a time, in the queue that snapshots need.

import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError, noCeph } from "#errors/microceph-error.ts";
import { withDeadline } from "#process/deadline.ts";
import { recycleBinName } from "./bin-defaults.ts";
import type { Share } from "./share-schema.ts";
import { readSubvolume, type Subvolume, sharesDirectory } from "./subvolumes.ts";

/**
 * The manager is asked about up to this many shares. That is cheaper than starting a task, whose session the metadata
 * server also records on the disks.
 */
export const fewShares = 5;

/** What a reading needs of this node's Ceph. */
export interface ReadingNode {
  readonly commands: Pick<CephCommands, "run"> | null;
  readonly deps: { readonly paths: AdminPaths };
}

export type ReadingCall = CallOptions & { readonly deadlineMs: number };
type Located = Pick<Share, "fs" | "path">;

/** Ceph's failure leaves a share unknown. */
function unknown(error: unknown): undefined {
  if (!isMicrocephError(error) || error.code === "CANCELLED") throw error;
}

/** The task's answer for each item, in their order. It is undefined for an item that could not be read. */
async function readEach<Answer>(
  node: ReadingNode,
  task: { readonly name: string; readonly request?: object; readonly answer: z.ZodType<Answer> },
  items: readonly Located[],
  { deadlineMs, signal }: ReadingCall,
): Promise<(Answer | undefined)[]> {
  const readAll = async ([fs, some]: [string, Located[]]) => {
    const request = { ...task.request, fs, paths: some.map(({ path }) => path) };
    const reported = {};
    const python = {
      name: task.name,
      request,
      launcher: ["--pdeathsig", "TERM"],
      onProgress: (answer: unknown) => void Object.assign(reported, answer),
    };
    // A task that hangs in Ceph's library ends only long after its deadline.
    const result = await withDeadline({ deadlineMs, signal }, `reading the shares in ${fs}`, (signal) =>
      runAsAdmin(node.deps.paths, python, { deadlineMs, signal }),
    ).catch(unknown);
    return [fs, z.record(z.string(), task.answer).parse(result ?? reported)] as const;
  };
  const answers = new Map(await Promise.all([...Map.groupBy(items, ({ fs }) => fs)].map(readAll)));
  return items.map(({ fs, path }) => answers.get(fs)?.[path]);
}

const sizeSchema = z.object({ usedBytes: z.number(), pool: z.string().optional() });

/** Null if the share's directory does not exist, and undefined if Ceph did not answer. */
export type Reading = Pick<Subvolume, "usedBytes" | "pool"> | null | undefined;

/** The present size and data pool of each share, in their order. */
export function readShares(
  node: ReadingNode,
  shares: readonly Share[],
  call: ReadingCall,
): Promise<Reading[]> {
  if (shares.length > fewShares)
    return readEach(node, { name: "shares.usage:sizes", answer: sizeSchema.nullable() }, shares, call);
  const read = async (share: Share): Promise<Reading> => {
    if (node.commands === null) throw noCeph();
    const subvolume = await readSubvolume(node.commands, share, call);
    return subvolume?.path === share.path ? subvolume : null;
  };
  return Promise.all(shares.map((share) => read(share).catch(unknown)));
}

/** Like `readShares`, with the size of each recycle bin, which the manager cannot read. */
export function readSharesAndBins(
  node: ReadingNode,
  shares: readonly Located[],
  call: ReadingCall,
): Promise<({ readonly usedBytes: number; readonly binBytes: number } | null | undefined)[]> {
  const answer = sizeSchema.extend({ binBytes: z.number() }).nullable();
  return readEach(
    node,
    { name: "shares.usage:sizes", request: { bin: recycleBinName }, answer },
    shares,
    call,
  );
}

/** The size of the files in each subvolume of a removed share, in their order. Without a size, ask the manager. */
export async function readKeptSizes(
  node: ReadingNode,
  fs: string,
  ids: readonly string[],
  call: ReadingCall,
): Promise<(number | null | undefined)[]> {
  if (ids.length <= fewShares) return [];
  const subvolumes = ids.map((id) => ({ fs, path: `${sharesDirectory}/${id}` }));
  return readEach(node, { name: "shares.usage:kept_sizes", answer: z.number().nullable() }, subvolumes, call);
}

/** The names of each subvolume's own snapshots, in their order; undefined if Ceph did not answer. */
export function readSnapshotNames(
  node: ReadingNode,
  subvolumes: readonly Located[],
  call: ReadingCall,
): Promise<(string[] | undefined)[]> {
  return readEach(node, { name: "shares.usage:snapshots", answer: z.array(z.string()) }, subvolumes, call);
}
