import type { BlockDevice } from "./inventory.ts";

declare const guarded: unique symbol;

/**
 * A device that may be written to now. Every function that writes to a device takes this type, and only
 * `DeviceGuard` and the installer create it.
 */
export interface WritableDevice extends Pick<BlockDevice, "path" | "bytes" | "partitions"> {
  readonly [guarded]: true;
}
