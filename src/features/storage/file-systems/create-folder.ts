import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";

/** The manager mounts the file system for it, and waits for a metadata server. */
const callMs = 120_000;
const groups = z.array(z.object({ name: z.string() }));

/** Every user may write to it: who has not mounted it cannot give it to one. Throws CEPH_REFUSED. */
export async function createFolder(
  ceph: Pick<CephCommands, "run">,
  { name, folder }: { readonly name: string; readonly folder: string },
  signal: AbortSignal,
): Promise<{ readonly path: string }> {
  const call = { deadlineMs: callMs, signal };
  const there = groups.parse(
    await whileLoading(() => ceph.run(["fs", "subvolumegroup", "ls", name], call), signal),
  );
  // For one that exists, `create` would reset its owner and mode.
  if (!there.some((one) => one.name === folder))
    await ceph.run(["fs", "subvolumegroup", "create", name, folder, "--mode=777"], call);
  return { path: `/volumes/${folder}` };
}
