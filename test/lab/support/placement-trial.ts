import { expect } from "vitest";
import { withExactWeights, withRule } from "#ceph/command/crush-source.ts";
import { applyChanges } from "#ceph/placement/changes.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import { readSnapshot } from "#ceph/placement/read-snapshot.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { osdOrNull } from "#ceph/placement/snapshot-schemas.ts";
import { twoHostTarget } from "#ceph/plan/two-hosts.ts";
import { twoHostRuleSource } from "#control/crush/pool-layout.ts";
import type { Json } from "#ids/json.ts";
import { model } from "#test/support/placement.ts";
import type { Random } from "#test/support/virtual-time.ts";
import { shuffledKinds } from "./placement-steps.ts";
import type { UsedCluster } from "./used-cluster.ts";

export const placementSeed = Number(process.env.PLACEMENT_SEED ?? 1);

/** Compares the placement model with the real Ceph of a used cluster. */
export class PlacementTrial {
  readonly #used: UsedCluster;
  #hasControl = false;

  constructor(used: UsedCluster) {
    this.#used = used;
  }

  /** Stops everything that changes the maps by itself: MicroCeph's daemons, the balancer and the autoscaler. */
  async takeControl(): Promise<void> {
    if (this.#hasControl) return;
    this.#hasControl = true;
    for (const host of new Set(this.#used.osds.map((osd) => osd.host)))
      await this.#used.lab.kill(host, "daemon");
    await this.#used.commands(
      { prefix: "balancer off" },
      { prefix: "osd set", key: "noautoscale" },
      { prefix: "osd set", key: "nodown" },
      { prefix: "config set", who: "global", name: "mon_max_pg_per_osd", value: "1000" },
    );
    await this.#editCrushMap((source) =>
      withRule(withExactWeights(source), twoHostTarget.rule, "replicated", twoHostRuleSource),
    );
  }

  /** Uses the product's own reader. Its commands are sent ahead over one connection, which is much faster. */
  async snapshot({ withoutUsage = false } = {}): Promise<PlacementSnapshot> {
    const prefixes = ["osd dump", "osd crush dump", ...(withoutUsage ? [] : ["osd df", "df", "pg dump"])];
    const answers = await this.#used.commands(
      ...prefixes.map((prefix) => (prefix === "pg dump" ? { prefix, dumpcontents: ["pgs"] } : { prefix })),
    );
    const run = async (words: readonly string[]): Promise<Json> =>
      answers[prefixes.findIndex((prefix) => words.join(" ").startsWith(prefix))] as Json;
    const mgrStat = async () => ({ epoch: 0, available: true, activeName: null });
    return readSnapshot({ run, mgrStat }, { withoutUsage });
  }

  /** Applies each kind of step once in every round, and compares every placement group after each step. */
  async compareMappings(random: Random, rounds: number): Promise<void> {
    await this.#used.commands(
      ...["nobackfill", "norecover", "norebalance"].map((key) => ({ prefix: "osd set", key })),
    );
    let snapshot = await this.snapshot({ withoutUsage: true });
    for (let round = 1; round <= rounds; round += 1) {
      for (const [name, kind] of shuffledKinds(random)) {
        const step = kind(snapshot, random);
        if (step === undefined) continue;
        const before = snapshot;
        await this.#used.commands(...step.commands);
        snapshot = await this.snapshot({ withoutUsage: true });
        const [basis, changes] = step.changes === null ? [snapshot, []] : [before, step.changes];
        if (await this.#raiseTries(snapshot, applyChanges(basis, changes))) {
          snapshot = await this.snapshot({ withoutUsage: true });
        }
        const label = `PLACEMENT_SEED=${placementSeed}, round ${round}, ${name}: ${JSON.stringify(step.commands)}`;
        await this.expectMapping(await model.predict(basis, changes), label);
      }
    }
  }

  /** The monitors compute `pg map` from the current OSD map, so the answer does not depend on peering. */
  async expectMapping({ pools }: Forecast, label: string): Promise<void> {
    const predicted = pools.flatMap(({ id, mapping }) =>
      mapping.map((osds, index) => ({ pgid: `${id}.${index.toString(16)}`, osds })),
    );
    const answers = await this.#used.commands(...predicted.map(({ pgid }) => ({ prefix: "pg map", pgid })));
    const differences = predicted.flatMap(({ pgid, osds }, index) => {
      const real = (answers[index] as { up: number[] }).up.map(osdOrNull);
      return real.join() === osds.join() ? [] : [`${pgid}: predicted [${osds}], but Ceph has [${real}]`];
    });
    expect.soft(differences, label).toEqual([]);
  }

  /** The model assumes that the leader raises `choose_total_tries` where necessary. Here the test does it. */
  async #raiseTries(real: PlacementSnapshot, assumed: PlacementSnapshot): Promise<boolean> {
    const tries = assumed.crush.tunables.choose_total_tries;
    if (tries === real.crush.tunables.choose_total_tries) return false;
    const script = `ceph osd getcrushmap -o /run/map && crushtool -i /run/map --set-choose-total-tries ${tries} -o /run/map && ceph osd setcrushmap -i /run/map`;
    await this.#used.lab.run("n1", ["sh", "-c", script]);
    return true;
  }

  async #editCrushMap(edit: (source: string) => string): Promise<void> {
    const { lab } = this.#used;
    const source = await lab.run("n1", [
      "sh",
      "-c",
      "ceph osd getcrushmap -o /run/map && crushtool -d /run/map",
    ]);
    const script =
      "cat >/run/map.txt && crushtool -c /run/map.txt -o /run/map && ceph osd setcrushmap -i /run/map";
    await lab.run("n1", ["sh", "-c", script], { input: edit(source) });
  }
}
