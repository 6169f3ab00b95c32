import { afterEach, expect, it, vi } from "vitest";
import * as previousVersions from "#features/storage/share-volumes/previous-versions.ts";
import { createSnapshot } from "#features/storage/snapshots/snapshots.ts";
import { snapshotStore } from "#features/storage/snapshots/store.ts";
import * as programs from "#process/run-program.ts";
import { cluster, signal } from "#test/support/snapshot-cluster.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

it("names a manual snapshot by the host's clock", async () => {
  vi.stubEnv("TZ", "America/Los_Angeles");
  vi.spyOn(previousVersions, "updatePreviousVersions").mockResolvedValue();
  const { member, state } = cluster();
  state.now = Date.UTC(2027, 0, 9, 15, 16);
  const { name } = await createSnapshot(member, { kind: "share", name: "photos" }, undefined, signal);
  expect(name).toBe("manual-2027-01-09-07_16_00");
});

it("numbers the further manual snapshots of one second, and refuses only a name that was typed", async () => {
  vi.spyOn(previousVersions, "updatePreviousVersions").mockResolvedValue();
  const { member } = cluster();
  const take = async (name?: string): Promise<string> =>
    (await createSnapshot(member, { kind: "share", name: "photos" }, name, signal)).name;
  const first = await take();
  expect([await take(), await take()]).toEqual([`${first}-2`, `${first}-3`]);
  await expect(take(first)).rejects.toMatchObject({ code: "NAME_TAKEN" });
});

it("lists the true time of an image's snapshot, although rbd and the daemon are in different zones", async () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  vi.spyOn(programs, "runProgram").mockImplementation(async (_program, _args, { env }) => {
    const timestamp = `Sat Jan  9 ${env?.TZ === "UTC" ? 15 : "07"}:16:00 2027`;
    return { exitCode: 0, stdout: JSON.stringify([{ name: "a", timestamp }]), stderr: "" };
  });
  const image = { kind: "image", pool: "vms", name: "disk" } as const;
  const store = snapshotStore(cluster().member.deps.cephNode, { ...image, target: image });
  expect(await store.list(signal)).toEqual([{ name: "a", createdAt: "2027-01-09T15:16:00.000Z" }]);
});
