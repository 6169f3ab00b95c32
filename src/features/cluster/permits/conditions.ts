import { type Condition, defineCondition } from "#health/condition.ts";
import { osdName, run, say, type Text } from "#health/text.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { type HostFacts, isCoveredByMaintenance } from "./absences.ts";
import type { Scope } from "./contract.ts";
import { openPermits } from "./entries.ts";
import { hostFacts } from "./facts.ts";

interface Described {
  readonly purpose: string;
  readonly action: Text;
}

const held = defineCondition<Described & { job: string; silent: string | undefined }>({
  code: "PERMIT_HELD",
  severity: "info",
  problem: ({ purpose, action }) => say`${purpose} holds the permit to ${action}`,
  advice: ({ job, silent }) =>
    silent === undefined
      ? null
      : say`The operation continues when ${silent} answers again. To end it instead, ${run("cancelJob", { job })}`,
});

const awaited = defineCondition<Described>({
  code: "PERMIT_AWAITED",
  severity: "info",
  problem: ({ purpose, action }) => say`${purpose} waits for the permit to ${action}`,
});

/** Who holds a permit, and who waits for one. */
export function permitConditions(cluster: KnowsMembers): Condition[] {
  const permits = openPermits(cluster);
  const hosts = permits.length === 0 ? [] : hostFacts(cluster);
  const recorded = permits
    .filter((permit) => !isCoveredByMaintenance(permit, hosts))
    .map(({ holder: job, member, purpose, scope, entry }) => {
      const described = { purpose, action: actionOf(scope, hosts) };
      const silent = hosts.find(({ id, alive }) => id === member && !alive)?.name;
      return entry.handed ? held.raise({ ...described, job, silent }) : awaited.raise(described);
    });
  // A replacement waits as a request in the document, and enters the journal only when it may go ahead.
  const replacements = Object.values(cluster.document.view().removals)
    .filter(({ mode }) => mode === "replace")
    .filter(
      ({ osd }) => !permits.some(({ member, scope }) => !member && scope.kind === "osd" && scope.osd === osd),
    )
    .map(({ osd }) => awaited.raise({ purpose: "a disk replacement", action: say`erase ${osdName(osd)}` }));
  return [...recorded, ...replacements];
}

function actionOf(scope: Scope, hosts: readonly HostFacts[]): Text {
  const nameOf = (peer: string): string => hosts.find(({ id }) => id === peer)?.name ?? peer;
  switch (scope.kind) {
    case "host":
      return say`stop ${nameOf(scope.peer)}`;
    case "voter":
      return say`stop microcephd on ${nameOf(scope.peer)}`;
    case "mon":
      return say`stop the monitor ${scope.name}`;
    case "osd":
      return say`stop ${osdName(scope.osd)}`;
    case "series":
      return say`restart {daemons|services} one at a time`;
  }
}
