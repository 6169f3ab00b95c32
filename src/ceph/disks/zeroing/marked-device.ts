import { open } from "node:fs/promises";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { searchableDevices } from "../device-kinds.ts";
import { readInTurn } from "../device-reads.ts";
import { type DiskIdentity, identifyDisk, listingOf } from "../disk-identity.ts";
import type { DiskDeps } from "../judgement.ts";
import { readAt } from "../pristine.ts";
import { markIn } from "./mark.ts";
import { zeroMarked } from "./zero-task.ts";
import type { Zeroing, Zeroings } from "./zeroings.ts";

/** A device that punches holes finishes many ranges in a second, and each stored progress costs two flushes. */
const storeIntervalMs = 5_000;

export interface ZeroingDeps extends DiskDeps {
  readonly zeroings: Zeroings;
  readonly onProgress: (doneBytes: number) => void;
}

/** Zeroes one marked device, under whichever name it has now. */
export class MarkedDevice {
  readonly #id: string;
  readonly #deps: ZeroingDeps;
  /** The connections of devices without the mark. They are read only once, so that unused disks can sleep. */
  readonly #others = new Set<string>();

  constructor(id: string, deps: ZeroingDeps) {
    this.#id = id;
    this.#deps = deps;
  }

  /**
   * Continues the zeroing, and records its end. Returns why the zeroing has to wait, or null. An abort leaves the record
   * as it is.
   */
  async advance(signal: AbortSignal): Promise<string | null> {
    const { zeroings } = this.#deps;
    const record = zeroings.get(this.#id);
    if (record?.state !== "marked") return null;
    const isLast = record.doneBytes === record.device?.bytes;
    const found = await this.#find(record);
    if (found === "absent") return "it is not connected, or does not answer";
    // A crash may have followed the removal of the mark.
    if (found === "unmarked")
      return this.#end(isLast ? null : "the mark that the erasure put at its start is missing");
    try {
      await zeroings.write(this.#id, signal, (signal) => this.#zero(record, found, signal));
      return null;
    } catch (error) {
      if (signal.aborted || isMicrocephError(error, "CANCELLED")) return null;
      if (isMicrocephError(error, "DISK_CHANGED")) return this.#end(error.message);
      // A disk that was unplugged fails like a broken one, but it may return.
      const isBroken = isMicrocephError(error, "DISK_FAULTY") && (await this.#isConnected(found));
      return isBroken ? this.#end(error.message) : messageOf(error);
    }
  }

  async #zero(
    record: Zeroing,
    { path, connection, serial }: DiskIdentity,
    signal: AbortSignal,
  ): Promise<void> {
    const { zeroings, run, onProgress } = this.#deps;
    const bytes = record.device?.bytes ?? 0;
    const store = (change: Partial<Zeroing>): Promise<void> => zeroings.update(this.#id, ["marked"], change);
    if (connection !== record.device?.connection)
      await store({ path, device: { connection, serial, bytes } });
    let storedAt = Number.NEGATIVE_INFINITY;
    await zeroMarked(path, record, { run, signal }, (doneBytes) => {
      onProgress(doneBytes);
      if (doneBytes === bytes || performance.now() - storedAt < storeIntervalMs) return;
      storedAt = performance.now();
      // Any error: without the stored progress, a later run only repeats some work.
      store({ doneBytes }).catch(() => undefined);
    });
    await store(record.doneBytes === bytes ? { state: "zeroed" } : { doneBytes: bytes });
  }

  async #end(reason: string | null): Promise<null> {
    const change: Partial<Zeroing> =
      reason === null ? { state: "zeroed" } : { state: "stopped", reason, isUnexpected: true };
    await this.#deps.zeroings.update(this.#id, ["marked"], change);
    return null;
  }

  /** A copy of the disk has the mark too, so a device with another serial number is never chosen. */
  async #find({ device: known, path }: Zeroing): Promise<DiskIdentity | "absent" | "unmarked"> {
    const listing = await listingOf(this.#deps.roots)();
    const searchable = searchableDevices(listing.devices);
    const marked: DiskIdentity[] = [];
    let isUnmarked = false;
    for (const device of listing.devices) {
      const present = await identifyDisk(device.path, async () => listing);
      const isConnected = present.connection === known?.connection;
      const mayBeIt = isConnected || (device.bytes === known?.bytes && present.serial === known.serial);
      if (!mayBeIt) continue;
      const mark =
        !searchable.includes(device) || this.#others.has(present.connection)
          ? null
          : await markOf(device.path);
      if (mark === this.#id && isConnected) return present;
      if (mark === this.#id) marked.push(present);
      else if (mark !== undefined) {
        this.#others.add(present.connection);
        isUnmarked ||= isConnected || present.serial !== null || present.path === path;
      }
    }
    const [only, copy] = marked;
    if (only === undefined) return isUnmarked ? "unmarked" : "absent";
    return copy === undefined ? only : "absent";
  }

  async #isConnected({ path, connection }: DiskIdentity): Promise<boolean> {
    try {
      return (await identifyDisk(path, listingOf(this.#deps.roots))).connection === connection;
    } catch (error) {
      if (isMicrocephError(error, "NOT_FOUND")) return false;
      throw error;
    }
  }
}

/** Undefined if the device cannot be read. */
function markOf(path: string): Promise<string | null | undefined> {
  const read = async (): Promise<string | null> => {
    await using device = await open(path);
    return markIn(await readAt(device, 0));
  };
  // Any error: failing disks return many different codes, and the caller tries again.
  return readInTurn(path, read).catch(() => undefined);
}
