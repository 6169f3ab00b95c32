import { describe, expect, it } from "vitest";
import {
  type BudgetedDaemon,
  daemonsOf,
  defaultBudget,
  mib,
  planMemory,
  tunableOf,
} from "#ceph/plan/memory-budget.ts";
import { Random } from "#test/support/virtual-time.ts";

const fullHost = ["osd", "osd", "mon", "mgr", "mds", "rgw"].map((type) => ({ type }));

it.each([
  [256, 0],
  [2048, 1664],
  [8192, 7372],
  [262_144, 258_048],
])("gives a host with %i MiB a default budget of %i MiB", (total, budget) => {
  expect(defaultBudget(total * mib)).toBe(budget * mib);
});

it.each([
  [2048, "overcommitted", [896, 896, 640, 384, 128, 256]],
  [4096, "tight", [909, 909, 641, 384, 132, 256]],
  [8192, "ok", [2093, 2093, 796, 384, 591, 256]],
  [32_768, "ok", [4096, 4096, 2048, 384, 4096, 256]],
])("finds a host with %i MiB, two OSDs and every other daemon %s", (total, state, targets) => {
  expect(planMemory(defaultBudget(total * mib), fullHost)).toMatchObject({
    state,
    targets: targets.map((target) => target * mib),
  });
});

it("gives the other daemons what remains beside an operator's value", () => {
  // Of 6144 MiB, microcephd takes 280 and the first OSD 3600. The second OSD needs 1.2 times its target.
  const { targets } = planMemory(6144 * mib, [{ type: "osd", fixedBytes: 3000 * mib }, { type: "osd" }]);
  expect(targets).toEqual([3000 * mib, 1886 * mib]);
});

it("plans again from published facts without freezing the budget's own targets", () => {
  const daemons = [
    { type: "osd", count: 2, bytes: 1, source: "budget" },
    { type: "mon", count: 1, bytes: 2, source: "operator" },
  ];
  expect(daemonsOf({ daemons })).toEqual([{ type: "osd" }, { type: "osd" }, { type: "mon", fixedBytes: 2 }]);
});

describe("on random hosts", () => {
  const hosts = Array.from({ length: 500 }, (_, seed) => {
    const random = new Random(seed);
    const below = (limit: number): number => random.whole(0, limit - 1);
    const types = [
      ...Array<string>(below(9)).fill("osd"),
      ...["mon", "mgr", "mds", "rgw", "nfs"].filter(() => below(2) === 0),
    ];
    const daemons = types.map(
      (type): BudgetedDaemon => (below(6) === 0 ? { type, fixedBytes: (896 + below(8192)) * mib } : { type }),
    );
    const budget = below(2 ** (12 + below(5))) * mib;
    return { label: `seed ${seed}`, daemons, budget, plan: planMemory(budget, daemons) };
  });

  it("reaches every state", () => {
    expect(new Set(hosts.map(({ plan }) => plan.state)).size).toBe(3);
  });

  it("keeps fixed sizes, and chooses other targets between the minimum and Ceph's default", () => {
    for (const { label, daemons, plan } of hosts) {
      for (const [index, { type, fixedBytes }] of daemons.entries()) {
        const tunable = tunableOf(type);
        const floor = plan.state === "ok" ? tunable?.recommended : tunable?.minimum;
        expect(plan.targets[index], label).toBeGreaterThanOrEqual(fixedBytes ?? floor ?? 1);
        expect(plan.targets[index], label).toBeLessThanOrEqual(
          fixedBytes ?? tunable?.cephDefault ?? 384 * mib,
        );
      }
    }
  });

  it("exceeds the budget only when overcommitted, and lowers a target only when the budget is used up", () => {
    for (const { label, daemons, budget, plan } of hosts) {
      expect(plan.plannedBytes > budget, label).toBe(plan.state === "overcommitted");
      const roundingLoss = 1.5 * mib * daemons.length;
      if (plan.plannedBytes >= budget - roundingLoss) continue;
      expect(plan.targets, label).toEqual(planMemory(2 ** 50, daemons).targets);
    }
  });

  it("never raises a target for a smaller budget or for another daemon", () => {
    for (const { label, daemons, budget, plan } of hosts) {
      for (const poorer of [
        planMemory(budget * 0.9, daemons),
        planMemory(budget, [...daemons, { type: "osd" }]),
      ]) {
        expect(
          plan.targets.filter((target, index) => (poorer.targets[index] ?? 0) > target),
          label,
        ).toEqual([]);
      }
    }
  });
});
