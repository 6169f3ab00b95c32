// Makes room for a restore in place, by deleting the changed files and the later snapshots that hold their space.

import { MicrocephError } from "#errors/microceph-error.ts";
import { isUnclean } from "#features/storage/capacity/snapshot-space.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { checkOverview, inTerminal, run, say } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import type { HasClocks, WritesDocument } from "#node/member/member-roles.ts";
import { pollUntil } from "#process/wait-until.ts";
import { type Room, runFileTask } from "../file-task.ts";
import type { KnowsHolds } from "../holds.ts";
import { originOf } from "../names.ts";
import { isSpared } from "../purge-plan.ts";
import { snapshotsByTarget } from "../purge-text.ts";
import { skipCurrentSlot } from "../scheduling/policies.ts";
import type { FileSource } from "../sources.ts";
import { snapshotStore } from "../store.ts";
import type { RestorePlan } from "./restore-plan.ts";
import {
  type MeasuredSpace,
  type Shortage,
  shortageRemedy,
  shortageText,
  type WritableBytes,
} from "./restore-space.ts";
import { copyTimeoutMs, type RestoreWork } from "./restore-work.ts";

type PoolShortage = Extract<Shortage, { limit: "pool" }>;
type Changed = NonNullable<MeasuredSpace["changed"]>;

/** The sizes are estimates. */
const margin = 1.05;
/** The wait for Ceph to free the space ends when nothing has been freed for this long. */
const patienceMs = 10 * 60_000;

/** When the owner was shown what would be deleted. The consent covers nothing newer. */
function listedAt({ discard, plannedAt }: RestorePlan): number {
  return Math.min(discard?.until ?? plannedAt, plannedAt);
}

/** The snapshots after the restored one are expendable, unless they are held or in use, or somebody took them after the list. */
export async function roomFor(
  cluster: KnowsHolds,
  source: FileSource,
  plan: RestorePlan,
  { node, signal }: RestoreWork,
): Promise<Room> {
  const snapshots = await snapshotStore(node, source).list(signal);
  const restored = snapshots.findIndex(({ name }) => name === plan.snapshot);
  const expendable = (restored < 0 ? [] : snapshots.slice(restored + 1))
    .filter(
      ({ name, createdAt }) => originOf(name) === "scheduled" || Date.parse(createdAt) <= listedAt(plan),
    )
    .map(({ name }) => name)
    .filter((name) => !isSpared(cluster, source.target, name));
  return { expendable, folders: plan.discard?.folders ?? [], until: listedAt(plan) / 1000 };
}

/** The fewest folders whose changed files make enough room; null if all of them do not. */
export function enoughOf(changed: Changed, { needed, free }: PoolShortage): Changed | null {
  const largestFirst = changed.toSorted((a, b) => b.bytes - a.bytes);
  let room = free;
  for (const [index, { bytes }] of largestFirst.entries()) {
    room += bytes;
    if (room >= margin * needed) return largestFirst.slice(0, index + 1);
  }
  return null;
}

/** Files and snapshots would be lost for space that Ceph does not free yet. Throws RESTORE_REFUSED. */
export function refuseWhileUnclean(
  groups: readonly { readonly state: string }[],
  lack: PoolShortage,
  { target }: FileSource,
): void {
  if (groups.length > 0 && !groups.some(({ state }) => isUnclean(state))) return;
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `${shortageText(lack)}. Deleting files and snapshots would not make room now, because Ceph frees their space only while all copies exist and no data is moving`,
    {
      hint: say`nothing was changed. Run the restore again when the data has settled, or ${shortageRemedy(lack, target)}. ${checkOverview} to see what the cluster is doing`,
      data: lack,
    },
  );
}

/** Returns false if deleting would not help. Throws DATA_LOSS_UNCONFIRMED unless the confirmed folders suffice. */
export function isRoomConfirmed(
  lack: PoolShortage,
  changed: Changed,
  room: Room,
  plan: RestorePlan,
  source: FileSource,
): boolean {
  const named = changed.filter(({ folder }) => room.folders.includes(folder));
  const isEnough = enoughOf(named, lack) !== null;
  // Without a time, a repeated command would also delete the work that was done since its first run.
  if (isEnough && plan.discard?.isConfirmed && plan.discard.until !== undefined) return true;
  const chosen = isEnough ? named : enoughOf(changed, lack);
  if (chosen === null) return false;
  const files = chosen.map(
    ({ folder, files, bytes }) =>
      `${counted(files, "file")} (${formatBytes(bytes)}) in ${folder === "" ? 'the top folder "."' : JSON.stringify(folder)}`,
  );
  const snapshots =
    room.expendable.length === 0
      ? []
      : snapshotsByTarget([{ target: plan.target, snapshots: room.expendable }]);
  const words = [plan.target, plan.snapshot, ...(plan.path === "" ? [] : [plan.path.replace(/^-/, "./-")])];
  const options = chosen.flatMap(({ folder }) => ["--discard", folder || "."]);
  if (plan.repeats) options.push("--yes");
  const until = new Date(listedAt(plan)).toISOString();
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `${shortageText(lack)}. It fits if it first deletes these for good: ${listed([...files, ...snapshots], "and", Infinity)}. Those files were added or changed between the snapshot and ${until}, so they may include your own work. Copy such work elsewhere first, or make a backup`,
    {
      hint: say`nothing was changed. To delete nothing, ${shortageRemedy(lack, source.target)}${inTerminal(say`. To delete them and restore, ${run("open", { words: ["snapshot", "restore", ...words, "--in-place", "--delete", "--until", until, ...options, "--yes-i-really-mean-it"] })}`)}`,
      data: { until },
    },
  );
}

/** Idempotent. The snapshots go first, so that the remaining files show what a repeated run can still free. */
export async function deleteForRoom(
  cluster: KnowsHolds & Pick<WritesDocument, "document"> & HasClocks,
  source: FileSource,
  plan: RestorePlan,
  work: RestoreWork,
): Promise<void> {
  const { node, signal, report } = work;
  const deleteSnapshots = async (): Promise<Room> => {
    report(3, "deleting the later snapshots");
    const room = await roomFor(cluster, source, plan, work);
    for (const name of room.expendable)
      if (!isSpared(cluster, source.target, name)) await snapshotStore(node, source).remove(name, signal);
    return room;
  };
  skipCurrentSlot(cluster, source.target);
  const room = await deleteSnapshots();
  report(3, "deleting the changed files");
  const task = { action: "delete_changed", snapshot: plan.snapshot, path: plan.path, room } as const;
  await runFileTask(node, source, task, { signal, deadlineMs: copyTimeoutMs });
  // The schedule may have taken a snapshot of the remaining files meanwhile.
  await deleteSnapshots();
}

/** Returns when the restore fits, or when Ceph has stopped freeing space. */
export async function untilFreed(
  { pool, needed, free: before }: PoolShortage,
  readWritable: () => Promise<WritableBytes>,
  { signal, report }: RestoreWork,
): Promise<void> {
  for (let free: number | undefined = before; free !== undefined && free < margin * needed;) {
    report(3, `waiting for Ceph to free the space: ${formatBytes(free)} of ${formatBytes(needed)}`);
    const last: number = free;
    const grown = async (): Promise<number | undefined> => {
      const now = (await readWritable())[pool] ?? 0;
      return now > last ? now : undefined;
    };
    free = await pollUntil(grown, { deadlineMs: patienceMs, intervalMs: 3_000, signal });
  }
}
