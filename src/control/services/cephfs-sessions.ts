import { networkInterfaces } from "node:os";
import { z } from "zod";
import type { CephCommands, MdsStat } from "../../ceph/command/commands.ts";
import { type WaitOptions, waitUntil } from "../../ceph/daemons/wait-until.ts";

/** The fields that are used of a metadata server's answer to `client ls`. */
const sessionsSchema = z.array(
  z.object({
    id: z.int(),
    /** For example `client.4305 v1:192.0.2.1:0/3398239`. */
    inst: z.string().default(""),
    client_metadata: z.object({ entity_id: z.string().optional(), pid: z.string().optional() }).optional(),
  }),
);

/** How long a gateway waits for its file systems to be served. After a boot, the whole cluster may be starting. */
export const mdsTimeoutMs = { placed: 180_000, booted: 600_000 };

const call = { deadlineMs: 10_000 };
const pollIntervalMs = 500;

/**
 * Evicts the CephFS sessions that a client on this host has left behind. ganesha leaves its sessions open when it
 * stops, so that it can reclaim its locks, and a metadata server that takes over waits five minutes for each of them
 * before it serves. The eviction is repeated until all `fileSystems` are served. Throws DEADLINE_EXCEEDED.
 * @param user the client's Ceph user without `client.`. Sessions of that user on other hosts are kept.
 * @param runningPid a process on this host whose sessions are kept
 */
export async function endSessions(
  ceph: CephCommands,
  user: string,
  fileSystems: ReadonlySet<string>,
  wait: WaitOptions,
  runningPid?: number,
): Promise<void> {
  const isLeftOver = (inst: string, pid?: string): boolean =>
    isOwn(inst) && (runningPid === undefined || (pid !== undefined && pid !== String(runningPid)));
  await waitUntil(
    `the sessions of client.${user} to end`,
    async () => {
      // A metadata server that the map lists may have just exited, so errors are retried.
      const ended = async (): Promise<boolean> => {
        const stat = await ceph.mdsStat(call);
        for (const name of stat.active) await evict(ceph, name, user, isLeftOver);
        return isServed(stat, fileSystems);
      };
      return (await ended().catch(() => false)) || undefined;
    },
    { intervalMs: pollIntervalMs, ...wait },
  );
}

/**
 * Waits until metadata servers serve these file systems. ganesha's grace period begins at its start, but ganesha
 * listens only after it has mounted them. Meanwhile, the stale sessions of `user` are evicted from servers that are
 * taking over: this host's sessions, or those of all hosts if `scope` is "all". The gateway that held those sessions no
 * longer runs, and only its next run can restore its locks. Throws DEADLINE_EXCEEDED, CANCELLED.
 */
export async function untilServed(
  commands: () => CephCommands | null,
  user: string,
  scope: "own" | "all",
  fileSystems: () => Promise<ReadonlySet<string>>,
  wait: WaitOptions,
): Promise<void> {
  await waitUntil(
    "metadata servers to serve the exported file systems",
    async () => {
      const required = await fileSystems();
      if (required.size === 0) return true;
      const ceph = commands();
      const stat = await ceph?.mdsStat(call).catch(() => undefined);
      if (ceph === null || stat === undefined) return undefined;
      // The map still shows a server as active right after its host has failed.
      if (isServed(stat, required)) return (await allAnswer(ceph, stat.active)) || undefined;
      for (const name of stat.waiting)
        await evict(ceph, name, user, scope === "all" ? () => true : isOwn).catch(() => undefined);
      return undefined;
    },
    { intervalMs: pollIntervalMs, ...wait },
  );
}

function allAnswer(ceph: CephCommands, servers: readonly string[]): Promise<boolean> {
  return Promise.all(servers.map((name) => ceph.run(["tell", `mds.${name}`, "status"], call))).then(
    () => true,
    () => false,
  );
}

function isServed({ unserved }: MdsStat, fileSystems: ReadonlySet<string>): boolean {
  return !unserved.some((name) => fileSystems.has(name));
}

/** Evicts the matching sessions of a user from one metadata server, which must be active or taking over. */
export async function evict(
  ceph: CephCommands,
  name: string,
  user: string,
  matches: (inst: string, pid?: string) => boolean,
): Promise<void> {
  const server = ["tell", `mds.${name}`, "client"];
  const sessions = sessionsSchema.parse(await ceph.run([...server, "ls"], call));
  for (const { id, inst, client_metadata } of sessions) {
    if (client_metadata?.entity_id === user && matches(inst, client_metadata.pid))
      await ceph.run([...server, "evict", `id=${id}`], call);
  }
}

/** Whether the address in a session's `inst` belongs to this host. */
function isOwn(inst: string): boolean {
  const [, host = ""] = / (?:v[12]:|any:)?\[?([0-9a-fA-F.:]+?)\]?:\d+\/\d+$/.exec(inst) ?? [];
  return Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === host));
}
