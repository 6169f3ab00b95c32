import { expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { createFirstStorage, whileDisksSettle } from "#features/storage/pools/first-disks.ts";

const { signal } = new AbortController();
const needed = new MicrocephError("OSD_NEEDED", "too few disks");
const cephWith = (...osds: number[]) => ({ osdTree: async () => ({ osds }) });

it("tries again after the first disk was added", async () => {
  const create = vi.fn(async () => "created").mockRejectedValueOnce(needed);
  expect(await whileDisksSettle(cephWith(0), create, signal, { intervalMs: 1 })).toBe("created");
});

it.each([
  ["there is no disk", cephWith(), needed, 20_000],
  ["the time is up", cephWith(0), needed, 0],
  ["the error is another one", cephWith(0), new MicrocephError("MDS_NEEDED", "none is free"), 20_000],
])("does not try again if %s", async (_, ceph, error, timeoutMs) => {
  const create = vi.fn(async () => "created").mockRejectedValueOnce(error);
  await expect(whileDisksSettle(ceph, create, signal, { timeoutMs, intervalMs: 1 })).rejects.toBe(error);
});

it.each([
  ["the first pool with default settings", [".mgr"], {}, 2],
  ["a later pool", [".mgr", "images"], {}, 1],
  ["a pool with its own number of replicas", [], { size: 3 }, 1],
])("waits for new disks only before the first default pool: %s", async (_, names, request, attempts) => {
  const ceph = { ...cephWith(0), pools: async () => names.map((name) => ({ name })) as never };
  const create = vi.fn(async () => "created").mockRejectedValueOnce(needed);
  await createFirstStorage(ceph, request, create, signal).catch(() => undefined);
  expect(create).toHaveBeenCalledTimes(attempts);
});
