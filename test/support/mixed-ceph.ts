// A stand-in for Ceph whose CRUSH map is real: every edit goes through crushtool, as it does in a cluster.
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { CephCommands, NewPool, Pool } from "#ceph/command/commands.ts";
import { withExactWeights } from "#ceph/command/crush-source.ts";
import { applyChanges, type Change, ruleNamed } from "#ceph/placement/changes.ts";
import { stepSource } from "#ceph/placement/crush-source-edit.ts";
import { CrushTree, classOfRule, domainsOf } from "#ceph/placement/crush-tree.ts";
import type { CrushMap, PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { crushMapSchema } from "#ceph/placement/snapshot-schemas.ts";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "./partial-member.ts";
import { placementOf, settled, snapshotOf, type TestCluster } from "./placement.ts";

/** Compiles the source of a map. Returns the map, and the source that `crushtool -d` makes of it. */
export function compiled(source: string): CompiledMap {
  const map = compiledMaps.get(source) ?? compile(source);
  compiledMaps.set(source, map);
  return map;
}

interface CompiledMap {
  readonly crush: CrushMap;
  readonly source: string;
}

/** Tests that kill an operation at each step compile the same maps again and again. */
const compiledMaps = new Map<string, CompiledMap>();

function compile(source: string): CompiledMap {
  using directory = mkdtempDisposableSync(join(tmpdir(), "microceph-mixed-"));
  const crushtool = (...args: string[]): string =>
    execFileSync("crushtool", args, { cwd: directory.path, encoding: "utf8", stdio: "pipe" });
  writeFileSync(join(directory.path, "source"), source);
  crushtool("-c", "source", "-o", "map");
  return {
    crush: crushMapSchema.parse(JSON.parse(crushtool("-i", "map", "--dump"))),
    source: withExactWeights(crushtool("-d", "map")),
  };
}

/** The source of a map with its real names. Children must come first, which holds for hosts, racks and the root. */
export function sourceOf({ tunables, devices, types, buckets, rules }: CrushMap): string {
  const nameOf = (id: number): string => buckets.find((bucket) => bucket.id === id)?.name ?? `osd.${id}`;
  const classes = devices.map(({ deviceClass }) => deviceClass);
  return [
    ...Object.entries(tunables).map(([name, value]) => `tunable ${name} ${value}`),
    ...devices.map(({ id, deviceClass }) => `device ${id} osd.${id} class ${deviceClass}`),
    ...types.map(({ id, name }) => `type ${id} ${name}`),
    ...types
      .flatMap((type) => buckets.filter((bucket) => bucket.type === type.name))
      .flatMap(({ id, name, type, classIds, items }) => [
        `${type} ${name} { id ${id}`,
        ...Object.entries(classIds).map(([deviceClass, classId]) => `id ${classId} class ${deviceClass}`),
        "alg straw2",
        ...items.map((item) => `item ${nameOf(item.id)} weight ${(item.weight / 0x10000).toFixed(16)}`),
        "}",
      ]),
    ...rules
      .filter((rule) => classOfRule(rule) === null || classes.includes(classOfRule(rule)))
      .flatMap(({ id, name, type, steps }) => [
        `rule ${name} { id ${id} type ${type}`,
        ...steps.map((step) => `step ${stepSource(step)}`),
        "}",
      ]),
    "",
  ].join("\n");
}

export class MixedCeph {
  snapshot: PlacementSnapshot;
  /** The settings and tags of each pool, as `KEY=VALUE`. */
  readonly options = new Map<string, Set<string>>();
  readonly fileSystems = new Map<string, string[]>();
  version = "20.2.4";
  changes = 0;
  /** The daemon is killed right after the change with this number. */
  killAt = Number.POSITIVE_INFINITY;
  #source: string;

  private constructor(snapshot: PlacementSnapshot, source: string) {
    this.snapshot = snapshot;
    this.#source = source;
  }

  /** Pools have the application `rbd`, except for `.mgr`. */
  static async of(cluster: TestCluster): Promise<MixedCeph> {
    const modelled = await snapshotOf(cluster);
    const { crush, source } = compiled(sourceOf(modelled.crush));
    const pools = modelled.pools.map((pool) => ({
      ...pool,
      applications: [pool.name === ".mgr" ? "mgr" : "rbd"],
    }));
    return new MixedCeph(await settled({ ...modelled, crush, pools }), source);
  }

  copy(): MixedCeph {
    return new MixedCeph(this.snapshot, this.#source);
  }

  /** The rule, class, size, application and options of each pool. */
  pools(): Record<string, string> {
    const rows = this.snapshot.pools.map(({ name, rule, size, applications }) => {
      const deviceClass = classOfRule(ruleNamed(this.snapshot, rule)) ?? "any";
      const options = [...(this.options.get(name) ?? [])].sort();
      return [
        name,
        [rule.replace("microceph_", ""), deviceClass, size, ...applications, ...options].join(" "),
      ];
    });
    return Object.fromEntries(rows);
  }

  /** Counts one change of the cluster, which may set an option of a pool. */
  change(pool?: string, option?: string): void {
    if (pool && option) this.options.set(pool, (this.options.get(pool) ?? new Set<string>()).add(option));
    this.changes += 1;
    if (this.changes === this.killAt) throw new Error("killed");
  }

  get member(): MemberContext {
    return partialMember({
      deps: {
        cephNode: {
          commands: this.commands,
          placement: placementOf(() => this.snapshot),
          deps: { paths: {} },
        },
      },
      journal: { entries: () => [], members: () => new Map(["n1", "n2", "n3"].map((name) => [name, {}])) },
      document: { view: () => ({ settings: {}, removals: {}, nodes: {}, labels: {}, services: {} }) },
      voters: () => [],
    });
  }

  get commands(): CephCommands {
    const commands = {
      osdTree: async () => {
        const tree = new CrushTree(this.snapshot.crush);
        const placeOf = (id: number) => ({
          host: tree.above(id, "host"),
          crushWeight: tree.weightOf(id),
          deviceClass: tree.classOf(id),
        });
        return { osds: this.snapshot.osds.map((osd) => ({ ...osd, ...placeOf(osd.id) })) };
      },
      crushRules: async () =>
        this.snapshot.crush.rules.map((rule) => ({
          ...rule,
          failureDomain: domainsOf(rule).at(-1),
          deviceClass: classOfRule(rule) ?? undefined,
        })),
      mgrStat: async () => ({ available: true }),
      poolUsage: async () => new Map(),
      configGet: async (_: string, key: string) =>
        key === "osd_pool_default_crush_rule"
          ? String(ruleNamed(this.snapshot, ourRules.host).id)
          : undefined,
      pools: async () => this.#listed(),
      editCrushSource: async (edit: (source: string) => string) => {
        const { crush, source } = compiled(edit(this.#source));
        [this.snapshot, this.#source] = [{ ...this.snapshot, crush }, source];
        this.change();
      },
      createPool: async (pool: string, { pgNum = 32, rule = ourRules.host, erasureProfile }: NewPool) => {
        if (this.snapshot.pools.some(({ name }) => name === pool)) return;
        const [k, m = 0] = erasureProfile?.split("_").slice(-2).map(Number) ?? [];
        this.#apply({
          kind: "add-pool",
          pool,
          groups: pgNum,
          rule,
          ...(k ? { size: k + m, dataShards: k } : { size: 3 }),
        });
      },
      setPool: async (pool: string, key: string, value: string) => {
        if (key === "crush_rule") this.#apply({ kind: "set-pool", pool, rule: value });
        else if (key === "size") this.#apply({ kind: "set-pool", pool, size: Number(value) });
        else if (key !== "min_size") this.change(pool, key);
      },
      enableApplication: async (name: string, application: string) => {
        const pools = this.snapshot.pools.map((pool) =>
          pool.name === name ? { ...pool, applications: [application] } : pool,
        );
        this.snapshot = { ...this.snapshot, pools };
        this.change();
      },
      run: async (words: readonly string[]) => this.#run(words),
    };
    return commands as unknown as CephCommands;
  }

  #run(words: readonly string[]): unknown {
    const [, , name = "", ...rest] = words;
    switch (words.slice(0, 2).join(" ")) {
      case "config help":
        return { default: 250 };
      case "config-key dump":
        return {};
      case "osd dump":
        return { require_osd_release: "tentacle" };
      case "osd metadata":
        return [{ ceph_version_short: this.version }];
      case "osd pool":
        if (words[3] === "set") return this.change(words[4], `${words[6]}=${words[7]}`);
        for (const option of this.options.get(words[4] ?? "") ?? []) {
          if (option.startsWith(`${words[6]}=`)) this.options.get(words[4] ?? "")?.delete(option);
        }
        return this.change();
      case "fs ls":
        return [...this.fileSystems].map(([fileSystem, pools]) => ({
          name: fileSystem,
          data_pools: pools.slice(1),
        }));
      case "fs new":
      case "fs add_data_pool":
        if (rest.some((pool) => this.fileSystems.get(name)?.includes(pool)))
          throw new Error("EINVAL: already used");
        this.fileSystems.set(name, [...new Set([...(this.fileSystems.get(name) ?? []), ...rest])]);
        return this.change();
      case "fs dump": {
        const filesystems = [...this.fileSystems].map(([fs_name, names], id) => {
          const [metadata_pool, ...data_pools] = names.map(
            (pool) => this.#listed().find((one) => one.name === pool)?.id,
          );
          return { id, mdsmap: { fs_name, metadata_pool, data_pools, info: {} } };
        });
        return { standbys: [{ name: "n2" }], filesystems };
      }
      default:
        return this.change();
    }
  }

  #listed(): Pool[] {
    return this.snapshot.pools.map((pool) => ({
      ...pool,
      crushRule: ruleNamed(this.snapshot, pool.rule).id,
      pgNum: pool.groups.length,
      pgNumSoon: pool.groups.length,
      tags: Object.fromEntries([...(this.options.get(pool.name) ?? [])].map((option) => option.split("="))),
    }));
  }

  #apply(change: Change): void {
    this.snapshot = applyChanges(this.snapshot, [change]);
    this.change();
  }
}
