import { describe, expect, it } from "vitest";
import { readLosses } from "#features/storage/pools/lost-pools.ts";

interface Osd {
  readonly up?: boolean;
  readonly destroyed?: boolean;
  readonly sizeKiB?: number;
}

/** @param samples the states of the placement groups of pool 1 at each sample; the last one repeats */
function losses(osd: Osd, ...samples: string[][]): ReturnType<typeof readLosses> {
  const one = { id: 4, up: true, destroyed: false, sizeKiB: 100, ...osd };
  const ceph = {
    osdDump: async () => ({ osds: [one] }),
    osdDf: async () => [one],
    placementGroups: async () =>
      (samples.length > 1 ? samples.shift() : samples[0])?.map((state) => ({ pool: 1, state })),
  };
  return readLosses(ceph as never, new AbortController().signal, 0);
}

describe("a pool's data", () => {
  it.each<[string[], string | undefined]>([
    [["incomplete", "stale+active+clean", "unknown", "down"], "all"],
    [["incomplete", "active+clean"], "part"],
    [["active+recovery_unfound+degraded"], "part"],
    [["peering", "undersized+degraded+peered"], undefined],
  ])("in the states %j is lost to the extent %s", async (states, extent) => {
    expect((await losses({}, states)).pools.get(1)).toBe(extent);
    expect((await losses({ up: false, destroyed: true }, states)).pools.get(1)).toBe(extent);
  });

  it.each<Osd>([{ up: false }, { sizeKiB: 0 }])("is not lost while an OSD may return (%j)", async (osd) => {
    expect(await losses(osd, ["unknown"])).toEqual({ awaitedOsds: [4], pools: new Map() });
  });

  it("is not lost if an OSD that has just started brings it back", async () => {
    expect((await losses({}, ["down"], ["peering"])).pools.size).toBe(0);
  });
});
