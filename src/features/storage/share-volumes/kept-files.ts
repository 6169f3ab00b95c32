// The subvolumes without a share. They hold the files of removed shares, or mirrored copies from another site.
import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { freeId, isIdInUse, isSameName, shareId, shareWithId } from "./stored-shares.ts";
import { changeTimeoutMs, type Located, nameKey, sharesDirectory, subvolumeNames } from "./subvolumes.ts";

export interface KeptFiles {
  readonly id: string;
  readonly fs: string;
  /** The name that their share had last. Null if none was recorded. */
  readonly name: string | null;
  /** The site that mirrors these files to this site. They then do not belong to a removed share. */
  readonly mirroredFrom?: string;
}

const recorded = z.object({ name: z.string().nullable(), site: z.string().nullable() });

export interface FindsKeptFiles {
  readonly ceph: Pick<CephCommands, "run">;
  readonly paths: AdminPaths;
  readonly services: () => DesiredServices;
  readonly signal: AbortSignal;
}

export async function keptFilesIn(
  fs: string,
  { ceph, paths, services, signal }: FindsKeptFiles,
): Promise<KeptFiles[]> {
  const all = await subvolumeNames(ceph, fs, signal);
  const ids = all.filter((id) => shareWithId(services(), id)?.fs !== fs).sort();
  if (ids.length === 0) return [];
  // The manager would turn a copy that has not fully arrived into a subvolume of an obsolete kind.
  const task = {
    name: "shares.kept_names:read_names",
    request: { fs, shares: sharesDirectory, ids, key: nameKey },
    failure: `could not read the names of the removed shares in the file system ${fs}`,
  };
  const answer = await runAsAdmin(paths, task, { deadlineMs: changeTimeoutMs, signal });
  const found = z.array(recorded).length(ids.length).parse(answer);
  return ids.map((id, at) => {
    const { name = null, site = null } = found[at] ?? {};
    return { id, fs, name, ...(site !== null && { mirroredFrom: site }) };
  });
}

/** Files without a recorded name are listed by their ID, which therefore counts as their name too. */
export function hasName(kept: KeptFiles, name: string): boolean {
  if (kept.name !== null) return isSameName(kept.name, name);
  return kept.id === name || kept.id.replace(/\.\d{1,4}$/, "") === shareId(name);
}

/**
 * The ID for a share that does not exist yet. The share takes over the kept files with its name, and no others.
 * @param share its `id`, if it has one, is preferred to a new one
 */
export function idForNewShare(share: Located, kept: readonly KeptFiles[], services: DesiredServices): string {
  const own = kept.find((one) => hasName(one, share.name) && !isIdInUse(services, one.id));
  if (own !== undefined) return own.id;
  const isTaken = (id: string): boolean => isIdInUse(services, id) || kept.some((one) => one.id === id);
  return share.id !== undefined && !isTaken(share.id) ? share.id : freeId(share.name, isTaken);
}
