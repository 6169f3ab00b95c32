import type { WriteGuard } from "#ceph/disks/device-guard.ts";
import { emptyContents } from "#ceph/disks/disk-identity.ts";
import type { WritableDevice } from "#ceph/disks/writable-device.ts";
import type { DiskReader } from "#features/storage/disks/bound-disks.ts";

/** What the guard gives out for a device; in a test also for a file or for nothing at all. */
export function writable(path: string, bytes = 2 ** 30): WritableDevice {
  return { path, bytes, partitions: [] } as unknown as WritableDevice;
}

/** A guard that lets everything pass but what `ask` throws at, and tells each question. */
export function fakeGuard(ask: (question: string, path: string) => void = () => undefined): WriteGuard {
  const pass =
    (question: string) =>
    async (path: string, own?: unknown): Promise<WritableDevice> => {
      ask(own === undefined ? question : `${question} again`, path);
      return writable(path);
    };
  return {
    ownerOf: async () => null,
    check: async (path, { wipe }) => ask(wipe ? "may wipe" : "check", path),
    toWipe: pass("may wipe"),
    toFill: pass("check"),
    toErase: async () => null,
    toPartition: pass("may partition"),
    toClear: pass("may clear"),
  };
}

/** Reads empty disks that never change their names. */
export const steadyDisks: DiskReader = {
  identify: async (path) => ({ path, connection: path, serial: null }),
  fingerprint: async () => emptyContents,
};
