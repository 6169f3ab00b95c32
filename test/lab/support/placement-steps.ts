// Random changes of a cluster, each described twice: for the placement model, and as commands for real Ceph.
import type { Change } from "#ceph/placement/changes.ts";
import { CrushTree, replicatedSteps } from "#ceph/placement/crush-tree.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import type { Random } from "#test/support/virtual-time.ts";
import type { MonitorCommand } from "./checked-data.ts";

export interface PlacementStep {
  /** Null if the model has no such change. The model must then reproduce the maps that result. */
  readonly changes: readonly Change[] | null;
  readonly commands: readonly MonitorCommand[];
}

/** Returns undefined if the cluster offers nothing to change in this way. */
type StepKind = (snapshot: PlacementSnapshot, random: Random) => PlacementStep | undefined;

const weightUnits = 0x10000;
/** At least this many OSDs stay in use, so that most placement groups have a choice. */
const fewestOsds = 5;

function osdsInUse({ osds, crush }: PlacementSnapshot): number[] {
  const tree = new CrushTree(crush);
  return osds.filter(({ id, reweight }) => reweight > 0 && tree.weightOf(id) > 0).map(({ id }) => id);
}

function hostsOf({ crush }: PlacementSnapshot): string[] {
  return crush.buckets.filter(({ type }) => type === "host").map(({ name }) => name);
}

function anyReplicatedPool({ pools }: PlacementSnapshot, random: Random): string {
  return random.pick(pools.filter(({ erasure }) => !erasure)).name;
}

/** An existing replicated rule, or a new one. */
function anyRule(
  snapshot: PlacementSnapshot,
  random: Random,
): PlacementStep & { name: string; changes: Change[] } {
  const { rules, devices } = snapshot.crush;
  if (random.chance(0.6)) {
    const { name } = random.pick(rules.filter(({ type }) => type === "replicated"));
    return { name, changes: [], commands: [] };
  }
  const name = `rule_${rules.length}`;
  const type = random.pick(["osd", "host", "rack"]);
  const deviceClass = random.chance(0.5) ? random.pick(devices).deviceClass : null;
  const restriction = deviceClass === null ? {} : { class: deviceClass };
  return {
    name,
    changes: [{ kind: "add-rule", name, steps: replicatedSteps(type, deviceClass) }],
    commands: [{ prefix: "osd crush rule create-replicated", name, root: "default", type, ...restriction }],
  };
}

export const stepKinds = {
  removeOsd: (snapshot, random) => {
    const used = osdsInUse(snapshot);
    if (used.length <= fewestOsds) return undefined;
    const osd = random.pick(used);
    return {
      changes: [{ kind: "remove-osds", osds: [osd] }],
      commands: [{ prefix: "osd crush rm", name: `osd.${osd}` }],
    };
  },
  markOut: (snapshot, random) => {
    const used = osdsInUse(snapshot);
    if (used.length <= fewestOsds) return undefined;
    const osd = random.pick(used);
    return {
      changes: [{ kind: "out-osds", osds: [osd] }],
      commands: [{ prefix: "osd out", ids: [String(osd)] }],
    };
  },
  moveHost: (snapshot, random) => {
    const host = random.pick(hostsOf(snapshot));
    const rack = random.pick(["r1", "r2", "r3", null]);
    const move = (name: string, place: string): MonitorCommand => ({
      prefix: "osd crush move",
      name,
      args: [place],
    });
    return {
      changes: [{ kind: "move-host", host, rack }],
      commands:
        rack === null
          ? [move(host, "root=default")]
          : [
              { prefix: "osd crush add-bucket", name: rack, type: "rack" },
              move(rack, "root=default"),
              move(host, `rack=${rack}`),
            ],
    };
  },
  changeRule: (snapshot, random) => {
    const pool = anyReplicatedPool(snapshot, random);
    const rule = anyRule(snapshot, random);
    return {
      changes: [...rule.changes, { kind: "set-pool", pool, rule: rule.name }],
      commands: [...rule.commands, { prefix: "osd pool set", pool, var: "crush_rule", val: rule.name }],
    };
  },
  changeSize: (snapshot, random) => {
    const pool = anyReplicatedPool(snapshot, random);
    const size = random.whole(2, 4);
    return {
      changes: [{ kind: "set-pool", pool, size }],
      commands: [{ prefix: "osd pool set", pool, var: "size", val: String(size) }],
    };
  },
  addPool: (snapshot, random) => {
    if (snapshot.pools.length >= 7) return undefined;
    const pool = `pool_${snapshot.pools.length}`;
    const rule = anyRule(snapshot, random);
    const [size, groups] = [random.whole(2, 4), random.whole(3, 12)];
    return {
      changes: [...rule.changes, { kind: "add-pool", pool, rule: rule.name, size, groups }],
      commands: [
        ...rule.commands,
        {
          prefix: "osd pool create",
          pool,
          pg_num: groups,
          pgp_num: groups,
          pool_type: "replicated",
          rule: rule.name,
          size,
        },
      ],
    };
  },
  /** Puts an OSD into any host, with any weight and class. An OSD that was removed or marked out returns this way. */
  placeOsd: (snapshot, random) => {
    const used = osdsInUse(snapshot);
    const unused = snapshot.osds.filter(({ id }) => !used.includes(id));
    const { id } = random.pick(unused.length > 0 ? unused : snapshot.osds);
    const ids = [String(id)];
    const weight = (random.whole(20, 120) + 0.5) / weightUnits;
    const args = [`host=${random.pick([...hostsOf(snapshot), "extra"])}`, "root=default"];
    return {
      changes: null,
      commands: [
        { prefix: "osd crush rm", name: `osd.${id}` },
        { prefix: "osd crush add", id, weight, args },
        { prefix: "osd crush rm-device-class", ids },
        { prefix: "osd crush set-device-class", class: random.pick(["hdd", "ssd"]), ids },
        { prefix: "osd in", ids },
      ],
    };
  },
  reweight: (snapshot, random) => ({
    changes: null,
    commands: [
      { prefix: "osd reweight", id: random.pick(osdsInUse(snapshot)), weight: random.between(0.3, 1) },
    ],
  }),
  /** Exceptions like the balancer's. Ceph discards the ones that violate the pool's rule. */
  upmap: (snapshot, random) => {
    const used = osdsInUse(snapshot);
    const tree = new CrushTree(snapshot.crush);
    const commands = Array.from({ length: 20 }, (): MonitorCommand[] => {
      const pool = random.pick(snapshot.pools);
      const pgid = `${pool.id}.${random.whole(0, pool.groups.length - 1).toString(16)}`;
      const from = random.pick(used);
      const neighbours = used.filter(
        (osd) => osd !== from && tree.above(osd, "host") === tree.above(from, "host"),
      );
      const to = random.pick(neighbours.length > 0 && random.chance(0.7) ? neighbours : used);
      return from === to ? [] : [{ prefix: "osd pg-upmap-items", pgid, id: [from, to] }];
    });
    return { changes: null, commands: commands.flat() };
  },
} satisfies Record<string, StepKind>;

/** Every kind of step once, in random order. */
export function shuffledKinds(random: Random): [string, StepKind][] {
  return Object.entries<StepKind>(stepKinds)
    .map((kind) => ({ kind, order: random.next() }))
    .sort((a, b) => a.order - b.order)
    .map(({ kind }) => kind);
}
