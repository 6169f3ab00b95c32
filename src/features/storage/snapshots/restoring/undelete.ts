import { randomUUID } from "node:crypto";
import { basename } from "node:path/posix";
import { z } from "zod";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import type { HasClocks } from "#node/member/member-roles.ts";
import { localTimeText } from "#process/time-zone.ts";
import { runFileTask } from "../file-task.ts";
import { restoredPath } from "../names.ts";
import { type ReachesSources, shareSource } from "../sources.ts";

/**
 * Moves a file or folder out of a share's recycle bin, and returns its new path. It replaces nothing. Throws NOT_FOUND.
 * @param path with or without the bin's own name
 */
export async function undelete(
  { deps }: ReachesSources & HasClocks,
  share: Share,
  path: string,
  signal: AbortSignal,
): Promise<string> {
  const recycled = path.startsWith(`${recycleBinName}/`) ? path.slice(recycleBinName.length + 1) : path;
  // Samba adds this prefix if the bin already has the name.
  const prefixLength = /^Copy #\d+ of (?=.)/.exec(basename(path))?.[0].length ?? 0;
  const beside = (isDirectory: boolean): string =>
    restoredPath(basename(path).slice(prefixLength), isDirectory, localTimeText(deps.now()));
  const task = {
    action: "undelete",
    recycled,
    prefixLength,
    beside: { file: beside(false), directory: beside(true) },
    temporary: randomUUID(),
  } as const;
  return z.string().parse(await runFileTask(deps.cephNode, shareSource(share), task, { signal }));
}
