import type { Condition } from "../../../api/contract/health.ts";
import { cephKeyKind } from "../../../ceph/config/keyring.ts";
import { newerKind } from "../../../ceph/plan/key-renewal.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { placedKeys } from "../../../node/services/placed-keys.ts";
import { chosenOlderKeys } from "../../cluster/config/older-keys.ts";
import { publishedPrograms } from "../../cluster/restarts/member-programs.ts";
import { info } from "../../monitoring/status/condition.ts";
import { keyConditions } from "./key-conditions.ts";
import { mixedReleaseConditions } from "./mixed-releases.ts";
import { tooOldConditions, versionConditions } from "./version-conditions.ts";

/** The conditions about pending versions, and about keys of the older type. */
export function upgradeConditions(node: NodeContext): Condition[] {
  const { cluster, refresh, settings } = node;
  const found: Condition[] = [];
  const pending = refresh?.pending ?? null;
  if (pending !== null) {
    const snap = settings.snap ?? "microceph";
    const text = `snapd is ready to install ${pending} of this snap, and might do so at any time. Run \`snap refresh --hold ${snap}\` on each member, and then \`snap refresh ${snap}\` on one member at a time.`;
    found.push(info("REFRESH_READY", text));
  }
  if (cluster === null) return found;
  const programs = publishedPrograms(cluster);
  found.push(...versionConditions(programs, node.now()));
  found.push(...mixedReleaseConditions(programs));
  if (cephKeyKind(cluster.deps.cephNode.access?.adminKey) === newerKind)
    found.push(...tooOldConditions(programs));
  const { olderKeys } = cluster.cephView;
  if (olderKeys !== null)
    found.push(...keyConditions(olderKeys, chosenOlderKeys(cluster), placedKeys(cluster)));
  return found;
}
