// An owner who types the next command without waiting for the last one.
import type { RouteName } from "#features/routes.ts";
import type { SeenOsd } from "./observation.ts";
import type { Owner } from "./owner.ts";
import { type Consents, Refusal, type Timeline } from "./world.ts";

export class BusyOwner {
  readonly owner: Owner;
  readonly timeline: Timeline;
  readonly consents: Consents = {
    acceptsDowntime: false,
    stopped: new Set(),
    givenUp: new Set(),
    inMaintenance: new Map(),
  };
  /** The OSDs at the start of the busy period. */
  readonly osds: readonly SeenOsd[];
  /** The OSDs that the owner has tried to remove. */
  readonly removed = new Set<number>();
  /** The hosts for which the owner has requested a maintenance, each with its latest request to enter or exit. */
  readonly maintenances = new Map<string, object>();
  readonly #errors: unknown[] = [];

  constructor(owner: Owner, osds: readonly SeenOsd[], backfillMinutes: number) {
    const { simulator } = owner.world;
    if (simulator === undefined) throw new Error("a busy period needs the simulator");
    this.owner = owner;
    this.osds = osds;
    this.timeline = simulator.slowDown(backfillMinutes, this.consents);
  }

  note(event: string): void {
    this.owner.history.push(event);
  }

  /** Starts a command. Faults may make it fail, so any coded error is a valid outcome. */
  start(host: string, route: RouteName, input: object, onSuccess?: (reply: unknown) => void): void {
    const { history, accepted } = this.owner;
    const line = history.push(`${host}: ${route} ${JSON.stringify(input)} is started`) - 1;
    this.timeline.submit(host, route, input).then(
      (reply) => {
        history[line] += ", and ends";
        accepted.add(route);
        onSuccess?.(reply);
      },
      (error: unknown) => {
        if (error instanceof Refusal && error.code !== "INTERNAL")
          history[line] += `, and fails: ${error.message}`;
        else this.#errors.push(error);
      },
    );
  }

  /** With 0 seconds, the commands that were started run until they have to wait. */
  async pass(seconds: number): Promise<void> {
    if (seconds > 0) this.note(`${seconds} seconds pass`);
    await this.timeline.pass(seconds);
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  async replace(
    { id, host }: SeenOsd,
    { isUsed = false, hasSerial = true, confirms = true, forces = false } = {},
  ): Promise<void> {
    const disk = this.owner.disks.get(id) ?? { units: 1 };
    const path = isUsed
      ? this.timeline.installUsedDisk(host, disk, hasSerial)
      : await this.owner.world.installDisk(host, disk);
    // An owner who replaces a disk that is down considers the disk dead.
    if (!this.timeline.isUp(id)) this.consents.givenUp.add(id);
    const consents = { confirm_no_redundancy: confirms, ...(forces && { bypass_safety_checks: true }) };
    this.start(host, "replaceDisk", { osdid: id, path, wipe: isUsed, add_first: false, ...consents });
  }

  enterMaintenance(from: string, node: string, stop_osds: boolean): void {
    const request = { node, status: "maintenance", stop_osds };
    const isFirst = !this.maintenances.has(node);
    this.maintenances.set(node, request);
    this.start(from, "maintenance", request, (reply) => {
      // If an exit overlaps with this request, either of them may have the last word.
      if (!isFirst || this.maintenances.get(node) !== request || !(reply as { done: boolean }).done) return;
      this.note(`${node} is in maintenance`);
      this.consents.inMaintenance.set(
        node,
        this.osds.flatMap(({ id, host }) => (host === node ? id : [])),
      );
    });
  }

  exitMaintenance(from: string, node: string): void {
    const request = { node, status: "non-maintenance" };
    this.maintenances.set(node, request);
    this.consents.inMaintenance.delete(node);
    this.start(from, "maintenance", request);
  }
}
