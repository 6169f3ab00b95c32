import { isRefusal } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { applyChanges, type CrushEdit, ruleNamed } from "#ceph/placement/changes.ts";
import { applyCrushEdits } from "#ceph/placement/crush-source-edit.ts";
import { CrushTree, classOfRule } from "#ceph/placement/crush-tree.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import {
  automaticSeparation,
  classesBySpace,
  classesInUse,
  missingDisks,
  placedDisks,
} from "#features/storage/pools/default-class.ts";
import { secondDiskConditions } from "#features/storage/pools/paired-shards.ts";

/** The disks of one request. */
export interface JoiningDisks {
  /** The host's name in the CRUSH map. */
  readonly host: string;
  /** The device class of each disk. */
  readonly classes: readonly string[];
  /** The OSDs that are being removed meanwhile. */
  readonly leaving: readonly number[];
  readonly dryRun: boolean;
}

/**
 * Runs before disks join. If they are the first of another class, it restricts the existing pools to the disks that they
 * use now, where that costs no redundancy. A dry run changes nothing. Idempotent. Returns warnings for the operator.
 */
export async function keepPoolsInPlace(
  ceph: Pick<CephCommands, "pools" | "editCrushSource">,
  placement: Placement,
  joining: JoiningDisks,
  call: CallOptions,
): Promise<string[]> {
  if ((await ceph.pools(call)).every(({ name, applications }) => isCephsOwn(name, applications))) return [];
  const snapshot = await placement.read({ ...call, withoutUsage: true });
  const { edits, warnings } = await planSeparation(placement, snapshot, joining, call.signal);
  if (edits.length > 0 && !joining.dryRun) await applyCrushEdits(ceph, edits, call);
  return [...warnings, ...shardWarnings(applyChanges(snapshot, edits), joining)];
}

async function planSeparation(
  placement: Placement,
  snapshot: PlacementSnapshot,
  { classes, leaving, dryRun }: JoiningDisks,
  signal: AbortSignal | undefined,
): Promise<{ readonly edits: readonly CrushEdit[]; readonly warnings: readonly string[] }> {
  const present = classesBySpace(placedDisks(snapshot));
  const inUse = classesInUse(snapshot);
  const newClasses = [...new Set(classes)];
  if (!inUse.has(null)) {
    const tree = new CrushTree(snapshot.crush);
    const missing = missingDisks(snapshot, leaving).flatMap((osd) => tree.classOf(osd) ?? []);
    const short = [...new Set(missing)].filter((name) => inUse.has(name) && !newClasses.includes(name));
    const unused = newClasses.filter((name) => !inUse.has(name));
    return { edits: [], warnings: [...short.map(shortText), ...unused.map(unusedText)] };
  }
  const foreign = newClasses.filter((name) => !present.includes(name));
  if (foreign.length === 0 || present.length === 0) return { edits: [], warnings: [] };

  const edits = await automaticSeparation(placement, snapshot, leaving, signal);
  if (edits.length === 0) {
    const warning = `existing pools are not restricted to a device class, so some of their data ${dryRun ? "would move" : "moves"} to the new ${foreign.join(" and ")} disks; \`microceph advise\` shows how to separate the classes`;
    return { edits, warnings: [warning] };
  }
  const restriction = `existing pools ${dryRun ? "would be restricted to" : "stay on"} the ${present[0]} disks`;
  return { edits, warnings: foreign.map((name) => `${restriction}, and ${unusedText(name)}`) };
}

/** Warns if the host will have too few disks for a pool that stores two shards on each host. */
function shardWarnings(snapshot: PlacementSnapshot, { host, classes }: JoiningDisks): string[] {
  const pools = snapshot.pools.map(({ name, rule }) => ({
    name,
    rule,
    deviceClass: classOfRule(ruleNamed(snapshot, rule)),
  }));
  return secondDiskConditions(pools, [
    ...placedDisks(snapshot).filter((disk) => disk.host === host),
    ...classes.map((deviceClass) => ({ host, deviceClass })),
  ]).map(({ text }) => text);
}

function shortText(deviceClass: string): string {
  return `a disk of the class ${deviceClass} is down or being removed, but the pools on that class cannot use a disk of another class; to let these pools use the new disk, run \`microceph disk set-class osd.N --class ${deviceClass} --yes\``;
}

function unusedText(deviceClass: string): string {
  return `no pool uses ${deviceClass} disks yet; once three hosts have a disk of this class, create a pool for these disks with \`microceph pool create NAME --class ${deviceClass}\`; or, to let the existing pools use this disk, change its class with \`microceph disk set-class\``;
}

/** Gives an OSD its class before its first start, when it would guess one. Idempotent. */
export async function presetClass(
  ceph: Pick<CephCommands, "run">,
  osd: number,
  deviceClass: string,
  call: CallOptions,
): Promise<void> {
  const set = (): Promise<unknown> =>
    ceph.run(["osd", "crush", "set-device-class", deviceClass, String(osd)], call);
  await set().catch(async (error: unknown) => {
    // An earlier attempt with the same OSD ID has left another class.
    if (!isRefusal(error, "EBUSY")) throw error;
    await ceph.run(["osd", "crush", "rm-device-class", String(osd)], call);
    await set();
  });
}
