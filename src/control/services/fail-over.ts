import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { runConfirmed } from "#ceph/command/confirmed.ts";
import type { CountedDaemon } from "#ceph/plan/service-daemons.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";

const dumpSchema = z.object({
  active_name: z.string().default(""),
  available: z.boolean().default(false),
  active_gid: z.int().default(0),
  standbys: z.array(z.object({ name: z.string() })).default([]),
});

/** The names of the managers. `active` is null while no manager is active, and `activeId` is the active one's GID. */
export async function managers(
  ceph: Pick<CephCommands, "run">,
  call: CallOptions,
): Promise<{
  readonly active: string | null;
  readonly activeId: number;
  /** False until the active manager has loaded its modules. */
  readonly isAvailable: boolean;
  readonly standbys: readonly string[];
}> {
  const { active_name, active_gid, available, standbys } = dumpSchema.parse(
    await ceph.run(["mgr", "dump"], call),
  );
  return {
    active: active_name || null,
    activeId: active_gid,
    isAvailable: available,
    standbys: standbys.map(({ name }) => name),
  };
}

/** Waits until the active manager has loaded its modules. Throws DEADLINE_EXCEEDED. */
export async function untilManagerIsAvailable(
  ceph: CephCommands,
  call: CallOptions,
  wait: WaitOptions,
): Promise<void> {
  const isAvailable = async (): Promise<true | undefined> =>
    (await managers(ceph, call)).isAvailable || undefined;
  await waitUntil("another manager to take over", isAvailable, wait);
}

/** Fails a host's active manager or metadata server over to a standby. Returns false if it has none, or there is no standby. */
export async function failOver(
  ceph: CephCommands,
  type: CountedDaemon,
  handle: string,
  call: CallOptions,
): Promise<boolean> {
  if (type === "mgr") {
    const { active, activeId, standbys } = await managers(ceph, call);
    if (active !== handle || standbys.length === 0) return false;
    // In an older cluster, a member's handle may consist only of digits. `mgr fail` would read such a name as a GID
    // (Ceph's numeric ID of a daemon), so pass the manager's real GID instead.
    const target = /^\d+$/.test(handle) ? String(activeId) : handle;
    await ceph.run(["mgr", "fail", target], call);
    return true;
  }
  const { active, standby } = await ceph.mdsStat(call);
  if (!active.includes(handle) || standby.every((name) => name === handle)) return false;
  await runConfirmed(ceph, ["mds", "fail", handle], call);
  return true;
}
