import { afterEach, expect, it, vi } from "vitest";
import * as cephfsLayout from "#ceph/command/cephfs-layout.ts";
import { applyShareErasure, planShareErasure } from "#features/access/shares/share-erasure.ts";
import { awaitsErasurePool } from "#features/storage/file-systems/erasure-data.ts";
import { createFileSystem } from "#features/storage/file-systems/file-systems.ts";
import type { CephWork } from "#node/define-job.ts";
import { MixedCeph } from "#test/support/mixed-ceph.ts";
import { partial } from "#test/support/partial-member.ts";
import type { TestCluster } from "#test/support/placement.ts";

afterEach(() => vi.restoreAllMocks());

const { signal } = new AbortController();
const path = "/volumes/microceph-shares/photos/1";
const hostsWith = (count: number, ...disks: TestCluster["hosts"][string]): TestCluster["hosts"] =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`n${index + 1}`, disks]));

async function withFileSystem(
  hosts: TestCluster["hosts"],
  options: { class?: "ssd" } = {},
): Promise<MixedCeph> {
  const ceph = await MixedCeph.of({ hosts, pools: [{ name: ".mgr", groups: 1 }] });
  await createFileSystem(ceph.member, { name: "home", confirmed: false, ...options }, signal);
  return ceph;
}

function apply(ceph: MixedCeph, erasure = "auto"): Promise<void> {
  vi.spyOn(cephfsLayout, "setRootPool").mockImplementation(async (_, { pool, root }) =>
    ceph.change(pool, root),
  );
  const cluster = { ...ceph.member, cephView: { renewed: vi.fn() } };
  const work = partial<CephWork>({ cluster, ceph: ceph.commands, report: vi.fn(), signal });
  return applyShareErasure({ fs: "home", path }, erasure, work);
}

it.each([
  [hostsWith(4, 100), "auto", /2\+2 permanently needs 4 hosts\. There is no spare host/],
  [
    hostsWith(3, 100, 100),
    "auto",
    /3\+3 permanently needs 3 hosts with two disks each\. There is no spare host/,
  ],
  [hostsWith(5, 100), "2+2", /2\+2 permanently needs 4 hosts\. Existing files are not converted\.$/],
])("says which hosts are needed, and whether one is spare (%#)", async (hosts, erasure, text) => {
  const { member } = await withFileSystem(hosts);
  expect((await planShareErasure(member, "home", erasure, signal)).consequence).toMatch(text);
});

it("refuses instead of keeping replicas if no profile is safe", async () => {
  await expect(apply(await withFileSystem(hostsWith(3, 100)))).rejects.toMatchObject({ code: "OSD_NEEDED" });
});

it("keeps the device class of the file system, and reuses its pool for auto", async () => {
  const ceph = await withFileSystem(hostsWith(5, 100, "50 ssd"), { class: "ssd" });
  await apply(ceph, "2+2");
  await apply(ceph, "auto");
  expect(ceph.fileSystems.get("home")?.slice(2)).toEqual(["cephfs.home.erasure-2-2"]);
  expect(ceph.pools()["cephfs.home.erasure-2-2"]).toMatch(/^erasure_host_ssd ssd 4 cephfs/);
});

it("sets only the share's layout, and completes after a kill at any step", async () => {
  const start = await withFileSystem(hostsWith(4, 100));
  const copy = (killAt = Number.POSITIVE_INFINITY): MixedCeph => {
    const ceph = Object.assign(start.copy(), { killAt });
    ceph.fileSystems.set("home", start.fileSystems.get("home") ?? []);
    return ceph;
  };
  const whole = copy();
  await apply(whole);
  expect(whole.pools()["cephfs.home.erasure-2-2"]).toContain(` ${path} `);
  // Otherwise `fs create home --erasure auto` would point the whole file system at the pool.
  expect(awaitsErasurePool("home", await whole.commands.pools())).toBe(false);
  for (let step = 1; step < whole.changes; step += 1) {
    const ceph = copy(step);
    await expect(apply(ceph), `step ${step}`).rejects.toThrow("killed");
    await apply(ceph);
    expect([ceph.pools(), ceph.fileSystems], `step ${step}`).toEqual([whole.pools(), whole.fileSystems]);
  }
}, 120_000);
