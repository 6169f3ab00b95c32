import { networkInterfaces } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { CephCommands, MdsStat } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";

/** The fields that we use from a metadata server's answer to `client ls`. */
const sessionsSchema = z.array(
  z.object({
    id: z.int(),
    /** For example `client.4305 v1:192.0.2.1:0/3398239`. */
    inst: z.string().default(""),
    client_metadata: z.object({ entity_id: z.string().optional(), pid: z.string().optional() }).optional(),
  }),
);

/**
 * How long a gateway waits for metadata servers to serve its file systems. `placed` applies when the gateway is
 * deployed. `booted` applies after a boot, and is longer because the whole cluster may be starting.
 */
export const mdsTimeoutMs = { placed: 180_000, booted: 600_000 };

const call = { deadlineMs: 10_000 };
const urgentCall = { ...call, urgent: true };
/** A busy host needs seconds to start the eviction command, and an attempt that times out would have to start over. */
const evictionTimeoutMs = 30_000;
const pollIntervalMs = 500;

/**
 * Evicts the CephFS sessions that a client on this host has left behind. ganesha leaves its sessions open when it
 * stops, so that it can reclaim its locks later. But a metadata server that takes over waits five minutes for each such
 * session before it serves. The eviction is repeated until all `fileSystems` are served. Throws DEADLINE_EXCEEDED.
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
 * Waits until metadata servers serve these file systems. ganesha must not start earlier: its NFS grace period begins at
 * its start, but it accepts clients only after it has mounted the file systems.
 *
 * Meanwhile, the stale CephFS sessions of `user` are evicted:
 * - If `scope` is "own", this host's sessions are evicted from the servers that are taking over.
 * - If `scope` is "all", the sessions of all hosts are evicted, from the active servers too. That cuts off a gateway
 *   that was replaced but still runs.
 *
 * The locks of an evicted session can be restored only by the gateway's next run. Throws DEADLINE_EXCEEDED, CANCELLED.
 */
export async function untilServed(
  commands: () => CephCommands | null,
  user: string,
  scope: "own" | "all",
  fileSystems: () => Promise<ReadonlySet<string>>,
  wait: WaitOptions,
): Promise<void> {
  const fence = new SessionFence([user]);
  await waitUntil(
    "metadata servers to serve the exported file systems",
    async () => {
      const required = await fileSystems();
      if (required.size === 0) return true;
      const ceph = commands();
      const readMap = async (): Promise<MdsStat | undefined> =>
        ceph?.mdsStat(scope === "all" ? urgentCall : call).catch(() => undefined);
      const stat = await readMap();
      if (ceph === null || stat === undefined) return undefined;
      // A server that has restarted since the map was read answers under the same name, while it replays its journal.
      const isStillServed = async (): Promise<boolean> => {
        const later = await readMap();
        return later !== undefined && isServed(later, required) && later.active.join() === stat.active.join();
      };
      if (scope === "all") {
        const fenced = await fence.evictFrom(ceph, stat, stat.active);
        return (fenced && isServed(stat, required) && (await isStillServed())) || undefined;
      }
      // Do not trust the MDS map alone: it still shows a metadata server as active just after its host has failed.
      // Require an answer from every active metadata server.
      if (isServed(stat, required)) {
        const calls = stat.active.map((name) => ceph.run(["tell", `mds.${name}`, "status"], call));
        return ((await allSucceed(calls)) && (await isStillServed())) || undefined;
      }
      await allSucceed(stat.waiting.map((name) => evict(ceph, name, user, isOwn)));
      return undefined;
    },
    { intervalMs: scope === "all" ? pollIntervalMs / 2 : pollIntervalMs, ...wait },
  );
}

/**
 * Evicts all CephFS sessions of the given Ceph users, and remembers on which metadata servers that has succeeded. The
 * eviction is not repeated on those servers, because the gateway's clients are blocked until the eviction ends, and
 * every further command would prolong their wait.
 */
export class SessionFence {
  readonly #users: readonly string[];
  #fenced = new Set<string>();

  constructor(users: readonly string[]) {
    this.#users = users;
  }

  /**
   * @returns false if the call must be repeated, because one of the servers does not answer or is replaying its journal
   */
  async evictFrom(
    ceph: CephCommands,
    { active, waiting, takingOver }: Pick<MdsStat, "active" | "waiting" | "takingOver">,
    servers: readonly string[],
  ): Promise<boolean> {
    // Forget the evictions on metadata servers that no longer hold a rank. Such a server may later take over another
    // rank, whose sessions have not been evicted.
    this.#fenced = this.#fenced.intersection(new Set(active));
    const isReady = (name: string): boolean => waiting.includes(name) || !takingOver.includes(name);
    const pending = servers.filter((name) => !this.#fenced.has(name) && isReady(name));
    await Promise.all(
      pending.map(async (name) => {
        if (await allSucceed(this.#users.map((user) => evictAll(ceph, name, user)))) this.#fenced.add(name);
      }),
    );
    return servers.every((name) => this.#fenced.has(name));
  }
}

async function allSucceed(calls: readonly Promise<unknown>[]): Promise<boolean> {
  return (await Promise.allSettled(calls)).every(({ status }) => status === "fulfilled");
}

function isServed({ unserved }: MdsStat, fileSystems: ReadonlySet<string>): boolean {
  return !unserved.some((name) => fileSystems.has(name));
}

/**
 * Evicts all sessions of a user from one metadata server. This starts one `ceph` process, whereas `evict` starts one
 * for each session. Sessions are selected by `entity_id`. The filter `auth_name` would match nothing, because Ceph 20
 * leaves that field of a session empty.
 */
export async function evictAll(ceph: CephCommands, name: string, user: string): Promise<void> {
  const ended = new AbortController();
  const { signal } = ended;
  // Abort the eviction as soon as the metadata server has been replaced. If the server's host has failed, the command
  // would otherwise hang until its deadline, even after a standby has taken over.
  const untilReplaced = async (): Promise<never> => {
    do await delay(pollIntervalMs, undefined, { signal });
    while ((await ceph.mdsStat(urgentCall).catch(() => null))?.active.includes(name) !== false);
    throw new MicrocephError("NOT_READY", `the metadata server ${name} has been replaced`);
  };
  const args = ["tell", `mds.${name}`, "client", "evict", `client_metadata.entity_id=${user}`];
  await Promise.race([ceph.run(args, { deadlineMs: evictionTimeoutMs, signal }), untilReplaced()]).finally(
    () => ended.abort(),
  );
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
