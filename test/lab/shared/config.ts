import { expect, it } from "vitest";
import { reconcileScrubHours } from "#features/cluster/config/scrub-hours.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("lets an OSD rebuild two placement groups at once, which its scheduler does not undo", async () => {
    const get = ["tell", "osd.1", "config", "get", "osd_max_backfills"];
    expect(await shared.cluster.cephJson("n1", ...get)).toEqual({ osd_max_backfills: "3" });
  });

  // The leader waits an hour before its first check, so the test calls that check itself.
  it("restricts the OSDs' scrubs to the night, until they fall behind", async () => {
    const { cluster } = shared;
    const ceph = {
      configDump: async () =>
        (await cluster.cephJson<object[]>("n1", "config", "dump")).map((row) => ({ mask: "", ...row })),
      configSet: (...args: string[]) => cluster.ceph("n1", "config", "set", ...args.slice(0, 3)),
      run: (args: string[]) =>
        args[0] === "pg" ? cluster.cephJson("n1", ...args) : cluster.ceph("n1", ...args),
    } as never;
    const beginHour = () =>
      expect.poll(() => cluster.cephJson("n1", "tell", "osd.1", "config", "get", "osd_scrub_begin_hour"), {
        timeout: 30_000,
      });
    expect(await reconcileScrubHours(ceph, Date.now(), {})).toBe(true);
    await beginHour().toEqual({ osd_scrub_begin_hour: "23" });
    expect(await reconcileScrubHours(ceph, Date.now() + 11 * 86_400_000, {})).toBe(true);
    await beginHour().toEqual({ osd_scrub_begin_hour: "0" });
  });
}
