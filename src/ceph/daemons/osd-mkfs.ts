import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { NewOsd } from "../command/commands.ts";
import type { DaemonDeps } from "./deps.ts";
import { runBound } from "./run-bound.ts";

const deadlineMs = 300_000;
/** After an error it dumps its recent events and a stack, which say nothing of the cause. */
const cause = /ERROR: error creating empty object store[ -~]*|FAILED ceph_assert.*|Caught signal \(.*\)/;

/** Have `ceph-osd` make the store in a folder with links to its devices. Throws PROGRAM_FAILED, and as `runProgram`. */
export async function makeStore(
  deps: Pick<DaemonDeps, "run" | "paths">,
  { osd, key, uuid, folder }: NewOsd & { readonly uuid: string; readonly folder: string },
  signal: AbortSignal | undefined,
): Promise<void> {
  await runBound(
    deps,
    "ceph-osd",
    [
      // Without -f it forks, also for this, and the child goes on writing when we are killed, or end it.
      ...["--mkfs", "-f"],
      ...["-i", String(osd), "--osd-uuid", uuid, "-c", deps.paths.cephConf],
      ...["--osd-data", folder, "--osd-objectstore", "bluestore", "--no-mon-config"],
      // Checking an empty store takes as long as making it, and the OSD opens it next anyway.
      "--bluestore-fsck-on-mkfs=false",
      // It closes its devices several times, and waits as long each time. Not `--bdev-ioring`, which would close them at
      // once: with it 20.2.4 damages its heap in one run of ten on a busy machine.
      "--bdev-aio-poll-ms=1",
    ],
    { deadlineMs, secrets: [key], cause, ...(signal ? { signal } : {}) },
  );
  if ((await readFile(join(folder, "fsid"), "utf8").catch(() => "")).trim() !== uuid) {
    throw new MicrocephError("PROGRAM_FAILED", `ceph-osd did not finish creating the store of osd.${osd}`, {
      data: { program: "ceph-osd", path: folder },
    });
  }
}
