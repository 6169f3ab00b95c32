import { existsSync } from "node:fs";
import type { Shape } from "../../api/contract/shape.ts";
import type { PlacedService } from "../../control/services/placed-spec.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { enableMirrorRequest } from "../../features/services/contract.ts";
import { installedPrograms } from "../../features/upgrade/contract.ts";
import type { PeerId } from "../../ids/ids.ts";
import { isInstalled } from "../../process/is-installed.ts";
import { activeRuntime } from "../../process/runtime.ts";
import { type NamedMember, namedMembers } from "../member/cluster-report.ts";
import type { MemberContext } from "../member/member-context.ts";
import { readFrom } from "../member-job.ts";
import { specOf } from "./placed-report.ts";
import { defaultIngress, targetsOf, zoneOf } from "./placed-services.ts";

type PackagedService = PlacedService | "dashboard" | "prometheus";

/** Debian's packages that a service needs on its host besides those of every member. */
const packagesOf: Readonly<Record<PackagedService, readonly string[]>> = {
  rgw: ["radosgw"],
  ingress: ["haproxy", "keepalived"],
  nfs: ["nfs-ganesha", "nfs-ganesha-ceph"],
  "rbd-mirror": ["rbd-mirror"],
  "cephfs-mirror": ["cephfs-mirror"],
  dashboard: ["ceph-mgr-dashboard"],
  prometheus: ["ceph-mgr-modules-core"],
};

const libraries = ["x86_64-linux-gnu", "aarch64-linux-gnu"].map((triplet) => `lib/${triplet}`);
/** Files in the runtime, any one of which shows that the package is installed. Other packages are found by their binary. */
const filesOf: Readonly<Record<string, readonly string[]>> = {
  "nfs-ganesha-ceph": [...libraries, "lib", "lib64"].map((path) => `${path}/ganesha/libfsalceph.so`),
  "ceph-mgr-dashboard": ["share/ceph/mgr/dashboard/module.py"],
  "ceph-mgr-modules-core": ["share/ceph/mgr/prometheus/module.py"],
};
const programOf: Readonly<Record<string, string>> = { "nfs-ganesha": "ganesha.nfsd" };

function hasPackage(name: string): boolean {
  return (
    filesOf[name]?.some((path) => existsSync(`${activeRuntime()}/${path}`)) ??
    isInstalled(programOf[name] ?? name)
  );
}

/** Packages for services that this host does not have. */
export function missingPackages(isThere: (name: string) => boolean = hasPackage): string[] {
  return Object.values(packagesOf)
    .flat()
    .filter((name) => !isThere(name));
}

const askMs = 5_000;

/**
 * Find out, before anything is changed, whether the hosts of a service have its programs: all that are named, and as
 * many of the others as are wanted besides. A member that does not answer may have them. Throws MISSING_PROGRAM, and as
 * `targetsOf`.
 */
export async function assertPackages(
  cluster: MemberContext,
  service: PlacedService,
  asked: Shape<typeof enableMirrorRequest>,
  signal: AbortSignal,
): Promise<void> {
  const before = specOf(cluster, service) ?? {
    targets: [],
    count: service === "ingress" && asked.targets.length === 0 ? defaultIngress : 0,
  };
  const targets = targetsOf(cluster, asked, before);
  const { zone } = zoneOf(asked.zone, before.zone);
  const { labels } = cluster.document.view();
  const living = namedMembers(cluster).filter(({ alive }) => alive);
  const ask = ({ id }: NamedMember): Promise<string[]> => missingOn(cluster, id, signal);
  await assertInstalled(service, { members: living.filter(({ id }) => targets.includes(id)), ask });
  const others = living.filter(
    ({ id }) => !targets.includes(id) && (zone === undefined || labels[id]?.zone === zone),
  );
  await assertInstalled(service, {
    members: others,
    ask,
    count: (asked.count ?? before.count) - targets.length,
  });
}

/** Throws MISSING_PROGRAM unless all of these members, or so many of them, have what the service needs. */
export async function assertInstalled<Member extends { readonly name: string }>(
  service: PackagedService,
  hosts: {
    readonly members: readonly Member[];
    readonly ask: (member: Member) => Promise<readonly string[]>;
    readonly count?: number;
  },
): Promise<void> {
  const { members, ask, count = members.length } = hosts;
  const needed = packagesOf[service];
  const missing = new Set<string>();
  const without: string[] = [];
  let open = Math.min(count, members.length);
  for (let at = 0; open > 0 && at < members.length; ) {
    const asked = members.slice(at, at + open);
    at += asked.length;
    const answers = await Promise.all(asked.map(ask));
    for (const [index, { name }] of asked.entries()) {
      const lacks = needed.filter((one) => answers[index]?.includes(one));
      for (const one of lacks) missing.add(one);
      if (lacks.length === 0) open -= 1;
      else without.push(name);
    }
  }
  if (open <= 0) return;
  const packages = needed.filter((one) => missing.has(one));
  throw new MicrocephError(
    "MISSING_PROGRAM",
    `${without.sort().join(", ")} cannot run ${service} yet. Install there: apt-get install ${packages.join(" ")}`,
    { data: { packages, nodes: without } },
  );
}

export async function missingOn(
  cluster: MemberContext,
  peer: PeerId,
  signal: AbortSignal,
): Promise<string[]> {
  try {
    const said = await readFrom(cluster, peer, "/1.0/programs", { deadlineMs: askMs, signal });
    return installedPrograms.parse(said).missing_packages;
  } catch {
    signal.throwIfAborted();
    return [];
  }
}
