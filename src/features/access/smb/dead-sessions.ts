import { readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename } from "node:path";
import type { CephNode } from "#control/ceph-node.ts";
import { evict } from "#control/services/cephfs-sessions.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { alignedDelayMs } from "#process/periodic-task.ts";
import { sleepUnreferenced } from "#process/wait-until.ts";
import { smbKind } from "./kind.ts";
import { smbUser } from "./spec.ts";

const pollIntervalMs = 500;

export function deadSessionReconciler(node: CephNode): Reconciler {
  return {
    triggers: ["journal"],
    failureMessage: "could not evict the CephFS session of a dead SMB process",
    run: async (signal) => {
      while (node.daemons.of(smbKind).isHere && !signal.aborted) {
        await evictDeadSessions(node);
        await sleepUnreferenced(alignedDelayMs(pollIntervalMs), signal);
      }
    },
  };
}

/**
 * Evicts the CephFS sessions of the gateway's processes that have died, which would block their directories for a
 * minute. Such a process leaves its admin socket behind. The monitors have closed its session, so its entry in the
 * blocklist does not restart the gateway.
 */
async function evictDeadSessions({ deps: { paths }, handle, commands: ceph }: CephNode): Promise<void> {
  const user = smbUser(handle);
  const socketOf = (pid: string): string => paths.adminSocket("client", `${user}.${pid}`);
  const dead = readdirSync(paths.run).flatMap((name) => {
    const pid = name.split(".").at(-2) ?? "";
    return name === basename(socketOf(pid)) && hasExited(pid) ? pid : [];
  });
  if (dead.length === 0 || ceph === null) return;
  const { active } = await ceph.mdsStat();
  await Promise.all(active.map((server) => evict(ceph, server, user, (_, pid = "") => hasExited(pid))));
  for (const pid of dead.filter(hasExited)) await rm(socketOf(pid), { force: true });
}

function hasExited(pid: string): boolean {
  try {
    return /^[1-9]\d*$/.test(pid) && !process.kill(Number(pid), 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ESRCH";
  }
}
