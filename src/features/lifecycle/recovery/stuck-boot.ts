// An OSD ignores a map that arrives while it initializes, and the monitor does not send that map again. This can happen
// if the OSD is no longer full when it starts, as after its disk was enlarged. The OSD then never boots.
import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { type DaemonDeps, daemonPid } from "#ceph/daemons/deps.ts";
import { signalProcess } from "#ceph/runner/processes.ts";
import type { OsdId } from "#ids/ids.ts";

const stuckMs = 30_000;
const awaitsMap = z.object({ state: z.literal("preboot"), newest_map: z.coerce.number() });

/** Restarts an OSD that waits in vain for a newer map. It does so once, because a slow disk can look the same. */
export class StuckBoots {
  readonly #daemons: DaemonDeps;
  readonly #waits = new Map<OsdId, { readonly pid: number; readonly map: number; readonly since: number }>();
  readonly #restarted = new Set<OsdId>();

  constructor(daemons: DaemonDeps) {
    this.#daemons = daemons;
  }

  /**
   * @param epoch the epoch of the monitors' OSD map
   * @returns whether the OSD is starting, and must be checked again
   */
  async check(osd: OsdId, isUp: boolean, epoch: number, now: number): Promise<boolean> {
    const { paths, log } = this.#daemons;
    if (isUp) this.#restarted.delete(osd);
    if (isUp || this.#restarted.has(osd)) return false;
    const pid = await daemonPid(this.#daemons, "osd", osd);
    if (pid === null) return false;
    const [reply] = await Promise.allSettled([
      askAdminSocket(paths.adminSocket("osd", osd), { prefix: "status" }),
    ]);
    const map = reply.status === "fulfilled" ? awaitsMap.safeParse(reply.value).data?.newest_map : undefined;
    const wait = this.#waits.get(osd);
    if (map === undefined || map >= epoch) this.#waits.delete(osd);
    else if (wait?.pid !== pid || wait.map !== map) this.#waits.set(osd, { pid, map, since: now });
    else if (now - wait.since >= stuckMs) {
      log.warn({ osd }, "the OSD has missed a map and cannot boot, so it is restarted");
      this.#restarted.add(osd);
      // The supervisor starts the OSD again, unless the OSD has been stopped in the meantime.
      signalProcess(pid, "SIGTERM");
    }
    return true;
  }
}
