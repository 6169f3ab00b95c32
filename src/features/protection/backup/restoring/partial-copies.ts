import { createHash, randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { mountedCommand } from "#ceph/command/cephfs-mount.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { hasImage } from "#features/storage/snapshots/sources.ts";
import type { Condition } from "#health/condition.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { restoreUnfinished } from "../checking/condition-kinds.ts";
import { isBeingRestoredFrom } from "./active-restores.ts";

// A failed restore keeps its hidden copy, so that it can continue. That copy may be all that is left of a failing backup
// disk, so only the owner deletes it. The document records each place, and the leader checks whether a copy is there.

const partialCopy = z.object({
  source: z.string(),
  /** Null for an image. */
  fs: z.string().nullable(),
  /** The image, or the beginning of the absolute path of the hidden directories. */
  path: z.string(),
  /** Differs for each attempt, so that the leader notices one that began and ended during its check. */
  attempt: z.string().optional(),
  /** What the leader has found there since the last attempt ended. */
  found: z.object({ since: time, paths: z.array(z.string()) }).optional(),
});
type Place = Omit<z.output<typeof partialCopy>, "attempt" | "found">;

export const partialCopyEntry = new EntryKind({
  key: "backup.partial.",
  schema: partialCopy,
  merge: "observed",
});

const checkIntervalMs = 600_000;
const checkTimeoutMs = 180_000;

/** Records the place before the restore writes to it. The record of an earlier attempt is left for the leader. */
export async function trackingPartialCopy<Result>(
  { document }: Pick<WritesDocument, "document">,
  place: Place,
  restore: () => Promise<Result>,
): Promise<Result> {
  const id = createHash("sha256").update(`${place.fs}:${place.path}`).digest("hex").slice(0, 16);
  const isFirst = partialCopyEntry.get(document.view().services, id) === undefined;
  partialCopyEntry.put(document, { ...place, attempt: randomUUID() }, id);
  const result = await restore();
  if (isFirst) partialCopyEntry.remove(document, id);
  return result;
}

async function copiesAt(member: MemberContext, { fs, path }: Place, signal: AbortSignal): Promise<string[]> {
  const node = member.deps.cephNode;
  if (fs === null) return (await hasImage(node, path, signal)) ? [path] : [];
  if (!(await fileSystemsOf(commandsOf(member), { signal })).some(({ name }) => name === fs)) return [];
  // The hidden directory of a copy has a suffix (`staging_name` in backup/files.py).
  const script = `for one in ".$1" ".$1"-${"[0-9a-f]".repeat(8)}; do [ ! -d "$one" ] || echo "$one"; done`;
  const listing = ["sh", "-c", script, "sh", path];
  const root = { fs, root: "/", directory: ".", access: "read" } as const;
  const { program, args, env } = await mountedCommand(node, root, listing, signal);
  const { stdout } = await runProgram(program, args, { deadlineMs: checkTimeoutMs, signal, env });
  return stdout.split("\n").flatMap((line) => (line === "" ? [] : line.slice(1)));
}

/** On the leader: publishes the copies that failed restores have left, and forgets the places that have none. */
export function checkPartialCopies(member: MemberContext, find = copiesAt): Reconciler[] {
  const checks = new Map<string, { readonly attempt: string | undefined; readonly at: number }>();
  const services = (): DesiredServices => member.document.view().services;
  const isIdleLeader = (): boolean =>
    member.quorum.report().holder === member.self &&
    !isBeingRestoredFrom(services(), null, member.deps.now());
  const run = async (signal: AbortSignal): Promise<void> => {
    const copies = partialCopyEntry.all(services());
    for (const id of checks.keys()) if (!copies.has(id) || !isIdleLeader()) checks.delete(id);
    for (const [id, copy] of copies) {
      const now = member.deps.steadyNow();
      const last = checks.get(id);
      const isChecked =
        last !== undefined && last.attempt === copy.attempt && now - last.at < checkIntervalMs;
      if (!isIdleLeader() || isChecked) continue;
      checks.set(id, { attempt: copy.attempt, at: now });
      const paths = await find(member, copy, signal);
      // Another attempt may have begun during the check.
      if (!isIdleLeader() || !isDeepStrictEqual(copy, partialCopyEntry.get(services(), id))) {
        checks.delete(id);
        continue;
      }
      const since = copy.found?.since ?? new Date(member.deps.now()).toISOString();
      if (paths.length === 0) partialCopyEntry.remove(member.document, id);
      else if (!isDeepStrictEqual(paths, copy.found?.paths))
        partialCopyEntry.put(member.document, { ...copy, found: { since, paths } }, id);
    }
  };
  return [
    { triggers: [], failureMessage: "could not check for the remains of a restore", level: "debug", run },
  ];
}

export function partialCopyConditions(services: DesiredServices, now: number): Condition[] {
  return [...partialCopyEntry.all(services).values()].flatMap(({ source, fs, found }) =>
    (found?.paths ?? []).flatMap((path) =>
      restoreUnfinished.raiseAfter(Math.abs(now - Date.parse(found?.since ?? "")), { source, fs, path }),
    ),
  );
}
