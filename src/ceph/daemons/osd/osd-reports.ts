import { isMicrocephError } from "#errors/microceph-error.ts";
import type { OsdId } from "#ids/ids.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { askAdminSocket } from "../../command/admin-socket.ts";
import type { CephPaths } from "../../config/ceph-paths.ts";

/** The interval at which the OSDs are asked to report their placement groups to the manager. */
const periodMs = 250;
/**
 * How many times the OSDs are asked to report after a change of the OSD map. After that many requests, the placement
 * groups have either settled or will take much longer.
 */
const requests = 6;

export interface OsdReportsDeps {
  readonly paths: () => Pick<CephPaths, "adminSocket">;
  /** The OSDs of this node. */
  readonly osds: () => Promise<readonly OsdId[]>;
  readonly onError: (error: unknown) => void;
}

/**
 * Prompts this node's OSDs to report their placement groups (flush_pg_stats) for a while after each change of the OSD
 * map. On their own, OSDs report at most once a second. That would slow down a cluster's setup, in which each step
 * waits for those reports to reach the manager.
 */
export class OsdReports {
  readonly #deps: OsdReportsDeps;
  #epoch: number | null = null;
  #left = 0;
  readonly #timer = new PeriodicTask(() => this.#next());
  readonly #request: PeriodicTask;

  constructor(deps: OsdReportsDeps) {
    this.#deps = deps;
    this.#request = new PeriodicTask(() => this.#ask(), deps.onError);
  }

  /** Call this with each epoch of the OSD map that is seen while the cluster is being set up. */
  mapSeen(epoch: number): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#left = requests;
    if (!this.#timer.isStarted) this.#timer.start(periodMs);
  }

  stop(): void {
    void this.#timer.stop();
  }

  #next(): void {
    this.#left -= 1;
    if (this.#left === 0) this.stop();
    void this.#request.runNow();
  }

  async #ask(): Promise<void> {
    const { osds, paths } = this.#deps;
    for (const osd of await osds()) {
      try {
        const socket = paths().adminSocket("osd", osd);
        await askAdminSocket(socket, { prefix: "flush_pg_stats" }, { deadlineMs: periodMs });
      } catch (error) {
        // An OSD that is down or still starting has nothing to report.
        if (!isMicrocephError(error)) throw error;
      }
    }
  }
}
