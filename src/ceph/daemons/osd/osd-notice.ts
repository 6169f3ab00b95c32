import { rm } from "node:fs/promises";
import { join } from "node:path";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { readTail } from "#files/tail.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import type { OsdId } from "#ids/ids.ts";
import type { DaemonDeps } from "../deps.ts";
import { stopOsd, stoppedMarker } from "./osd.ts";

type Paths = Pick<DaemonDeps, "paths">;

export const noticeFile = "notice";
/**
 * The content of `stoppedMarker` if microcephd stopped the OSD because the OSD kept failing. The file is empty if an
 * operator stopped the OSD.
 */
const failingMark = "failing\n";
const logTailBytes = 256 * 1024;

/**
 * The notice that this node has stored about an OSD: a message that is reported in addition to the state of the OSD's
 * process. Null if there is no notice.
 */
export async function readNotice({ paths }: Paths, osd: OsdId): Promise<string | null> {
  return (await readUntrustedFile(join(paths.dataDir("osd", osd), noticeFile))) ?? null;
}

/** Stores the notice, or removes it if it is null. @returns whether the notice changed */
export async function setNotice(deps: Paths, osd: OsdId, notice: string | null): Promise<boolean> {
  if ((await readNotice(deps, osd)) === notice) return false;
  const path = join(deps.paths.dataDir("osd", osd), noticeFile);
  await (notice === null ? rm(path, { force: true }) : writeFileAtomic(path, notice));
  return true;
}

/** Stops an OSD that keeps failing. It stays stopped after a reboot too. Idempotent. */
export async function stopFailingOsd(deps: DaemonDeps, osd: OsdId): Promise<void> {
  await writeFileAtomic(join(deps.paths.dataDir("osd", osd), stoppedMarker), failingMark);
  await stopOsd(deps, osd);
}

/** Whether `stopFailingOsd` stopped the OSD, and no operator has stopped or started it since. */
export async function isStoppedAsFailing({ paths }: Paths, osd: OsdId): Promise<boolean> {
  return (await readUntrustedFile(join(paths.dataDir("osd", osd), stoppedMarker))) === failingMark;
}

/** When the OSD last logged a stuck worker thread (Ceph: HeartbeatMap.cc), in milliseconds since the epoch. */
export async function lastStall({ paths }: Paths, osd: OsdId): Promise<number | null> {
  const log = (await readTail(join(paths.logs, `ceph-osd.${osd}.log`), logTailBytes)) ?? "";
  const line = log.split("\n").findLast((one) => /^\d\S+ .* heartbeat_map .* had timed out/.test(one));
  return Date.parse(line?.split(" ")[0] ?? "") || null;
}
