import type { CephCommands } from "#ceph/command/commands.ts";
import { applyChanges, type Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { ruleChanges } from "#ceph/placement/managed-rules.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import type { JobKind } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import type { Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { model, snapshotOf, type TestCluster } from "#test/support/placement.ts";
import { newestFormat } from "#version/formats.ts";

export const { signal } = new AbortController();

/** A member of a three-node cluster whose Ceph is a placement snapshot. Predictions use the real model. */
export class PoolCluster {
  snapshot: PlacementSnapshot;
  readonly config = new Map<string, string>();
  readonly settings: Record<string, string> = {};
  readonly keys = new Map<string, string>();
  format = newestFormat;
  readonly entries: Entry[] = [];
  hasManager = true;
  refusesSizes = false;
  /** The number of changes that Ceph has made. */
  changes = 0;
  /** The daemon is killed right after the change with this number. */
  killAt = Number.POSITIVE_INFINITY;

  private constructor(snapshot: PlacementSnapshot) {
    this.snapshot = snapshot;
  }

  static async of(cluster: TestCluster, defaultRule = "microceph_auto_osd"): Promise<PoolCluster> {
    const created = new PoolCluster(await snapshotOf(cluster));
    created.config.set("global osd_pool_default_crush_rule", String(created.#ruleId(defaultRule)));
    return created;
  }

  /** The rule, size and minimum size of each pool, and the rule and size of new pools. */
  layouts(): Record<string, string> {
    const { rule, size } = this.#defaults();
    const pools = this.snapshot.pools.map((pool) => [pool.name, `${pool.rule} ${pool.size}/${pool.minSize}`]);
    return { ...Object.fromEntries(pools), default: `${rule} ${size}` };
  }

  get member(): MemberContext {
    const read = async ({ withoutUsage = false } = {}): Promise<PlacementSnapshot> => {
      if (!this.hasManager && !withoutUsage) throw new MicrocephError("NOT_READY", "no manager");
      return this.snapshot;
    };
    return partialMember({
      deps: {
        now: () => 0,
        store: { requiredFormat: () => this.format },
        cephNode: { commands: this.ceph, placement: { read, predict: model.predict.bind(model) } },
      },
      journal: {
        entries: () => this.entries,
        members: () => new Map(["n1", "n2", "n3"].map((name) => [name, {}])),
      },
      document: {
        view: () => ({ settings: this.settings, removals: {} }),
        setSetting: (name, value) => void Object.assign(this.settings, { [name]: value }),
      },
      whenCephAnswers: async () => "fsid",
    });
  }

  /** A second call with the same `stored` resumes the job. */
  runJob<Request>(
    job: JobKind<Request>,
    request: Request,
    stored = { memory: null as Json },
  ): Promise<unknown> {
    const daemon = { settled: async () => undefined, cluster: this.member } as unknown as NodeContext;
    const remember = (memory: Json) => Object.assign(stored, { memory });
    const tools = { signal, memory: stored.memory, remember, report: () => undefined } as unknown as JobTools;
    return job.run(daemon, request as Json, tools);
  }

  get ceph(): CephCommands {
    const addRule = async (name: string): Promise<number> => {
      this.#apply(ruleChanges(name));
      return this.#ruleId(name);
    };
    const commands = {
      osdTree: async () => {
        const tree = new CrushTree(this.snapshot.crush);
        const place = (id: number) => ({
          host: tree.above(id, "host"),
          crushWeight: tree.weightOf(id),
          rack: null,
        });
        return { buckets: [], osds: this.snapshot.osds.map((osd) => ({ ...osd, ...place(osd.id) })) };
      },
      crushRules: async () => this.snapshot.crush.rules,
      mgrStat: async () => ({ available: this.hasManager }),
      osdDf: async () => this.snapshot.osds.map(({ id, sizeBytes }) => ({ id, sizeKiB: sizeBytes / 1024 })),
      osdDump: async () => ({}),
      pools: async () =>
        this.snapshot.pools.map((pool) => ({
          ...pool,
          crushRule: this.#ruleId(pool.rule),
          pgNumSoon: pool.groups.length,
        })),
      createReplicatedRule: addRule,
      createRuleFromSteps: addRule,
      createPool: async (pool: string, { pgNum }: { pgNum: number }) =>
        this.#apply([{ kind: "add-pool", pool, groups: pgNum, ...this.#defaults() }]),
      setPool: async (pool: string, key: string, value: string) => {
        if (key === "size" && this.refusesSizes) throw new MicrocephError("CEPH_REFUSED", "too many groups");
        const number = Number(value);
        const field =
          key === "crush_rule" ? { rule: value } : key === "size" ? { size: number } : { minSize: number };
        this.#apply([{ kind: "set-pool", pool, ...field }]);
      },
      enableApplication: async () => this.#apply([]),
      configGet: async (who: string, key: string) => this.config.get(`${who} ${key}`),
      configSet: async (who: string, key: string, value: string) => {
        this.config.set(`${who} ${key}`, value);
        this.#apply([]);
      },
      configRemove: async (who: string, key: string) => {
        this.config.delete(`${who} ${key}`);
        this.#apply([]);
      },
      run: async ([first, verb, key = "", value = ""]: readonly string[]) => {
        if (first !== "config-key")
          return first === "config" ? { default: 250 } : { pg_upmap: [], pg_upmap_items: [] };
        if (verb === "dump") return Object.fromEntries(this.keys);
        if (verb === "set") this.keys.set(key, value);
        else this.keys.delete(key);
        return this.#apply([]);
      },
    };
    return commands as unknown as CephCommands;
  }

  #apply(changes: readonly Change[]): void {
    this.snapshot = applyChanges(this.snapshot, changes);
    this.changes += 1;
    if (this.changes === this.killAt) throw new Error("killed");
  }

  #ruleId(name: string): number {
    return this.snapshot.crush.rules.find((rule) => rule.name === name)?.id ?? -1;
  }

  #defaults(): { rule: string; size: number } {
    const id = Number(this.config.get("global osd_pool_default_crush_rule"));
    const rule = this.snapshot.crush.rules.find((candidate) => candidate.id === id)?.name ?? "";
    return { rule, size: Number(this.config.get("global osd_pool_default_size") ?? 3) };
  }
}
