import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { NewOsd } from "../../command/commands.ts";
import type { DaemonDeps } from "../deps.ts";
import { runBound } from "../run-bound.ts";

const deadlineMs = 300_000;
/**
 * Matches the line of `ceph-osd`'s output that states the cause of a failure. The rest of the output consists of recent
 * events and a stack trace, which do not help the user.
 */
const cause = /ERROR: error creating empty object store[ -~]*|FAILED ceph_assert.*|Caught signal \(.*\)/;

/**
 * Runs `ceph-osd --mkfs` in a directory that has links to the OSD's devices. Throws PROGRAM_FAILED, and the
 * errors of `runProgram`.
 */
export async function makeStore(
  deps: Pick<DaemonDeps, "run" | "paths">,
  { osd, key, uuid, directory }: NewOsd & { readonly uuid: string; readonly directory: string },
  signal: AbortSignal | undefined,
): Promise<void> {
  await runBound(
    deps,
    "ceph-osd",
    [
      // Without -f, `ceph-osd` forks even for --mkfs, and its child would keep writing after the parent or
      // microcephd is killed.
      ...["--mkfs", "-f"],
      ...["-i", String(osd), "--osd-uuid", uuid, "-c", deps.paths.cephConf],
      ...["--osd-data", directory, "--osd-objectstore", "bluestore", "--no-mon-config"],
      // Skip the fsck of the new, empty store. The fsck takes as long as creating the store, and the OSD opens the
      // store immediately afterwards anyway.
      "--bluestore-fsck-on-mkfs=false",
      // `ceph-osd` closes its devices several times, and each close waits for one poll interval.
      // `--bdev-ioring` would avoid the wait, but with it Ceph 20.2.4 corrupts its heap in one of ten runs on a
      // busy machine.
      "--bdev-aio-poll-ms=1",
    ],
    { deadlineMs, secrets: [key], cause, ...(signal ? { signal } : {}) },
  );
  if ((await readFile(join(directory, "fsid"), "utf8").catch(() => "")).trim() !== uuid) {
    throw new MicrocephError("PROGRAM_FAILED", `ceph-osd did not finish creating the store of osd.${osd}`, {
      data: { program: "ceph-osd", path: directory },
    });
  }
}
