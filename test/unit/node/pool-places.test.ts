import { expect, it } from "vitest";
import type { CephCommands } from "../../../src/ceph/command/commands.ts";
import { checkGatewayRoom, placeable, type WantedPools } from "../../../src/node/pool-places.ts";

interface Facts {
  /** Hosts of the OSDs; one that is away has a `!`. */
  readonly osds: readonly string[];
  readonly settings?: Readonly<Record<string, string>>;
  readonly rule?: "osd" | "host";
  /** Placement groups that are there. */
  readonly pgNum?: number;
  /** The default of mon_max_pg_per_osd. */
  readonly perOsd?: number;
}

function ceph({ osds, settings = {}, rule = "host", pgNum = 1, perOsd = 250 }: Facts): CephCommands {
  const set: Record<string, string> = { osd_pool_default_crush_rule: "1", ...settings };
  return {
    osdTree: async () => ({
      osds: osds.map((host, id) => ({
        ...{ id, up: !host.endsWith("!"), reweight: 1, host: host.replace("!", ""), rack: null },
      })),
    }),
    crushRules: async () => [{ id: 1, name: `microceph_auto_${rule}`, failureDomain: rule }],
    pools: async () => [{ name: ".mgr", size: 3, pgNumSoon: pgNum }],
    run: async () => ({ default: perOsd }),
    configGet: async (who: string, key: string) => (who === "global" ? set[key] : undefined),
  } as unknown as CephCommands;
}

const three = ["n1", "n2", "n3"];
const one = (change: Partial<WantedPools> = {}): WantedPools => ({ count: 1, size: undefined, ...change });

it.each<[string, Facts, WantedPools, number]>([
  ["three hosts", { osds: three }, one(), 16],
  ["as many placement groups as are asked for", { osds: three }, one({ pgNum: 8 }), 8],
  ["as many as somebody has set", { osds: three, settings: { osd_pool_default_pg_num: "64" } }, one(), 64],
  ["the higher limit of Ceph 21", { osds: three, pgNum: 256, perOsd: 500 }, one(), 16],
  ["a host is away", { osds: ["n1", "n2", "n3!"] }, one({ size: 3 }), 16],
  ["one host with disks enough", { osds: ["n1", "n1", "n1"], rule: "osd" }, one(), 16],
  ["fourteen pools, as S3 and two sites make them", { osds: three }, one({ count: 14 }), 16],
])("finds a place: %s", async (_what, facts, wanted, pgNum) => {
  expect(await placeable(ceph(facts), wanted, {})).toBe(pgNum);
});

it.each<[string, Facts, WantedPools, string]>([
  [
    "ten copies on four hosts",
    { osds: [...three, "n4"] },
    one({ size: 10 }),
    "the cluster has 4. (`--size` is the",
  ],
  [
    "three copies on two hosts",
    { osds: ["n1", "n1", "n2"] },
    one({ size: 3 }),
    "disks on 3 hosts, but the cluster has 2",
  ],
  ["no OSD that runs", { osds: ["n1!"] }, one(), "no running OSD"],
  ["a pool that would take no data", { osds: ["n1"] }, one(), "only when OSDs are running on 2 hosts"],
  ["more placement groups than have room", { osds: three }, one({ pgNum: 256 }), "needs 768: add a disk"],
])("refuses %s", async (_what, facts, wanted, message) => {
  await expect(placeable(ceph(facts), wanted, {})).rejects.toMatchObject({
    ...{ code: "OSD_NEEDED", message: expect.stringContaining(message) },
  });
});

it("lets the first gateway come only where all pools of S3 have room", async () => {
  await checkGatewayRoom(ceph({ osds: three, pgNum: 186 }), {});
  await checkGatewayRoom(ceph({ osds: [] }), {});
  await expect(checkGatewayRoom(ceph({ osds: three, pgNum: 187 }), {})).rejects.toMatchObject({
    ...{
      code: "OSD_NEEDED",
      message: expect.stringContaining("capacity for 189 more placement group replicas, but needs 192"),
    },
  });
});
