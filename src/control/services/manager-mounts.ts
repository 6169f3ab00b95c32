import { setTimeout as delay } from "node:timers/promises";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { tolerate } from "../../ceph/command/words.ts";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { Handle } from "../../ids/ids.ts";
import { evict } from "./cephfs-sessions.ts";

/** A metadata server that takes over waits 45 s for each client (mds_reconnect_timeout), and needs some to get there. */
export const reconnectMs = 60_000;

/**
 * Have metadata servers that take over go on without the mounts of a manager that has died: Ceph shuts out only those
 * that the manager had reported. `livingPid`: of its next run, whose mounts stay.
 */
export async function evictManager(
  ceph: CephCommands,
  servers: readonly string[],
  { handle, livingPid }: { readonly handle: Handle; readonly livingPid?: number },
  call: CallOptions,
): Promise<void> {
  if (servers.length === 0) return;
  // Sessions do not tell mgr.NAME from client.NAME.
  const namesake = await ceph.run(["auth", "get", `client.${handle}`], call).catch(tolerate("ENOENT"));
  if (namesake !== undefined) return;
  const isDead = (_inst: string, pid?: string): boolean =>
    livingPid === undefined || (pid !== undefined && pid !== String(livingPid));
  for (const server of servers) await evict(ceph, server, handle, isDead);
}

export interface FormerMountsDeps {
  readonly ceph: () => CephCommands | null;
  /** Of this node's manager; null while none runs. */
  readonly pid: () => Promise<number | null>;
  readonly signal: AbortSignal;
  /** Milliseconds between two looks. */
  readonly lookMs?: number;
}

/**
 * After a restart of this node's manager. The mounts of its former run stay for five minutes, and each metadata server
 * that takes over in that time would wait for them.
 */
export async function evictRestartedManager(
  handle: Handle,
  { ceph: commands, pid, signal }: FormerMountsDeps,
): Promise<void> {
  const [ceph, livingPid] = [commands(), await pid()];
  if (ceph === null || livingPid === null) return;
  const { active } = await ceph.mdsStat({ signal });
  await evictManager(ceph, active, { handle, livingPid }, { signal });
}

/**
 * After a boot, when all hosts may have been off and nobody saw this one fail. It looks on while all seems well: the
 * first maps still show the metadata servers that died. Rejects when the signal fires.
 */
export async function evictFormerManager(handle: Handle, deps: FormerMountsDeps): Promise<void> {
  const { signal, lookMs = 1_000 } = deps;
  for (const end = performance.now() + 2 * reconnectMs; performance.now() < end; ) {
    await delay(lookMs, undefined, { signal, ref: false });
    try {
      const ceph = deps.ceph();
      if (ceph === null) return;
      const { fileSystems, waiting } = await ceph.mdsStat({ signal });
      if (fileSystems.length === 0) return;
      const livingPid = waiting.length === 0 ? null : await deps.pid();
      if (livingPid !== null) await evictManager(ceph, waiting, { handle, livingPid }, { signal });
    } catch (error) {
      // Monitors have no quorum yet, or the server has gone on meanwhile.
      if (!isMicrocephError(error)) throw error;
    }
  }
}
