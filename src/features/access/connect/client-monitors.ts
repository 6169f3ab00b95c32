import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, say, withCommand, worded } from "#health/text.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import type { Call } from "#node/call.ts";
import type { Guards } from "#node/feature.ts";
import { type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import { plannedMembers } from "#node/member/leading/planned-members.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsAddresses, KnowsCephAccess, KnowsMembers } from "#node/member/member-roles.ts";
import { resolveNode } from "#node/resolve-node.ts";
import type { ClientRow } from "./contract.ts";
import { knownMonitors, type MonitorFacts, wouldStrand } from "./monitor-list.ts";
import { type ClientRecord, clientRecords, entityOf } from "./records.ts";
import { reachableShares } from "./share-access.ts";

const preferenceOrder = { preferred: 0, none: 1, away: 2 } as const;

/** From local knowledge: this node's copy of the monitor map, and the members in the order that the planner prefers. */
export function monitorFacts(
  cluster: KnowsMembers & KnowsAddresses & KnowsCephAccess & Pick<MemberContext, "losses" | "presence">,
): MonitorFacts {
  const candidates = plannedMembers(cluster)
    .filter(({ leaving }) => leaving === null)
    .sort(
      (a, b) =>
        preferenceOrder[a.rolePreference ?? "none"] - preferenceOrder[b.rolePreference ?? "none"] ||
        a.admitted - b.admitted,
    )
    .flatMap(({ peer }) => cluster.publicAddress(peer) ?? []);
  return { monitors: cluster.deps.cephNode.access?.monitors ?? [], candidates };
}

export function clientRow(
  { chosen: _, ...record }: ClientRecord,
  monitors: MonitorFacts["monitors"],
  shares: readonly Share[] = [],
): ClientRow {
  return {
    ...record,
    entity: entityOf(record.name),
    known_monitors: knownMonitors(record.addresses, monitors).length,
    monitors: monitors.length,
    reachable_shares: reachableShares(record, shares),
  };
}

export function listClients(cluster: KnowsCephAccess & Pick<MemberContext, "document">): ClientRow[] {
  const monitors = cluster.deps.cephNode.access?.monitors ?? [];
  const shares = sharesOf(cluster.document.view().services);
  return clientRecords(cluster).map((record) => clientRow(record, monitors, shares));
}

// No button: only the terminal's wording uses this command.
const commandFor = ({ kind, name }: Pick<ClientRecord, "kind" | "name">): string =>
  `\`microceph connect ${kind} ${name}\``;

const monitorsOutdated = defineCondition<ClientRow>({
  code: "CLIENT_MONITORS_OUTDATED",
  severity: "warning",
  problem: ({ name, known_monitors: known, monitors }) =>
    known === 0
      ? say`the client ${name} does not know the address of any current monitor, so it cannot connect after its next restart`
      : say`the client ${name} knows the address of only 1 of the ${monitors} monitors, so it cannot connect if that monitor stops or moves`,
  advice: ({ kind, name }) =>
    say`${mayRun("connectClient", { kind, name })} and paste the {output|client's new setup} on the client`,
});

/** Warn about each client that knows no monitor, or only one of several. */
export function clientConditions(clients: readonly ClientRow[]): Condition[] {
  return clients
    .filter(({ known_monitors: known, monitors }) => known < Math.min(2, monitors))
    .map(monitorsOutdated.raise);
}

/** Undefined for an unknown or ambiguous name, which the guarded request reports in its own words. */
function findMember(cluster: KnowsMembers, node: string): NamedMember | undefined {
  try {
    return resolveNode(node, namedMembers(cluster));
  } catch (error) {
    if (isMicrocephError(error)) return undefined;
    throw error;
  }
}

/** Throws CLIENT_NEEDS_MONITOR if a recorded client might find no monitor once these members have none. */
function refuseStranding({ daemon: { cluster } }: Call, nodes: readonly string[], leaves: boolean): void {
  const records = cluster === null ? [] : clientRecords(cluster);
  if (cluster === null || records.length === 0) return;
  const vacating = nodes.flatMap((node) => findMember(cluster, node) ?? []);
  // The monitor of an offline member helps no client, and its removal must not wait for one.
  if (vacating.every(({ id }) => isOffline(presenceOf(cluster, id)))) return;
  const staying = plannedMembers(cluster).filter(
    ({ peer, leaving }) => leaving === null && !(leaves && vacating.some(({ id }) => id === peer)),
  );
  const change = { vacated: vacating.flatMap(({ id }) => cluster.addressesOf(id)), members: staying.length };
  const facts = monitorFacts(cluster);
  const stranded = records.filter(({ addresses }) => wouldStrand(addresses, facts, change));
  if (stranded.length === 0) return;
  const names = stranded.map(({ name }) => name);
  throw new MicrocephError(
    "CLIENT_NEEDS_MONITOR",
    `without the monitor on ${vacating.map(({ name }) => name).join(", ")}, these clients might not know the address of any monitor: ${names.join(", ")}`,
    {
      data: { clients: names },
      hint: say`${worded(say`run ${stranded.map(commandFor).join(", ")}`, say`connect each of these clients again,`)} and paste the output on each client. If a client no longer exists, {remove|disconnect} it${withCommand("removeClient", { name: "NAME" })}`,
    },
  );
}

/** The clients that would know fewer than two monitors without this member's. */
export function clientDependents(
  cluster: KnowsMembers & KnowsAddresses & KnowsCephAccess,
  { id, name }: NamedMember,
): string[] {
  const monitors = cluster.deps.cephNode.access?.monitors ?? [];
  const own = knownMonitors(cluster.addressesOf(id), monitors);
  return clientRecords(cluster).flatMap((record) => {
    const known = knownMonitors(record.addresses, monitors);
    const others = known.filter((monitor) => !own.includes(monitor));
    return others.length < Math.min(2, known.length)
      ? `The client ${record.name} relies on the monitor of ${name}. After the removal, run ${commandFor(record)} and paste the output on the client.`
      : [];
  });
}

const beforeRemoval: Guards["removeMember"] = ({ node, dead }, call) => {
  if (!dead) refuseStranding(call, [node], true);
};

/** The requests with which an operator takes a monitor from a member. */
export const monitorGuards: Guards = {
  planRemoval: beforeRemoval,
  removeMember: beforeRemoval,
  migrate: ({ source }, call) => refuseStranding(call, [source], false),
  setPlacement: ({ members }, call) => {
    const excluded = Object.entries(members ?? {}).filter(([, { control }]) => control === false);
    refuseStranding(
      call,
      excluded.map(([node]) => node),
      false,
    );
  },
  disableCounted: ({ daemon, targets }, call) => {
    if (daemon === "mon") refuseStranding(call, targets.length > 0 ? targets : [call.cluster.self], false);
  },
};
