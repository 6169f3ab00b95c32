import { z } from "zod";
import type { OsdId } from "#ids/ids.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { parseAnswer, query } from "./schemas.ts";

type Ceph = Pick<CephCommands, "run">;

/** Ceph stores a primary affinity as a whole number of steps. This many steps are an affinity of 1. */
const fullSteps = 65_536;
/**
 * The primary affinities that microcephd sets temporarily, in steps of 1/65536. In practice they act like the
 * affinities 0 and 1. No operator would set these exact values. The OSD map alone therefore shows which OSDs have a
 * temporary affinity that microcephd must revert.
 */
const temporarySteps = { avoided: 1, preferred: fullSteps - 1 };

/**
 * Whether an OSD is avoided or preferred as a primary. With `configured`, the OSD has the primary affinity that the
 * operator set, or else Ceph's default of 1.
 */
export type PrimaryRole = keyof typeof temporarySteps | "configured";

/**
 * The prefix of the `config-key` entries in which an operator's primary affinity is saved while the OSD has a temporary
 * affinity. The monitors store these entries, so the saved value survives if the disk moves to another host.
 */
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
  const dump = await query(ceph, ["osd", "dump"], dumpSchema, call);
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
 * The primary affinity for a role, in steps of 1/65536. `configured` is the affinity that the operator set. That
 * affinity is returned unchanged if it already avoids or prefers the OSD as much as the role requires.
 */
function stepsFor(role: PrimaryRole, configured: number): number {
  if (role === "avoided") return Math.min(configured, temporarySteps.avoided);
  return role === "preferred" ? Math.max(configured, temporarySteps.preferred) : configured;
}

function inSteps(affinity: number): number {
  return Math.round(affinity * fullSteps);
}

/**
 * Converts an affinity in steps of 1/65536 to the decimal argument of Ceph's command. Ceph rounds the argument down to
 * a whole step, so half a step is added.
 */
function argumentFor(steps: number): string {
  return steps === fullSteps ? "1" : ((steps + 0.5) / fullSteps).toFixed(8);
}
