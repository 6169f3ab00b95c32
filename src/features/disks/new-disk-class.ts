import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { isRefusal } from "../../ceph/command/words.ts";
import { applyCrushEdits } from "../../ceph/placement/crush-source-edit.ts";
import { CrushTree } from "../../ceph/placement/crush-tree.ts";
import type { Placement } from "../../ceph/placement/placement-model.ts";
import { isCephsOwn } from "../../control/crush/crush-facts.ts";
import {
  automaticSeparation,
  classesBySpace,
  classesInUse,
  missingDisks,
  placedDisks,
} from "../pools/default-class.ts";

/**
 * Runs before disks of these classes join. If they are the first of another class, it restricts the existing pools to
 * the disks that they use now, where that costs no redundancy. Idempotent. Returns warnings for the operator.
 */
export async function keepPoolsInPlace(
  ceph: Pick<CephCommands, "pools" | "editCrushSource">,
  placement: Placement,
  { classes, leaving }: { readonly classes: readonly string[]; readonly leaving: readonly number[] },
  call: CallOptions,
): Promise<string[]> {
  if ((await ceph.pools(call)).every(({ name, applications }) => isCephsOwn(name, applications))) return [];
  const snapshot = await placement.read({ ...call, withoutUsage: true });
  const present = classesBySpace(placedDisks(snapshot));
  const inUse = classesInUse(snapshot);
  const newClasses = [...new Set(classes)];
  if (!inUse.has(null)) {
    const tree = new CrushTree(snapshot.crush);
    const missing = missingDisks(snapshot, leaving).flatMap((osd) => tree.classOf(osd) ?? []);
    const short = [...new Set(missing)].filter((name) => inUse.has(name) && !newClasses.includes(name));
    return [...short.map(shortText), ...newClasses.filter((name) => !inUse.has(name)).map(unusedText)];
  }
  const foreign = newClasses.filter((name) => !present.includes(name));
  if (foreign.length === 0 || present.length === 0) return [];

  const edits = await automaticSeparation(placement, snapshot, leaving, call.signal);
  if (edits.length === 0) {
    return [
      `existing pools use all disks alike, so some of their data moves to the new ${foreign.join(" and ")} disks; \`microceph advise\` shows how to separate the classes`,
    ];
  }
  await applyCrushEdits(ceph, edits, call);
  return foreign.map((name) => `existing pools stay on the ${present[0]} disks, and ${unusedText(name)}`);
}

function shortText(deviceClass: string): string {
  return `a disk of the class ${deviceClass} is down or being removed, but its pools cannot use a disk of another class; to let the new disk stand in, run \`microceph disk set-class osd.N --class ${deviceClass} --yes\``;
}

function unusedText(deviceClass: string): string {
  return `no pool uses ${deviceClass} disks yet; once three hosts have one, use them with \`microceph pool create NAME --class ${deviceClass}\`; to let this disk serve the existing pools, give it their class with \`microceph disk set-class\``;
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
