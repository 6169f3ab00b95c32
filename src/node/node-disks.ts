import type { Logger } from "pino";
import type { AvailableDisk, InventoryDisk } from "#api/contract/disks.ts";
import type { DeviceOwner } from "#ceph/disks/device-owners.ts";
import { DiskWatch } from "#ceph/disks/disk-watch.ts";
import { type SurveyedDisk, surveyDisks, surveyPartitions } from "#ceph/disks/disks.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";

export interface NodeDisksDeps {
  /** The devices that this node's OSDs own. */
  readonly owners: () => Promise<readonly DeviceOwner[]>;
  /**
   * Called when the list of disks has changed and must be published. Every member derives its disk events from
   * that list.
   */
  readonly onChange: () => void;
  /** Called when a device or one of its names has appeared or disappeared. */
  readonly onDevices: () => void;
  readonly log: Logger;
}

/**
 * A disk that is busy or spinning up becomes usable without any event, so it is scanned again after each of these
 * delays. The repeats then end, because the disk may be dead or in permanent use, and a scan wakes all unused disks.
 */
const rescanDelaysMs = [2_000, 10_000, 30_000];

/** Caches the list of this node's disks, and updates it when a disk is plugged in or removed. */
export class NodeDisks {
  readonly #deps: NodeDisksDeps;
  readonly #watch: DiskWatch;
  #disks: readonly InventoryDisk[] = [];
  #partitions: readonly InventoryDisk[] = [];
  readonly #sharedScan = coalesceCalls(() => this.#readDisks());
  #scanning: Promise<void> | null = null;
  #seen = false;
  #rescan: NodeJS.Timeout | undefined;
  /** The number of delays in `rescanDelaysMs` that have been used. Each call of `refresh` resets it. */
  #rescans = 0;
  /** Why the last scan failed; null if it succeeded. */
  #failure: { readonly error: unknown } | null = null;

  constructor(deps: NodeDisksDeps) {
    this.#deps = deps;
    this.#watch = new DiskWatch({}, { log: deps.log, onChange: () => this.#changed() });
  }

  #changed(): void {
    this.#deps.onDevices();
    void this.refresh();
  }

  get all(): readonly InventoryDisk[] {
    return this.#disks;
  }

  /** The unused partitions. They are not part of `all` or `available`, from which disks are chosen automatically. */
  get partitions(): readonly InventoryDisk[] {
    return this.#partitions;
  }

  get available(): readonly AvailableDisk[] {
    return this.#disks
      .filter(({ available }) => available)
      .map(({ model, sizeBytes, type, path }) => ({ model, sizeBytes, type, path }));
  }

  async start(): Promise<void> {
    this.#watch.start();
    await this.refresh();
  }

  async stop(): Promise<void> {
    this.#watch.stop();
    await this.#scanning;
    clearTimeout(this.#rescan);
  }

  /** Scans the disks. Resolves when a scan that began after this call has ended. */
  async refresh(): Promise<void> {
    this.#rescans = 0;
    this.#scanning = this.#sharedScan();
    await this.#scanning;
  }

  /** Scans the disks, and throws the error of a failed scan instead of returning an old or empty list. */
  async scan(): Promise<readonly InventoryDisk[]> {
    await this.refresh();
    if (this.#failure !== null) throw this.#failure.error;
    return this.#disks;
  }

  #rescanLater(): void {
    const delayMs = rescanDelaysMs[this.#rescans];
    if (delayMs === undefined) return;
    this.#rescan = setTimeout(() => {
      this.#rescans += 1;
      this.#scanning = this.#sharedScan();
    }, delayMs).unref();
  }

  async #readDisks(): Promise<void> {
    clearTimeout(this.#rescan);
    try {
      const owners = await this.#deps.owners();
      const disks = await surveyDisks(owners);
      const partitions = await surveyPartitions(disks, owners);
      if ([...disks, ...partitions].some(({ isTemporary }) => isTemporary)) this.#rescanLater();
      const before = JSON.stringify([this.#disks, this.#partitions]);
      this.#disks = disks.map(toInventoryDisk);
      this.#partitions = partitions.map(toInventoryDisk);
      this.#failure = null;
      if (this.#seen && before !== JSON.stringify([this.#disks, this.#partitions])) this.#deps.onChange();
      this.#seen = true;
    } catch (error) {
      this.#failure = { error };
      this.#deps.log.warn({ error: messageOf(error) }, "could not list the disks of this node");
    }
  }
}

function toInventoryDisk({ device, reasons, wipeable }: SurveyedDisk): InventoryDisk {
  const { stablePath, path, byId, byPath, model, vendor, bytes, type, rotational } = device;
  return {
    path: stablePath,
    device: path,
    byId,
    byPath,
    model,
    vendor,
    sizeBytes: bytes,
    type,
    rotational,
    available: reasons.length === 0,
    reasons: reasons.map((reason) => reason.slice(0, 300)),
    wipeable,
  };
}
