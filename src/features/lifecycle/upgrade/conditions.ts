import { cephKeyKind } from "#ceph/config/keyring.ts";
import { newerKind } from "#ceph/plan/key-renewal.ts";
import { chosenOlderKeys, keepsOlderCipher } from "#features/cluster/config/older-keys.ts";
import { publishedPrograms } from "#features/cluster/restarts/member-programs.ts";
import { tooOldConditions, versionConditions } from "#features/cluster/restarts/version-conditions.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mention, say } from "#health/text.ts";
import type { NodeContext } from "#node/node-context.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { chosenCipher, keyConditions } from "./key-conditions.ts";
import { mixedReleaseConditions } from "./mixed-releases.ts";

const refreshReady = defineCondition<{ pending: string; name: string }>({
  code: "REFRESH_READY",
  severity: "info",
  problem: ({ pending }) =>
    say`snapd is ready to install ${pending} of this snap, and might do so at any time`,
  advice: ({ name }) =>
    say`Run ${mention("holdSnap", { name })} on each {member|node}, and then ${mention("refreshSnap", { name })} on one {member|node} at a time.`,
});

/** The conditions about pending versions, and about keys of the older type. */
export function upgradeConditions(node: NodeContext): Condition[] {
  const { cluster, refresh, settings } = node;
  const found: Condition[] = [];
  const pending = refresh?.pending ?? null;
  if (pending !== null) found.push(refreshReady.raise({ pending, name: settings.snap ?? "microceph" }));
  if (cluster === null) return found;
  const programs = publishedPrograms(cluster);
  found.push(...versionConditions(programs, node.now()));
  found.push(...mixedReleaseConditions(programs));
  if (cephKeyKind(cluster.deps.cephNode.access?.adminKey) === newerKind)
    found.push(...tooOldConditions(programs));
  const { olderKeys } = cluster.cephView;
  // The advice about keys would start the programs of an unfinished update, which may have failed.
  if (olderKeys === null || node.cephRuntime.isUpdateUnfinished) return found;
  if (keepsOlderCipher(cluster)) return [...found, chosenCipher];
  return [...found, ...keyConditions(olderKeys, chosenOlderKeys(cluster), placedKeys(cluster))];
}
