import { z } from "zod";
import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import { isRefusal } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";

/** The manager mounts the file system for it, and waits for a metadata server. */
const callMs = 120_000;
const groups = z.array(z.object({ name: z.string() }));

/** Every user may write to it: who has not mounted it cannot give it to one. Throws NOT_FOUND, CEPH_REFUSED. */
export async function createFolder(
  ceph: Pick<CephCommands, "run">,
  { name, folder }: { readonly name: string; readonly folder: string },
  signal: AbortSignal,
): Promise<MaybeUnchanged & { readonly path: string }> {
  const call = { deadlineMs: callMs, signal };
  const there = groups.parse(
    await whileLoading(() => ceph.run(["fs", "subvolumegroup", "ls", name], call), signal).catch(
      (error: unknown) => {
        if (!isRefusal(error, "ENOENT")) throw error;
        throw new MicrocephError("NOT_FOUND", `there is no file system ${name}`, {
          hint: toSee("the file systems", "listFileSystems"),
        });
      },
    ),
  );
  const exists = there.some((one) => one.name === folder);
  // For one that exists, `create` would reset its owner and mode.
  if (!exists) await ceph.run(["fs", "subvolumegroup", "create", name, folder, "--mode=777"], call);
  return { path: `/volumes/${folder}`, ...unchangedIf(exists) };
}
