import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { runConfirmed } from "../../ceph/command/confirmed.ts";
import type { CountedDaemon } from "../../ceph/plan/service-daemons.ts";

const dumpSchema = z.object({
  active_name: z.string().default(""),
  active_gid: z.int().default(0),
  standbys: z.array(z.object({ name: z.string() })).default([]),
});

/** Names of the managers; null while none is active. `activeId`: Ceph's number of the active one's process. */
export async function managers(
  ceph: CephCommands,
  call: CallOptions,
): Promise<{
  readonly active: string | null;
  readonly activeId: number;
  readonly standbys: readonly string[];
}> {
  const { active_name, active_gid, standbys } = dumpSchema.parse(await ceph.run(["mgr", "dump"], call));
  return { active: active_name || null, activeId: active_gid, standbys: standbys.map(({ name }) => name) };
}

/** What is active on a host is handed over to one that stands by; where there is none, nothing is done. */
export async function failOver(
  ceph: CephCommands,
  type: CountedDaemon,
  handle: string,
  call: CallOptions,
): Promise<void> {
  if (type === "mgr") {
    const { active, activeId, standbys } = await managers(ceph, call);
    if (active !== handle || standbys.length === 0) return;
    // The name of a member of an older cluster may be a number, which Ceph takes for that of a process.
    const who = /^\d+$/.test(handle) ? String(activeId) : handle;
    await ceph.run(["mgr", "fail", who], call);
    return;
  }
  const { active, standby } = await ceph.mdsStat(call);
  if (active.includes(handle) && standby.some((name) => name !== handle)) {
    await runConfirmed(ceph, ["mds", "fail", handle], call);
  }
}
