import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { say, toSee, worded } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { type ShareUsage, shareUsage } from "./contract.ts";

const timeoutMs = 25_000;

const measured = shareUsage.omit({
  name: true,
  fs: true,
  path: true,
  quota_bytes: true,
  fs_snapshot_bytes: true,
});

/** Ceph counts what only snapshots hold for each pool, and not for each share. */
async function snapshotBytesIn(fs: string, { daemon, cluster, ceph, signal }: Call): Promise<number | null> {
  const data = (await fileSystemsOf(ceph, { signal })).find(({ name }) => name === fs)?.data ?? [];
  const watch = memberWatchOf(daemon);
  // In a large cluster, a member keeps its reading current only while somebody asks for it.
  watch.headroom();
  const { pools } = watch.assessment().report;
  let sum = 0;
  for (const id of data) {
    const name = cluster.cephView.maps.pools.find((pool) => pool.id === id)?.name;
    const bytes = pools.find(({ pool }) => pool === name)?.snapshotBytes ?? null;
    if (bytes === null) return null;
    sum += bytes;
  }
  return sum;
}

/** What takes the space in a share, or in one of its folders. Throws NOT_FOUND. */
export async function readUsage(share: Share, path: string, call: Call): Promise<ShareUsage> {
  const { name, fs } = share;
  const task = {
    name: "shares.largest:find",
    request: { fs, root: share.path, path, bin: recycleBinName },
    failure: `could not read the sizes in the share ${name}`,
    launcher: ["--pdeathsig", "TERM"],
    refusalError: () =>
      new MicrocephError("NOT_FOUND", `the share ${name} has no folder ${JSON.stringify(path)}`, {
        hint: worded(
          say`${toSee("its folders", "showShareUsage", { name })}. Upper and lower case must match`,
          say`the folder may have been renamed or deleted`,
        ),
      }),
  };
  const [found, snapshotBytes] = await Promise.all([
    runAsAdmin(pathsOf(call.cluster), task, { deadlineMs: timeoutMs, signal: call.signal }),
    snapshotBytesIn(fs, call),
  ]);
  return {
    name,
    fs,
    path,
    quota_bytes: share.quotaBytes,
    ...measured.parse(found),
    fs_snapshot_bytes: snapshotBytes,
  };
}
