import { quorumSize } from "#ceph/plan/quorum.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { bootstrapOf } from "#control/monitors/origin.ts";
import { countedSpec } from "#control/services/counted-spec.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { identityOf } from "#features/access/nfs/placement.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers, ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import { requireElectable } from "#node/member/voting/electorate.ts";
import type { CountedWait } from "#node/services/counted-services.ts";
import { countedEntry } from "#node/services/service-entries.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { wholeValue } from "#state/document/merge-rule.ts";
import { type PlacementPolicy, type PlacementStatus, storedPolicy } from "./contract.ts";
import { controlDaemons, planControl } from "./control-plan.ts";
import { frontendsOf, gatewayDifferences } from "./gateway-roles.ts";

export const placementEntry = new EntryKind<PlacementPolicy>({
  key: "placement",
  schema: storedPolicy,
  merge: wholeValue(),
  title: () => "the placement policy",
});

export function policyOf({ document }: ReadsDocument): PlacementPolicy | undefined {
  return placementEntry.get(document.view().services);
}

function rolesOf(policy: PlacementPolicy | undefined, { name, handle }: NamedMember) {
  return policy?.members?.[name] ?? policy?.members?.[handle];
}

function controlMembers(cluster: KnowsMembers, policy: PlacementPolicy | undefined) {
  const monitors: ReadonlySet<string> = decidedMonitors(cluster.journal.entries());
  return namedMembers(cluster)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((one) => ({
      ...one,
      control: rolesOf(policy, one)?.control ?? null,
      hasMonitor: monitors.has(one.handle),
    }));
}

/** The monitors, managers and metadata servers under a policy. Throws PLACEMENT_REFUSED. */
export function planPolicy(cluster: KnowsMembers, policy: PlacementPolicy) {
  const { document, journal } = cluster;
  const members = controlMembers(cluster, policy);
  const named = Object.keys(policy.members ?? {});
  if (named.length > 0 && fsidOf(journal.entries()) === null) {
    throw new MicrocephError(
      "PLACEMENT_REFUSED",
      "Ceph not bootstrapped: run `microceph cluster bootstrap-ceph` first",
    );
  }
  const unknown = named.find((one) => !members.some(({ name, handle }) => one === name || one === handle));
  if (unknown !== undefined) {
    throw new MicrocephError("PLACEMENT_REFUSED", `unknown cluster member in placement policy: ${unknown}`);
  }
  requireElectable(
    cluster,
    members.filter(({ control }) => control),
  );
  const { services } = document.view();
  const types = members.some(({ control }) => control !== null) ? controlDaemons : [];
  return types.map((type) => ({ type, ...planControl(type, members, countedSpec(type, services)) }));
}

/**
 * Stores the policy, and the desired state of its control roles. Throws PLACEMENT_REFUSED before anything is written.
 */
export function storePolicy(cluster: KnowsMembers & WritesDocument, policy: PlacementPolicy): CountedWait[] {
  const plans = planPolicy(cluster, policy);
  placementEntry.put(cluster.document, policy);
  for (const { type, spec } of plans) countedEntry(type).put(cluster.document, spec);
  cluster.wake("placement");
  return plans.flatMap(({ waits }) => waits);
}

/** Throws PLACEMENT_REFUSED if a policy does not allow this member to add disks. */
export function requireStorageRole(cluster: KnowsMembers): void {
  const policy = policyOf(cluster);
  if (policy === undefined) return;
  if (namedMembers(cluster).some((one) => one.id === cluster.self && rolesOf(policy, one)?.storage_eligible))
    return;
  throw new MicrocephError(
    "PLACEMENT_REFUSED",
    `${cluster.handle} is not storage_eligible in the placement policy, so it is not allowed to have OSDs`,
  );
}

export function placementStatus(cluster: KnowsMembers): PlacementStatus {
  const entries = cluster.journal.entries();
  const policy = policyOf(cluster);
  const members = controlMembers(cluster, policy);
  const placed = placedDaemons(entries).filter(({ open }) => !open);
  const bootstrap = bootstrapOf(entries);
  const waiting = bootstrap === undefined ? "not_bootstrapped" : "in_progress";
  const target = members.find(({ id }) => id === bootstrap?.agent)?.name;
  const differing = members
    .filter(({ control, hasMonitor }) => control !== null && control !== hasMonitor)
    .map(({ name, hasMonitor }) => `${name} ${hasMonitor ? "keeps its" : "has no"} monitor`);
  const rule = `the number of monitors in a ${members.length}-member cluster is ${quorumSize(members.length)}`;
  const frontends = frontendsOf(cluster);
  const refusals = [
    ...(differing.length === 0 ? [] : [`${differing.join(", ")}: ${rule}`]),
    ...gatewayDifferences(cluster, policy),
  ];
  return {
    active: policy !== undefined,
    ...(policy === undefined ? {} : { policy }),
    observed: members.map(({ id, name, handle, hasMonitor }) => {
      const frontend = frontends.get(id);
      const here = placed.filter((one) => one.handle === handle);
      return {
        member: name,
        control: hasMonitor || here.some(({ type }) => type === "mgr" || type === "mds"),
        rgw: frontend !== undefined,
        ...(frontend !== undefined && { rgw_frontend: frontend }),
        nfs: here.flatMap(({ body }) => (body.type === "nfs" ? (identityOf(body)?.cluster ?? []) : [])),
      };
    }),
    bootstrap_state: fsidOf(entries) === null ? waiting : "bootstrapped",
    ...(target === undefined ? {} : { bootstrap_target: target }),
    ...(refusals.length === 0 ? {} : { placement_refusal: refusals.join("; ") }),
  };
}
