import type { UnitStatus } from "../../ceph/runner/runner.ts";
import type { CephNode } from "../../control/ceph-node.ts";
import { missingExports } from "../../features/nfs/missing-exports.ts";
import type { NodeFacts } from "../../state/document/cluster-document.ts";
import { mostOfFacts } from "../../state/document/entry-schemas.ts";

export interface DaemonFacts {
  readonly facts: Pick<NodeFacts, "osds" | "services" | "failing" | "missingExports">;
  /** All run, and nothing is the matter with any. */
  readonly isWell: boolean;
}

/** Milliseconds that a daemon which ended repeatedly must run until it no longer counts as failing. */
const probationMs = 10_000;

/** What a member says of its Ceph daemons: some twenty files are read for each OSD. `now`: ms since the epoch. */
export async function readDaemonFacts(cephNode: CephNode, now: number): Promise<DaemonFacts> {
  const osds = await cephNode.osds();
  const units = await cephNode.deps.runner.list();
  const failing = kindsOf(units.filter((unit) => isFailing(unit, now)));
  const missing = kindsOf(units).includes("nfs") ? await missingExports(cephNode.deps, cephNode.handle) : [];
  const allRun = [...units, ...osds].every(({ state }) => state === "running");
  return {
    facts: {
      osds: osds.map(({ osd, path, uuid, state, reason }) => ({
        ...{ osd, path, uuid, state },
        ...(reason === null ? {} : { reason: reason.slice(0, 500) }),
      })),
      services: kindsOf(units),
      failing,
      ...(missing.length > 0 && { missingExports: missing.slice(0, mostOfFacts.missingExports) }),
    },
    isWell: allRun && failing.length + missing.length === 0 && osds.every(({ reason }) => reason === null),
  };
}

/** A daemon in a crash loop runs for a moment at each turn, which is no news for the document. */
function isFailing({ state, restarts, since }: UnitStatus, now: number): boolean {
  return state === "waiting" || (state === "running" && restarts > 1 && Math.abs(now - since) < probationMs);
}

/** mon, mgr, mds, rgw, nfs, rbd-mirror, cephfs-mirror, ingress, osd. */
function kindsOf(units: readonly UnitStatus[]): string[] {
  const kinds = units.map(({ unit }) => unit.split(".")[0] ?? unit);
  // What keeps the common address is part of the ingress.
  return [...new Set(kinds.map((kind) => kind.replace(/^ingress-.*/, "ingress")))].sort();
}
