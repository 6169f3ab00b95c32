import { cephKeyKind } from "../../ceph/config/keyring.ts";
import { newerKind } from "../../ceph/plan/key-renewal.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import type { NodeContext } from "../../node/node-context.ts";
import { placedKeys } from "../services/placed-keys.ts";
import { info } from "../status/condition.ts";
import type { Condition } from "../status/contract.ts";
import { keyConditions } from "./key-conditions.ts";
import { tooOldConditions, versionConditions } from "./version-conditions.ts";

/** Versions that are due, and keys of the older kind. */
export function upgradeConditions(node: NodeContext): Condition[] {
  const { cluster, refresh, settings } = node;
  const found: Condition[] = [];
  const pending = refresh?.pending ?? null;
  if (pending !== null) {
    const snap = settings.snap ?? "microceph";
    const text = `snapd has ${pending} of this snap ready, and installs it when it likes unless refreshes are held: snap refresh --hold ${snap} on each member, then snap refresh ${snap} on one after the other`;
    found.push(info("REFRESH_READY", text));
  }
  if (cluster === null) return found;
  const { nodes } = cluster.document.view();
  const programs = namedMembers(cluster).map(({ id, name }) => ({
    name,
    ceph: nodes[id]?.cephVersion ?? "",
    etcd: nodes[id]?.etcdVersion ?? "",
  }));
  found.push(...versionConditions(programs, node.now()));
  if (cephKeyKind(cluster.deps.cephNode.access?.adminKey) === newerKind)
    found.push(...tooOldConditions(programs));
  const { olderKeys } = cluster.cephView;
  if (olderKeys !== null) found.push(...keyConditions(olderKeys, placedKeys(cluster)));
  return found;
}
