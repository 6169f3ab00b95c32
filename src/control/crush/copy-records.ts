// Which numbers of copies the cluster has chosen itself. Any other number is the owner's (docs/design/placement.md).

import { z } from "zod";
import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { fullSize, minSizeFor } from "#ceph/plan/pool-profile.ts";
import type { Entry } from "#state/journal/types.ts";
import { kinds, poolProfileBody } from "../decisions.ts";
import { poolChoice } from "./crush-facts.ts";

/** In the monitors' key store, the number that the cluster last gave each pool, by the pool's ID. */
const prefix = "microceph/copies/";
/** Holds the default that the cluster last set, both numbers while that default changes, or `ownersMark`. */
const defaultKey = `${prefix}default`;
const ownersMark = "owner";
const sizeOption = "osd_pool_default_size";
const minSizeOption = "osd_pool_default_min_size";

const storedRecords = z.record(z.string(), z.string());

/** The number of copies that the cluster last gave a pool; undefined if the number is the owner's, or its history unknown. */
export type CopyRecords = (poolId: number) => number | undefined;

async function readKeys(ceph: CephCommands, call: CallOptions): Promise<Record<string, string>> {
  return parseAnswer("config-key dump", storedRecords, await ceph.run(["config-key", "dump", prefix], call));
}

export async function readCopyRecords(ceph: CephCommands, call: CallOptions): Promise<CopyRecords> {
  const keys = await readKeys(ceph, call);
  return (poolId) =>
    Object.hasOwn(keys, `${prefix}${poolId}`) ? Number(keys[`${prefix}${poolId}`]) : undefined;
}

/** The IDs of the pools whose number of copies the cluster may raise. */
export async function followingPools(
  ceph: CephCommands,
  pools: readonly Pick<Pool, "id" | "size">[],
  call: CallOptions,
): Promise<number[]> {
  const recorded = await readCopyRecords(ceph, call);
  return pools.flatMap(({ id, size }) => (recorded(id) === size ? id : []));
}

export async function recordCopies(
  ceph: CephCommands,
  poolId: number,
  size: number,
  call: CallOptions,
): Promise<void> {
  await ceph.run(["config-key", "set", `${prefix}${poolId}`, String(size)], call);
}

/** Makes the number of copies of these pools the owner's, or removes the records of deleted pools. */
export async function forgetCopies(
  ceph: CephCommands,
  poolIds: readonly number[],
  call: CallOptions,
): Promise<void> {
  const recorded = await readCopyRecords(ceph, call);
  for (const id of poolIds)
    if (recorded(id) !== undefined) await ceph.run(["config-key", "rm", `${prefix}${id}`], call);
}

/**
 * Records a pool that was created with the default size, unless the owner has set that default. The default has no
 * record before format 7, whose predecessor cannot end a pool's record. Call it before the pool gets
 * its application, which marks the pool as finished.
 */
export async function recordNewPool(ceph: CephCommands, name: string, call: CallOptions): Promise<void> {
  const pool = (await ceph.pools(call)).find((one) => one.name === name);
  if (pool === undefined || pool.applications.length > 0 || pool.erasure || pool.size > fullSize) return;
  // The leader may be changing the default, so the record is read first, and either number counts.
  const record = (await readKeys(ceph, call))[defaultKey];
  const chosen = await poolChoice(ceph, sizeOption, call);
  if (chosen === undefined || listsSize(record, pool.size) || listsSize(record, chosen))
    await recordCopies(ceph, pool.id, pool.size, call);
}

function listsSize(record: string | undefined, size: number): boolean {
  return record?.split(" ").includes(String(size)) === true;
}

/**
 * Who has set the default number of copies. It is `unrecorded` if version 0.4.0 or earlier set it. An owner's three
 * copies are also what the cluster aims at, so they give the choice back to the cluster.
 */
export async function authorOfDefault(
  ceph: CephCommands,
  chosenSize: number | undefined,
  entries: readonly Entry[],
  call: CallOptions,
): Promise<"cluster" | "unrecorded" | "owner"> {
  if (chosenSize === undefined) return "cluster";
  const record = (await readKeys(ceph, call))[defaultKey];
  if (listsSize(record, chosenSize)) return "cluster";
  if (chosenSize !== lastSize(entries)) return "owner";
  if (record !== ownersMark) return "unrecorded";
  return chosenSize === fullSize ? "cluster" : "owner";
}

/** The copies that the last decision gave to new pools; null before the first. */
export function lastSize(entries: readonly Entry[]): number | null {
  const made = entries.filter(({ kind, state }) => kind === kinds.poolProfile && state === "done");
  return made.map(({ body }) => poolProfileBody.parse(body)).findLast(({ only }) => !only)?.size ?? null;
}

/**
 * Sets the default for new pools. Without an `author`, the record stays as it is. With `keepsOwnMinSize`, a minimum size
 * that does not belong to the previous default is the owner's, and stays. Idempotent.
 */
export async function setDefaultCopies(
  ceph: CephCommands,
  { size, minSize = minSizeFor(size), keepsOwnMinSize = false }: DefaultCopies,
  author: "cluster" | "owner" | undefined,
  call: CallOptions,
): Promise<void> {
  const record = (value: string) => ceph.run(["config-key", "set", defaultKey, value], call);
  const before = Number((await ceph.configGet("global", sizeOption, call)) ?? fullSize);
  if (author !== undefined) await record(author === "owner" ? ownersMark : `${before} ${size}`);
  // Ceph applies this option to every pool whose size changes. A value of 2 would block a pool that is getting its second
  // copy, so the option is set only if Ceph's own formula gives another result.
  const present = await ceph.configGet("global", minSizeOption, call);
  const isOwners = keepsOwnMinSize && present !== undefined && Number(present) !== minSizeFor(before);
  if (minSize !== Math.ceil(size / 2)) await ceph.configSet("global", minSizeOption, String(minSize), call);
  else if (present !== undefined && !isOwners) await ceph.configRemove("global", minSizeOption, call);
  await ceph.configSet("global", sizeOption, String(size), call);
  if (author === "cluster") await record(String(size));
}

interface DefaultCopies {
  readonly size: number;
  readonly minSize?: number;
  readonly keepsOwnMinSize?: boolean;
}
