import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { isRefusal } from "../../ceph/command/words.ts";
import { applyCrushEdits } from "../../ceph/placement/crush-source-edit.ts";
import type { Placement } from "../../ceph/placement/placement-model.ts";
import { isCephsOwn } from "../../control/crush/crush-facts.ts";
import { classesBySpace, classesInUse, placedDisks, separationEdits } from "../pools/default-class.ts";

/**
 * Runs before disks of these classes join. If they are the first of another class, it restricts the existing pools to
 * the disks that they use now, so that no data moves. Idempotent. Returns warnings for the operator.
 */
export async function keepPoolsInPlace(
  ceph: Pick<CephCommands, "pools" | "editCrushSource">,
  placement: Placement,
  newClasses: readonly string[],
  call: CallOptions,
): Promise<string[]> {
  if ((await ceph.pools(call)).every(({ name, applications }) => isCephsOwn(name, applications))) return [];
  const snapshot = await placement.read({ ...call, withoutUsage: true });
  const present = classesBySpace(placedDisks(snapshot));
  const inUse = classesInUse(snapshot);
  const classes = [...new Set(newClasses)];
  if (!inUse.has(null)) return classes.filter((name) => !inUse.has(name)).map(unusedText);
  const foreign = classes.filter((name) => !present.includes(name));
  if (foreign.length === 0 || present.length === 0) return [];

  const edits = separationEdits(snapshot);
  // A pool that lacks a replica needs the new disk, whatever its class.
  const isComplete =
    edits.length > 0 &&
    (await placement.predict(snapshot, [], call.signal)).pools.every((pool) => pool.unmappable === 0);
  if (!isComplete) {
    return [
      `existing pools use all disks alike, so some of their data moves to the new ${foreign.join(" and ")} disks; \`microceph advise\` shows how to separate the classes`,
    ];
  }
  await applyCrushEdits(ceph, edits, call);
  return foreign.map((name) => `existing pools stay on the ${present[0]} disks, and ${unusedText(name)}`);
}

function unusedText(deviceClass: string): string {
  return `no pool uses ${deviceClass} disks yet; use them with \`microceph pool create NAME --class ${deviceClass}\` or \`microceph pool set-class\`, or correct a wrong class with \`microceph disk set-class\``;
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
