import { existsSync } from "node:fs";
import { z } from "zod";
import type { PlacementRequest } from "#api/contract/services.ts";
import type { HttpModule } from "#ceph/plan/http-modules.ts";
import type { Package, ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { isInstalled } from "#process/is-installed.ts";
import { activeRuntime } from "#process/runtime.ts";
import { type NamedMember, namedMembers } from "../member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "../member/member-roles.ts";
import { readFrom } from "../member-job.ts";
import { specOf } from "./placed-report.ts";
import { targetsOf, zoneOf } from "./placed-services.ts";

/** A service or manager module that needs extra Debian packages on its host, beyond those that every member has. */
type Packaged = Pick<ServiceKind, "type" | "packages">;

export const managerModules: Readonly<Record<HttpModule, Packaged>> = {
  dashboard: {
    type: "dashboard",
    packages: [{ name: "ceph-mgr-dashboard", files: ["share/ceph/mgr/dashboard/module.py"] }],
  },
  prometheus: {
    type: "prometheus",
    packages: [{ name: "ceph-mgr-modules-core", files: ["share/ceph/mgr/prometheus/module.py"] }],
  },
};

export function hasPackage({ name, binary = name, files }: Package): boolean {
  return files?.some((path) => existsSync(`${activeRuntime()}/${path}`)) ?? isInstalled(binary);
}

/** The packages of these services and of the manager modules that this host does not have. */
export function missingPackages(
  services: readonly Packaged[],
  isPresent: (one: Package) => boolean = hasPackage,
): string[] {
  return [...services, ...Object.values(managerModules)]
    .flatMap(({ packages }) => packages)
    .filter((one) => !isPresent(one))
    .map(({ name }) => name);
}

const programsReply = z.object({ missing_packages: z.array(z.string()).default([]) });
const requestTimeoutMs = 5_000;

/**
 * Checks, before anything is changed, that a service's packages are installed where the service will run. All named
 * members must have the packages, and so must enough other members to reach the service's count. A member that does not
 * answer is assumed to have the packages. Throws MISSING_PROGRAM, and the errors of `targetsOf`.
 */
export async function assertPackages(
  cluster: KnowsMembers & CallsMembers,
  kind: ServiceKind,
  request: PlacementRequest,
  signal: AbortSignal,
): Promise<void> {
  const before = specOf(cluster, kind) ?? {
    targets: [],
    count: request.targets.length === 0 ? (kind.defaultCount ?? 0) : 0,
  };
  const targets = targetsOf(cluster, request, before);
  const { zone } = zoneOf(request.zone, before.zone);
  const { labels } = cluster.document.view();
  const online = namedMembers(cluster).filter(({ alive }) => alive);
  const ask = ({ id }: NamedMember): Promise<string[]> => missingOn(cluster, id, signal);
  await assertInstalled(kind, { members: online.filter(({ id }) => targets.includes(id)), ask });
  const others = online.filter(
    ({ id }) => !targets.includes(id) && (zone === undefined || labels[id]?.zone === zone),
  );
  await assertInstalled(kind, {
    members: others,
    ask,
    count: (request.count ?? before.count) - targets.length,
  });
}

/** Throws MISSING_PROGRAM unless `count` of these members, by default all of them, have the service's packages. */
export async function assertInstalled<Member extends { readonly name: string }>(
  service: Packaged,
  hosts: {
    readonly members: readonly Member[];
    readonly ask: (member: Member) => Promise<readonly string[]>;
    readonly count?: number;
  },
): Promise<void> {
  const { members, ask, count = members.length } = hosts;
  const needed = service.packages.map(({ name }) => name);
  const missing = new Set<string>();
  const without: string[] = [];
  let stillNeeded = Math.min(count, members.length);
  for (let next = 0; stillNeeded > 0 && next < members.length;) {
    const batch = members.slice(next, next + stillNeeded);
    next += batch.length;
    const answers = await Promise.all(batch.map(ask));
    for (const [index, { name }] of batch.entries()) {
      const lacks = needed.filter((one) => answers[index]?.includes(one));
      for (const one of lacks) missing.add(one);
      if (lacks.length === 0) stillNeeded -= 1;
      else without.push(name);
    }
  }
  if (stillNeeded <= 0) return;
  const packages = needed.filter((one) => missing.has(one));
  throw new MicrocephError(
    "MISSING_PROGRAM",
    `${without.sort().join(", ")} cannot run ${service.type} until the required packages are installed there: apt-get install ${packages.join(" ")}`,
    { data: { packages, nodes: without } },
  );
}

/** Throws if the member does not answer. */
export async function readMissingPackages(
  cluster: CallsMembers,
  peer: PeerId,
  signal: AbortSignal,
): Promise<string[]> {
  const reply = await readFrom(cluster, peer, "programs", { deadlineMs: requestTimeoutMs, signal });
  return programsReply.parse(reply).missing_packages;
}

export async function missingOn(cluster: CallsMembers, peer: PeerId, signal: AbortSignal): Promise<string[]> {
  try {
    return await readMissingPackages(cluster, peer, signal);
  } catch {
    signal.throwIfAborted();
    return [];
  }
}
