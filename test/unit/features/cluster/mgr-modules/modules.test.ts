import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { managersWithout } from "#features/cluster/mgr-modules/modules.ts";
import type { Json } from "#ids/json.ts";

const modules = (...names: string[]): Json => names.map((name) => ({ name, can_run: true }));

/** A manager that comes up, and then says what modules it has; another stands by. */
function starting(active: string[], standby: string[]): Pick<CephCommands, "mgrStat" | "run"> {
  let looks = 0;
  return {
    mgrStat: async () => ({ epoch: 1, available: ++looks > 1, activeName: "n1" }),
    run: async () => ({
      active_name: "n1",
      available_modules: looks > 2 ? modules(...active) : [],
      standbys: [{ name: "n2", available_modules: modules(...standby) }],
    }),
  };
}

it("waits for a manager that has just been started", async () => {
  const both = ["dashboard", "prometheus"];
  expect(await managersWithout(starting(both, both), "prometheus", {})).toEqual([]);
});

it("names every manager that does not know a module, the active one last", async () => {
  const some = starting(["prometheus"], ["prometheus"]);
  expect(await managersWithout(some, "dashboard", {})).toEqual(["n2", "n1"]);
  expect(await managersWithout(starting(["dashboard"], ["iostat"]), "dashboard", {})).toEqual(["n2"]);
});
