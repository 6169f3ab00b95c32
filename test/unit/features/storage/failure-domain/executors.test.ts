import { beforeEach, describe, expect, it } from "vitest";
import type { CephCommands, CrushBucket } from "#ceph/command/commands.ts";
import { estimateCrushChange } from "#control/crush/crush-estimate.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { kinds } from "#control/decisions.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { crushExecutors } from "#features/storage/failure-domain/executors.ts";
import type { Json } from "#ids/json.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import { model, snapshotOf } from "#test/support/placement.ts";
import { cephOf } from "#test/support/placement-ceph.ts";

let buckets: CrushBucket[];
let commands: string[];
let refusal: string | null;

const ceph = {
  osdTree: async () => ({ osds: [], hosts: [], buckets }),
  run: async (words: readonly string[]) => {
    commands.push(words.join(" "));
    if (refusal !== null) throw new MicrocephError("CEPH_REFUSED", "refused", { data: { errno: refusal } });
    return null;
  },
} as unknown as CephCommands;

function executorsOf(commands: CephCommands, more: Partial<Parameters<typeof crushExecutors>[0]> = {}) {
  const estimate = () => Promise.reject(new Error("no estimate is expected"));
  return crushExecutors({
    ceph: () => commands,
    callMs: () => 1000,
    removals: () => ({}),
    estimate,
    ...more,
  });
}

async function carryOut(body: Json) {
  const executor = executorsOf(ceph)[kinds.topology];
  return executor?.({ body } as Entry, new AbortController().signal);
}

beforeEach(() => {
  buckets = [{ name: "n1", type: "host", parent: "default", items: 1 }];
  commands = [];
  refusal = null;
});

describe("decisions about the tree", () => {
  it("makes the rack and puts the host into it", async () => {
    expect(await carryOut({ op: "place", places: [{ bucket: "n1", rack: "az.a" }] })).toMatchObject({
      state: "done",
    });
    expect(commands).toEqual([
      "osd crush add-bucket az.a rack",
      "osd crush move az.a root=default",
      "osd crush move n1 rack=az.a",
    ]);
  });

  it("takes a host out of its rack", async () => {
    buckets = [{ name: "n1", type: "host", parent: "az.a", items: 1 }];
    await carryOut({ op: "place", places: [{ bucket: "n1", rack: null }] });
    expect(commands).toEqual(["osd crush move n1 root=default"]);
  });

  it.each(["row7", null])("touches no host that was put into %s meanwhile", async (parent) => {
    buckets = [{ name: "n1", type: "host", parent, items: 1 }];
    expect(await carryOut({ op: "place", places: [{ bucket: "n1", rack: "az.a" }] })).toMatchObject({
      state: "abandoned",
    });
    expect(commands).toEqual([]);
  });

  it("removes an empty bucket, and is done when it is gone already", async () => {
    expect(await carryOut({ op: "remove", bucket: "n1" })).toMatchObject({ state: "done" });
    expect(commands).toEqual(["osd crush rm n1"]);
    buckets = [];
    expect(await carryOut({ op: "remove", bucket: "n1" })).toMatchObject({ state: "done" });
    expect(commands).toHaveLength(1);
  });

  it("leaves a bucket that is no longer empty", async () => {
    refusal = "ENOTEMPTY";
    expect(await carryOut({ op: "remove", bucket: "n1" })).toMatchObject({ state: "abandoned" });
  });
});

describe("a decision on how often CRUSH looks for places", () => {
  it.each([
    [50, [200]],
    [200, []],
    [1000, []],
  ])("changes %i tries to %j", async (now, expected) => {
    const set: number[] = [];
    const asked = {
      chooseTries: async () => now,
      setChooseTries: async (tries: number) => void set.push(tries),
    } as unknown as CephCommands;
    const executor = executorsOf(asked)[kinds.chooseTries];
    const outcome = await executor?.(
      { body: { tries: 200 } } as unknown as Entry,
      new AbortController().signal,
    );
    expect([outcome?.state, set]).toEqual(["done", expected]);
  });
});

describe("a decided step from hosts to racks", () => {
  async function apply(leaving: readonly number[]) {
    const snapshot = await snapshotOf({
      hosts: { n1: [10], n2: [10], n3: [10, 2], n4: [10] },
      racks: { n1: "az.a", n2: "az.b", n3: "az.c", n4: "az.a" },
      pools: [{ name: "data", storedGib: 3 }],
    });
    const removals = Object.fromEntries(
      leaving.map((osd) => [`uuid-${osd}`, { osd, mode: "drain" } as OsdRemoval]),
    );
    const changing = {
      ...cephOf(
        () => snapshot,
        () => "microceph_auto_host",
      ),
      createReplicatedRule: async () => 2,
      configSet: async (_who: string, key: string) => void commands.push(key),
      setPool: async (pool: string) => void commands.push(pool),
    };
    const executor = executorsOf(changing, {
      removals: () => removals,
      estimate: (change) => estimateCrushChange(model, snapshot, change, leavingOsds(removals)),
    })[kinds.failureDomain];
    const body: Json = { from: "host", to: "rack", pools: ["data"] };
    return executor?.({ body } as Entry, new AbortController().signal);
  }

  it("is applied while it is still right", async () => {
    expect([await apply([]), commands]).toMatchObject([
      { state: "done" },
      ["osd_pool_default_crush_rule", "data"],
    ]);
  });

  it.each([
    [[3, 4], "OSDs are running on 2 racks"],
    [[3], "osd.4 on n3 would be 150 % full"],
  ])("is abandoned if the removal of %j was requested since", async (leaving, reason) => {
    expect([await apply(leaving), commands]).toMatchObject([
      { state: "abandoned", reason: expect.stringContaining(reason) },
      [],
    ]);
  });
});
