import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { checkGatewayCapacity } from "#features/access/s3/gateway-pools.ts";
import { fittingGroups, type NewPools } from "#node/pg-limit.ts";

interface Facts {
  /** Hosts of the OSDs. */
  readonly osds: readonly string[];
  readonly settings?: Readonly<Record<string, string>>;
  /** Placement groups that are there. */
  readonly pgNum?: number;
  /** The default of mon_max_pg_per_osd. */
  readonly perOsd?: number;
}

function ceph({ osds, settings = {}, pgNum = 1, perOsd = 250 }: Facts): CephCommands {
  return {
    osdTree: async () => ({ osds: osds.map((host, id) => ({ id, reweight: 1, host })) }),
    pools: async () => [{ name: ".mgr", size: 3, pgNumSoon: pgNum }],
    run: async () => ({ default: perOsd }),
    configGet: async (who: string, key: string) => (who === "global" ? settings[key] : undefined),
  } as unknown as CephCommands;
}

const three = ["n1", "n2", "n3"];
const one = (change: Partial<NewPools> = {}): NewPools => ({ count: 1, size: undefined, ...change });

it.each<[string, Facts, NewPools, number]>([
  ["three hosts", { osds: three }, one(), 16],
  ["as many placement groups as are asked for", { osds: three }, one({ pgNum: 8 }), 8],
  ["as many as somebody has set", { osds: three, settings: { osd_pool_default_pg_num: "64" } }, one(), 64],
  ["the higher limit of Ceph 21", { osds: three, pgNum: 256, perOsd: 500 }, one(), 16],
  ["fourteen pools, as S3 and two sites make them", { osds: three }, one({ count: 14 }), 16],
])("finds a place: %s", async (_what, facts, wanted, pgNum) => {
  expect(await fittingGroups(ceph(facts), wanted, {})).toBe(pgNum);
});

it.each<[string, Facts, NewPools, string]>([
  ["more placement groups than have room", { osds: three }, one({ pgNum: 256 }), "needs 768 more"],
])("refuses %s", async (_what, facts, wanted, message) => {
  await expect(fittingGroups(ceph(facts), wanted, {})).rejects.toMatchObject({
    ...{ code: "OSD_NEEDED", message: expect.stringContaining(message) },
  });
});

it("lets the first gateway come only where all pools of S3 have room", async () => {
  await checkGatewayCapacity(ceph({ osds: three, pgNum: 186 }), {});
  await checkGatewayCapacity(ceph({ osds: [] }), {});
  await expect(checkGatewayCapacity(ceph({ osds: three, pgNum: 187 }), {})).rejects.toMatchObject({
    ...{
      code: "OSD_NEEDED",
      message: expect.stringMatching(/needs 192 more placement group replicas, .* only 189 more/),
    },
  });
});
