import type { Job } from "#api/contract/jobs.ts";
import type { Restored, SnapshotList } from "../contract.ts";

/**
 * Warns if a restore in place may repeat an earlier one. Every restore in place leaves a snapshot, whichever member or
 * version ran it. Such a snapshot is ignored only if a job shows that it belongs to another restore.
 */
export function repeatedRestoreWarning(
  { snapshot, path = "" }: { readonly snapshot: string; readonly path?: string | undefined },
  { target, snapshots }: Pick<SnapshotList, "target" | "snapshots">,
  jobs: readonly Pick<Job, "kind" | "result">[],
): string | null {
  const plain = (text: string): string =>
    text
      .toLowerCase()
      .split(/[/\\]/)
      .filter((name) => name !== "" && name !== ".")
      .join("/");
  const isSamePath = (restored = ""): boolean =>
    target.startsWith("image:") || plain(restored) === plain(path);
  const others = jobs
    .flatMap(({ kind, result }) =>
      kind === "snapshot.restore" && result ? [result as Partial<Restored>] : [],
    )
    .filter((done) => done.target === target && (done.snapshot !== snapshot || !isSamePath(done.restored_to)))
    .map((done) => done.safety_snapshot);
  const takenAt = Date.parse(snapshots.find(({ name }) => name === snapshot)?.created_at ?? "");
  const earlier = snapshots.find(
    ({ name, origin, created_at }) =>
      origin === "restore" &&
      name !== snapshot &&
      Date.parse(created_at) >= takenAt &&
      !others.includes(name),
  );
  if (earlier === undefined) return null;
  return `A restore in place of ${target} has already run, and took the snapshot ${earlier.name}. Restoring ${snapshot} now also undoes the changes that were made since then.`;
}
