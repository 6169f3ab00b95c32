import { expect, it } from "vitest";
import type { CephCommands } from "../../../../src/ceph/command/commands.ts";
import { planSpare } from "../../../../src/features/disks/removal-check.ts";
import type { MemberContext } from "../../../../src/node/member/member-context.ts";

/** With the confirming flag. Three zones have a host each; the first has the OSDs 0 and 1. */
function remove(osd: number, level: "host" | "rack"): ReturnType<typeof planSpare> {
  const osds = ["a", "a", "b", "c"].map((host, id) => ({
    id,
    uuid: `uuid-${id}`,
    host,
    rack: `az.${host}`,
    up: true,
    reweight: 1,
  }));
  const ceph = {
    osdTree: async () => ({ osds }),
    mgrStat: async () => ({ available: true }),
    crushRules: async () => [{ id: 1, name: `microceph_auto_${level}` }],
    configGet: async (_section: string, key: string) => (key.endsWith("crush_rule") ? "1" : undefined),
    osdDf: async () => [],
    pools: async () => [{ name: "data", applications: ["rbd"], size: 3 }],
    osdDump: async () => ({ osds, nearfullRatio: 0.85 }),
  } as unknown as CephCommands;
  const cluster = { document: { view: () => ({ removals: {} }) } } as unknown as MemberContext;
  const consent = { confirmDowngrade: true, prohibitScaledown: false };
  return planSpare(cluster, ceph, { osds: [osd], name: `osd.${osd}`, how: "" }, consent, {
    deadlineMs: 1000,
  });
}

it("the confirming flag removes a host's last OSD, but not a zone's", async () => {
  expect(await remove(3, "host")).toEqual({ mode: "drain", giveWayTo: ["uuid-3"] });
  expect(await remove(1, "rack")).toEqual({ mode: "drain", giveWayTo: null });
  await expect(remove(3, "rack")).rejects.toThrow(/only 2 racks would have OSDs.*failure-domain set host/);
});
