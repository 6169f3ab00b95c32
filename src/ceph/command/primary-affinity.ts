import { z } from "zod";
import type { OsdId } from "../../ids/ids.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { parseAnswer } from "./schemas.ts";

type Ceph = Pick<CephCommands, "run">;

/** Ceph stores a primary affinity as a whole number of steps. This many steps are an affinity of 1. */
const fullSteps = 65_536;
/**
 * The primary affinities that we set temporarily, in steps of 1/65536. They have the same effect as 0 and 1. No
 * operator sets these exact values, so the OSD map itself shows which affinities are ours and must be restored.
 */
const temporarySteps = { avoided: 1, preferred: fullSteps - 1 };

/**
 * Whether an OSD is avoided or preferred as a primary. With `configured`, the OSD has the primary affinity that the
 * operator set, or else Ceph's default of 1.
 */
export type PrimaryRole = keyof typeof temporarySteps | "configured";

/** The operator's affinities are stored in the monitors, so they follow a disk that moves to another host. */
const savedPrefix = "microceph/primary-affinity/";

const dumpSchema = z.object({
  osds: z.array(z.object({ osd: z.int(), primary_affinity: z.number() })).max(100_000),
});
const savedSchema = z.record(z.string(), z.string());
const savedAffinity = z.coerce.number().min(0).max(1).catch(1);

/**
 * Sets whether these OSDs are chosen as primaries. This works around a broken link between two hosts: replicas talk
 * only to their primary, so a primary on a third host can still write all replicas. An affinity that the operator set
 * is saved before it is changed, so the call can be interrupted and repeated at any step.
 *
 * @returns the OSDs whose affinity was changed
 */
export async function setPrimaryRole(
  ceph: Ceph,
  osds: readonly OsdId[],
  role: PrimaryRole,
  call: CallOptions,
): Promise<OsdId[]> {
  if (osds.length === 0) return [];
  const dump = parseAnswer("osd dump", dumpSchema, await ceph.run(["osd", "dump"], call));
  const stored = await ceph.run(["config-key", "dump", savedPrefix], call);
  const saved = parseAnswer("config-key dump", savedSchema, stored);
  const changed: OsdId[] = [];
  for (const id of osds) {
    const affinity = dump.osds.find(({ osd }) => osd === id)?.primary_affinity;
    if (affinity === undefined) continue;
    const key = `${savedPrefix}osd.${id}`;
    const savedSteps = inSteps(savedAffinity.parse(saved[key] ?? 1));
    const configured = isTemporaryAffinity(affinity) ? savedSteps : inSteps(affinity);
    const target = stepsFor(role, configured);
    // The operator's affinity must be saved before the OSD gets a temporary affinity. The saved value may be deleted
    // only after the operator's affinity has been restored.
    const toSave = target === configured ? fullSteps : configured;
    if (toSave !== fullSteps && toSave !== savedSteps) {
      await ceph.run(["config-key", "set", key, String(toSave / fullSteps)], call);
    }
    const isObsolete = toSave === fullSteps && key in saved;
    if (isObsolete && target !== configured) await ceph.run(["config-key", "rm", key], call);
    if (target !== inSteps(affinity)) {
      await ceph.run(["osd", "primary-affinity", `osd.${id}`, argumentFor(target)], call);
      changed.push(id);
    }
    if (isObsolete && target === configured) await ceph.run(["config-key", "rm", key], call);
  }
  return changed;
}

/** True for an affinity that `setPrimaryRole` set and has to restore. */
export function isTemporaryAffinity(affinity: number): boolean {
  return Object.values(temporarySteps).includes(inSteps(affinity));
}

/**
 * The affinity for a role, in steps. If the operator's affinity (`configured`) already has the role's effect, it is
 * returned unchanged.
 */
function stepsFor(role: PrimaryRole, configured: number): number {
  if (role === "avoided") return Math.min(configured, temporarySteps.avoided);
  return role === "preferred" ? Math.max(configured, temporarySteps.preferred) : configured;
}

function inSteps(affinity: number): number {
  return Math.round(affinity * fullSteps);
}

/** Ceph rounds down, so the argument is in the middle of the step. */
function argumentFor(steps: number): string {
  return steps === fullSteps ? "1" : ((steps + 0.5) / fullSteps).toFixed(8);
}
