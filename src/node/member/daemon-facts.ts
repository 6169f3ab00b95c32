import type { UnitStatus } from "../../ceph/runner/runner.ts";
import type { CephNode } from "../../control/ceph-node.ts";
import type { NodeFacts } from "../../state/document/cluster-document.ts";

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
  const typesOf = (some: readonly UnitStatus[]): string[] =>
    [...new Set(some.map(({ unit }) => cephNode.kinds.typeOfUnit(unit)))].sort();
  const services = typesOf(units);
  const failing = typesOf(units.filter((unit) => isFailing(unit, now)));
  const faults: Partial<NodeFacts> = {};
  for (const { kind, daemon } of cephNode.daemons.all()) {
    if (services.includes(kind.type)) Object.assign(faults, await daemon.faults?.());
  }
  const allRun = [...units, ...osds].every(({ state }) => state === "running");
  return {
    facts: {
      osds: osds.map(({ osd, path, uuid, state, reason }) => ({
        ...{ osd, path, uuid, state },
        ...(reason === null ? {} : { reason: reason.slice(0, 500) }),
      })),
      services,
      failing,
      ...faults,
    },
    isWell:
      allRun &&
      failing.length + Object.keys(faults).length === 0 &&
      osds.every(({ reason }) => reason === null),
  };
}

/** A daemon in a crash loop runs for a moment at each turn, which is no news for the document. */
function isFailing({ state, restarts, since }: UnitStatus, now: number): boolean {
  return state === "waiting" || (state === "running" && restarts > 1 && Math.abs(now - since) < probationMs);
}
