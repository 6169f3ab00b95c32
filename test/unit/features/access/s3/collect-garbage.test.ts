import { expect, it, vi } from "vitest";
import { garbageReconciler } from "#features/access/s3/collect-garbage.ts";
import { dataPool, gatewayPools } from "#features/access/s3/gateway-pools.ts";
import { partialMember } from "#test/support/partial-member.ts";

/** A leader whose cluster has one million bytes of disk space. */
function collector(code: string, bytes: number) {
  const state = { now: 0, bytes, objects: 1, raises: {} };
  const options: { section: string; name: string; value: string }[] = [];
  const check = { code };
  const pools: { name: string; isFull?: true; isNearlyFull?: true }[] = gatewayPools.map(({ name }) => ({
    name,
    isNearlyFull: true,
  }));
  const report = vi.fn();
  const garbage = {
    measureBytes: vi.fn(async () => state.bytes),
    collect: vi.fn(async () => {
      state.bytes = 0;
    }),
  };
  const answer = async ([command]: readonly string[]) =>
    command === "df"
      ? { pools: [{ name: dataPool, stats: { stored: 1, objects: state.objects } }] }
      : state.raises;
  const member = partialMember({
    self: "n1",
    cephView: { health: { checks: [check], usage: { totalBytes: 1e6 } }, maps: { pools }, refresh: vi.fn() },
    deps: {
      steadyNow: () => state.now,
      log: { info: vi.fn() },
      cephNode: { commands: { run: answer, configDump: async () => options } },
    },
    journal: { members: () => new Map(), entries: () => [] },
    document: { view: () => ({ labels: {}, nodes: {}, services: {}, settings: {} }) },
    quorum: { report: () => ({ holder: "n1" }) },
    reconcilers: { report },
  });
  const { run } = garbageReconciler(member, garbage);
  const pass = async (seconds: number): Promise<void> => {
    for (const end = state.now + seconds * 1000; state.now < end; state.now += 10_000)
      await run(new AbortController().signal);
  };
  return { state, options, check, pools, garbage, pass, published: (): unknown => report.mock.lastCall?.[1] };
}

it("starts no process while there is enough space", async () => {
  const { garbage, pass } = collector("MON_DOWN", 5000);
  await pass(3600);
  expect(garbage.measureBytes).not.toHaveBeenCalled();
});

it("measures a nearly full cluster again only after its objects have changed", async () => {
  const { state, garbage, pass } = collector("OSD_NEARFULL", 0);
  await pass(3600);
  expect(garbage.measureBytes).toHaveBeenCalledOnce();
  Object.assign(state, { objects: 0, bytes: 5000 });
  await pass(10);
  expect(state.bytes).toBe(0);
});

it("frees a small amount only after the full ratio was raised", async () => {
  const { state, pass } = collector("OSD_BACKFILLFULL", 500);
  await pass(60);
  expect(state.bytes).toBe(500);
  const raise = { original: 0.95, raised: 0.96, until: "2027-01-01T00:00:00Z" };
  state.raises = { "microceph/full-ratio/1": JSON.stringify(raise) };
  await pass(10);
  expect(state.bytes).toBe(0);
});

it("only reports the space while the pools are full, and withdraws the report afterwards", async () => {
  const { check, pools, pass, published } = collector("OSD_FULL", 500);
  for (const pool of pools) pool.isFull = true;
  await pass(600);
  expect(published()).toEqual({ pool: dataPool, bytes: 500 });
  check.code = "MON_DOWN";
  await pass(10);
  expect(published()).toBeNull();
});

it("tries again later after a collection that failed or freed nothing", async () => {
  const { state, garbage, pass } = collector("OSD_NEARFULL", 5000);
  garbage.collect.mockRejectedValueOnce(new Error("crashed")).mockResolvedValueOnce();
  await expect(pass(10)).rejects.toThrow("crashed");
  await pass(200);
  expect(state.bytes).toBe(5000);
  await pass(60);
  expect(state.bytes).toBe(0);
});

it("does not let radosgw-admin create a removed pool again", async () => {
  const { pools, garbage, pass } = collector("OSD_NEARFULL", 5000);
  pools.pop();
  await pass(60);
  expect(garbage.collect).not.toHaveBeenCalled();
});

it("keeps deleted objects if the full OSD belongs to another pool", async () => {
  const { state, pools, pass } = collector("OSD_FULL", 5000);
  for (const pool of pools) delete pool.isNearlyFull;
  await pass(60);
  expect(state.bytes).toBe(5000);
});

it.each([
  ["rgw_enable_gc_threads", "false", 5000],
  ["rgw_gc_obj_min_wait", "86400", 5000],
  ["rgw_gc_obj_min_wait", "60", 0],
])("with %s = %s, leaves %d bytes", async (name, value, bytes) => {
  const { state, options, pass } = collector("OSD_NEARFULL", 5000);
  options.push({ section: "client.rgw", name, value });
  await pass(60);
  expect(state.bytes).toBe(bytes);
});
