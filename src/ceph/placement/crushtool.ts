import { hash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { MicrocephError } from "#errors/microceph-error.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import type { runProgram } from "#process/run-program.ts";
import { ruleNamed } from "./changes.ts";
import { crushText } from "./crush-text.ts";
import { CrushTree } from "./crush-tree.ts";
import { stableMod } from "./group-hash.ts";
import type { PlacementSnapshot, PoolFacts, PoolMapping } from "./snapshot.ts";
import { osdOrNull } from "./snapshot-schemas.ts";
import { upmapper } from "./upmap.ts";

export interface CrushtoolDeps {
  readonly run: typeof runProgram;
  /** A directory for temporary files. */
  readonly directory: string;
}

const deadlineMs = 30_000;
const parallelRuns = 4;
/** How many pool mappings are cached. This is enough for a few simulated changes in a cluster with many pools. */
const cachedMappings = 128;

/** Computes mappings with Ceph's own `crushtool`, offline. Recent results are cached, because callers poll. */
export class Crushtool {
  readonly #deps: CrushtoolDeps;
  readonly #cache = new Map<string, PoolMapping>();

  constructor(deps: CrushtoolDeps) {
    this.#deps = deps;
  }

  /** Where Ceph puts each group under these maps, by pool name. OSDs that are down but in are included. */
  async map(snapshot: PlacementSnapshot, signal?: AbortSignal): Promise<Map<string, PoolMapping>> {
    const tree = new CrushTree(snapshot.crush);
    const osdsIn = new Set(snapshot.osds.filter(({ reweight }) => reweight > 0).map(({ id }) => id));
    // `crushtool` prints nothing if no OSD is in.
    const hasOsds = [...osdsIn].some((osd) => tree.above(osd, "root") !== null || tree.weightOf(osd) > 0);
    const raw = hasOsds ? await this.#rawMappings(snapshot, signal) : new Map<PoolFacts, PoolMapping>();
    return new Map(
      snapshot.pools.map((pool) => {
        const applyUpmap = upmapper(tree, ruleNamed(snapshot, pool.rule), osdsIn);
        const placements = raw.get(pool) ?? [];
        const mapping = pool.groups.map((group, index) =>
          applyUpmap(group, placements[stableMod(index, pool.placements)] ?? []),
        );
        return [pool.name, mapping];
      }),
    );
  }

  async #rawMappings(
    snapshot: PlacementSnapshot,
    signal?: AbortSignal,
  ): Promise<Map<PoolFacts, PoolMapping>> {
    const text = crushText(snapshot.crush);
    const digest = hash("sha256", text);
    const mappings = new Map<PoolFacts, PoolMapping>();
    const missing: { pool: PoolFacts; args: string[]; key: string }[] = [];
    for (const pool of snapshot.pools) {
      const args = testArguments(snapshot, pool);
      const key = `${digest} ${args.join(" ")}`;
      const cached = this.#cache.get(key);
      if (cached === undefined) missing.push({ pool, args, key });
      else mappings.set(pool, cached);
    }
    if (missing.length === 0) return mappings;

    const options = signal === undefined ? { deadlineMs } : { deadlineMs, signal };
    return withTemporaryFile(this.#deps.directory, null, async (compiled) => {
      const source = `${compiled}.txt`;
      await writeFile(source, text);
      await this.#deps.run("crushtool", ["-c", source, "-o", compiled], options);
      const work = async (): Promise<void> => {
        for (let next = missing.pop(); next !== undefined; next = missing.pop()) {
          const { stdout } = await this.#deps.run("crushtool", ["-i", compiled, ...next.args], options);
          const mapping = parseMapping(stdout, next.pool);
          mappings.set(next.pool, mapping);
          this.#remember(next.key, mapping);
        }
      };
      // Wait for all `crushtool` processes, even if one has failed, because they use the temporary directory that is
      // removed next.
      const results = await Promise.allSettled(Array.from({ length: parallelRuns }, work));
      for (const result of results) if (result.status === "rejected") throw result.reason;
      return mappings;
    });
  }

  #remember(key: string, mapping: PoolMapping): void {
    this.#cache.set(key, mapping);
    const [oldest] = this.#cache.keys();
    if (this.#cache.size > cachedMappings && oldest !== undefined) this.#cache.delete(oldest);
  }
}

/**
 * The arguments that make `crushtool` compute the OSDs of a pool's placement groups. With `--pool-id`, `crushtool`
 * hashes each placement group's number with the pool's ID, exactly as Ceph's OSD map does.
 */
function testArguments(snapshot: PlacementSnapshot, pool: PoolFacts): string[] {
  const reweights = new Map(snapshot.osds.map(({ id, reweight }) => [id, reweight]));
  const weights = snapshot.crush.devices.flatMap(({ id }) => {
    const reweight = reweights.get(id) ?? 0;
    return reweight === 1 ? [] : ["--weight", id, (Math.round(reweight * 0x10000) / 0x10000).toFixed(16)];
  });
  const rule = ["--rule", ruleNamed(snapshot, pool.rule).id, "--num-rep", pool.size];
  const inputs = ["--pool-id", pool.id, "--min-x", 0, "--max-x", pool.placements - 1];
  return ["--test", "--show-mappings", ...rule, ...inputs, ...weights].map(String);
}

/**
 * Reads lines such as `CRUSH rule 0 x 5 [2,1]`. Throws PROGRAM_FAILED unless there is one line for each of the pool's
 * placements (`pgp_num`).
 */
function parseMapping(output: string, pool: PoolFacts): PoolMapping {
  const mapping = [...output.matchAll(/^CRUSH rule \d+ x \d+ \[([\d,]*)\]$/gm)].map(([, osds = ""]) =>
    osds === "" ? [] : osds.split(",").map((osd) => osdOrNull(Number(osd))),
  );
  if (mapping.length === pool.placements) return mapping;
  throw new MicrocephError(
    "PROGRAM_FAILED",
    `crushtool mapped ${mapping.length} of the ${pool.placements} placement groups of pool ${pool.name}`,
  );
}
