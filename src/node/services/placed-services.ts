import type { disableServiceRequest, PlacementRequest } from "#api/contract/services.ts";
import type { Shape } from "#api/contract/shape.ts";
import { withoutSettingsOf } from "#control/services/own-settings.ts";
import type { PlacementSpec, ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { shellWord } from "#ids/shell-word.ts";
import { namedMembers } from "../member/cluster-report.ts";
import type { KnowsMembers, ReadsJournal, WritesDocument } from "../member/member-roles.ts";
import type { NodeContext } from "../node-context.ts";
import { resolveNode } from "../resolve-node.ts";
import { runtimeOf } from "../runtime-of.ts";
import { hostsUnder } from "./own-settings.ts";
import { namesOf, specOf } from "./placed-report.ts";
import { serviceEntry } from "./service-entries.ts";
import type { ServiceWait } from "./service-wait.ts";

/**
 * Applies a request to a service's current placement (`before`), and returns the new target members, count and zone.
 * Throws NOT_FOUND, AMBIGUOUS_NODE or USAGE.
 */
export function placementAfter(
  cluster: KnowsMembers,
  request: PlacementRequest,
  before: PlacementSpec | null,
): PlacementSpec {
  return {
    targets: targetsOf(cluster, request, before ?? { targets: [], count: 0 }),
    count: request.count ?? before?.count ?? 0,
    ...zoneOf(request.zone, before?.zone),
  };
}

/**
 * The members on which a service is enabled by name after this request. Normally these are the request's targets plus
 * the targets of earlier requests. There are three special cases:
 * - No targets and no count: the request names this node, as in MicroCeph, unless the service already has a count.
 * - A count without targets: the cluster chooses all members, so the earlier targets are dropped.
 * - A count with targets: the earlier targets are dropped only if the total would exceed the count.
 *
 * Throws USAGE if the request itself names more members than its count.
 */
export function targetsOf(
  cluster: KnowsMembers,
  request: { readonly targets: readonly string[]; readonly count?: number | undefined },
  before: { readonly targets: readonly PeerId[]; readonly count: number },
): PeerId[] {
  const named = [...new Set(request.targets.map((node) => resolveNode(node, namedMembers(cluster)).id))];
  const { count } = request;
  if (count !== undefined && named.length > count) {
    throw new MicrocephError("USAGE", `${named.length} members are specified, but --count is only ${count}`);
  }
  if (count !== undefined && named.length === 0) return [];
  const here = named.length === 0 && count === undefined && before.count === 0 ? [cluster.self] : [];
  const all = [...new Set([...before.targets, ...named, ...here])].sort();
  return count !== undefined && all.length > count ? named.sort() : all;
}

/**
 * The zone to which a service's automatically placed daemons are restricted. If the request names no zone, the previous
 * zone is kept. The zone "*" removes the restriction.
 */
export function zoneOf(request: string | undefined, before: string | undefined): { zone?: string } {
  const zone = request ?? before;
  return zone === undefined || zone === "*" ? {} : { zone };
}

/** Throws USAGE for a port that microcephd or the monitors use, because a service could never listen there. */
export function refuseOwnPorts(daemon: NodeContext, ...ports: readonly (number | null | undefined)[]): void {
  const own: readonly (readonly [number, string])[] = [
    [3300, "Ceph's monitors"],
    [6789, "Ceph's monitors"],
    [daemon.settings.meshPort, "microcephd"],
  ];
  const taken = own.find(([port]) => ports.includes(port));
  if (taken !== undefined) throw new MicrocephError("USAGE", `port ${taken[0]} is reserved for ${taken[1]}`);
}

/**
 * Disables a service on the named members, or on all members. It succeeds if the service is already disabled there.
 * Throws NOT_FOUND or USAGE if the cluster chooses the service's members, and so could still use a named member.
 */
export function disablePlaced(
  daemon: NodeContext,
  kind: ServiceKind,
  request: Shape<typeof disableServiceRequest>,
): ServiceWait {
  const service = kind.type;
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, kind);
  if (request.all) return putSpec(cluster, kind, null);
  const named = request.targets.map((node) => resolveNode(node, namedMembers(cluster)));
  const gone = named.length === 0 ? [{ id: cluster.self, name: daemon.settings.name }] : named;
  const off = gone.map(({ id }) => id);
  const isAutomatic = before !== null && before.count > before.targets.length;
  if (before === null || (!isAutomatic && !before.targets.some((peer) => off.includes(peer))))
    return { service, after: cluster.journal.head()?.revision ?? 0, off };
  const hint = pinningHint(cluster, kind, before, off);
  const stranger = gone.find(({ id }) => !before.targets.includes(id));
  if (isAutomatic && stranger !== undefined) {
    throw new MicrocephError(
      "NOT_FOUND",
      `the ${service} service was not enabled on ${stranger.name} with --target`,
      { hint },
    );
  }
  const targets = before.targets.filter((peer) => gone.every(({ id }) => id !== peer));
  if (isAutomatic) {
    const names = gone.map(({ name }) => name).join(", ");
    throw new MicrocephError(
      "USAGE",
      `the ${service} service would keep running on ${names}, because the cluster keeps ${before.count} instances and may choose that member`,
      { hint },
    );
  }
  const count = Math.min(before.count, targets.length);
  const followed = putSpec(
    cluster,
    kind,
    targets.length > 0 ? { ...withoutSettingsOf(kind, before, off), targets, count } : null,
  );
  // The job waits only until the disabled daemons are gone. It does not wait for the service's remaining daemons, which
  // may be blocked for unrelated reasons.
  return { ...followed, off };
}

/** The command that leaves the service running on exactly its other present members. */
function pinningHint(
  cluster: KnowsMembers,
  kind: ServiceKind,
  spec: PlacementSpec,
  off: readonly PeerId[],
): string {
  const others = namesOf(
    cluster,
    hostsUnder(cluster, kind, spec).filter((peer) => !off.includes(peer)),
  );
  const intro = "The cluster chooses this service's members.";
  if (others.length === 0)
    // No button: only a command disables a service.
    return `${intro} To stop the service, run \`microceph disable ${kind.type} --all\`. Nothing was changed.`;
  const targets = others.map((name) => `--target ${shellWord(name)}`).join(" ");
  // No button: only a command disables a service.
  return `${intro} To run the service only on ${others.join(", ")}, from where it will not move, run \`microceph enable ${kind.type} --count ${others.length} ${targets}\`. Nothing was changed.`;
}

/** Writes the desired state of a service; null disables it. */
export function putSpec<Spec extends PlacementSpec>(
  cluster: WritesDocument & ReadsJournal,
  kind: ServiceKind<Spec>,
  spec: NoInfer<Spec> | null,
): ServiceWait {
  serviceEntry(kind).put(cluster.document, spec);
  cluster.wake(kind.type);
  // Return the journal's current revision to the job that waits for this change. The job ignores deployments that were
  // abandoned before that revision, because they belong to earlier requests.
  return { service: kind.type, after: cluster.journal.head()?.revision ?? 0 };
}
