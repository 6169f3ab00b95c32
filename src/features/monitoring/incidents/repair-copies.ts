import type { CallOptions, CephCommands } from "../../../ceph/command/commands.ts";
import { readHealthDetail } from "./ceph-evidence.ts";
import { inconsistentGroups } from "./rules/disks.ts";

/** Asks Ceph to repair each placement group in which a scrub has found damaged copies. Returns those groups. */
export async function repairCopies(ceph: Pick<CephCommands, "run">, call: CallOptions): Promise<string[]> {
  const checks = await readHealthDetail(ceph, call);
  const groups = inconsistentGroups(checks.PG_DAMAGED?.detail.map(({ message }) => message));
  for (const group of groups) await ceph.run(["pg", "repair", group], call);
  return groups;
}
