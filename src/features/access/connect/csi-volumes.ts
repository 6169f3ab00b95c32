import { z } from "zod";
import type { CephCommands } from "../../../ceph/command/commands.ts";
import type { CephProgram } from "../../../ceph/command/rbd.ts";
import type { ClientStorage } from "./contract.ts";
import type { KeyedClient } from "./setup/client.ts";

const listTimeoutMs = 20_000;
const listing = z.array(z.string().or(z.object({ name: z.string() }).transform(({ name }) => name)));
const volumeName = /^csi-vol-([0-9a-f-]{36})$/;

/**
 * The UUIDs of ceph-csi's volumes in a client's pool and folder. A client must get its script even while its storage is
 * down, so a listing that fails counts as empty. The script then moves no volume to that storage.
 */
export async function csiVolumesIn(
  { pool, fs, folder }: ClientStorage,
  ceph: CephCommands,
  rbd: CephProgram,
  signal: AbortSignal,
): Promise<NonNullable<KeyedClient["csiVolumes"]>> {
  const call = { deadlineMs: listTimeoutMs, signal };
  const uuidsIn = async (answer: Promise<unknown>): Promise<string[]> => {
    const names = listing.safeParse(await answer.catch(() => signal.throwIfAborted())).data ?? [];
    return names.flatMap((name) => volumeName.exec(name)?.[1] ?? []).sort();
  };
  const [images, subvolumes] = await Promise.all([
    pool === null ? [] : uuidsIn(rbd.json("rbd", ["ls", pool], call)),
    fs === null || folder === null ? [] : uuidsIn(ceph.run(["fs", "subvolume", "ls", fs, folder], call)),
  ]);
  return { images, subvolumes };
}
