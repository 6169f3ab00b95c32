// "Add a machine": offers the package of the cluster's version to a new host (docs/design/updates.md).

import { MicrocephError } from "#errors/microceph-error.ts";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import { readHostState } from "#features/lifecycle/host-updates/host-task.ts";
import { mention, overview, say, worded } from "#health/text.ts";
import { begunMemory, defineJob } from "#node/define-job.ts";
import { unfinishedUpdateOf } from "#node/installation/unfinished-fact.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { type PackageOffer, packageOfferRequest, type ReleaseSummary, releaseEndpoints } from "./contract.ts";
import { findPackages } from "./find-packages.ts";
import { installLine } from "./install-line.ts";
import { keptPackagesDirectory } from "./kept-package.ts";
import { fileStoreOf } from "./local-package.ts";
import { isDirectory } from "./origins.ts";
import { readPackageFields, storeOwnPackage } from "./own-package.ts";
import { PackageServer } from "./package-server.ts";
import { memberVersions, recordBesideOthers } from "./records.ts";
import { sourceOf } from "./settings.ts";

const lifetimeMs = 3_600_000;

export const offerJob = defineJob({
  kind: "package-offer",
  topic: null,
  request: packageOfferRequest,
  result: releaseEndpoints.offerPackage.result,
  memory: begunMemory,
  needs: "member",
  async run({ path }, { cluster, daemon, signal, report, isResumed, remember }) {
    // The host may have been off for days, and nobody waits for the line any more.
    if (isResumed) throw new MicrocephError("CANCELLED", "microcephd has restarted. Ask for a new line");
    remember({ begun: true });
    report(0, "looking for the package of the cluster's version");
    const { installation } = await readHostState(daemon.settings);
    return offerPackage(cluster, daemon.resident(PackageServer), { path, installation }, signal);
  },
});

/** Throws NOT_READY, NO_RELEASE, UPDATE_UNSUPPORTED, USAGE, DISK_FULL or PORT_IN_USE. */
export async function offerPackage(
  cluster: MemberContext,
  server: PackageServer,
  { path, installation }: { readonly path: string | undefined } & Pick<HostState, "installation">,
  signal: AbortSignal,
  keptIn: string = keptPackagesDirectory,
): Promise<PackageOffer> {
  const build = settledBuild(cluster);
  if (build === undefined) throw notDebian();
  const named = path === undefined ? [] : await storeNamedFile(cluster, build, path, signal);
  const { packages, failures } = await findPackages(cluster, build, { named, keptIn }, signal);
  if (packages.length === 0) {
    if (installation !== "deb") throw notDebian();
    throw new MicrocephError(
      "NO_RELEASE",
      `the cluster has no package of its version ${build}: ${failures.join("; ")}`,
      { hint: nameFileHint },
    );
  }
  const address = cluster.publicAddress(cluster.self) ?? cluster.addressesOf(cluster.self)[0];
  if (address === undefined) throw new MicrocephError("NOT_READY", "this member has no network address");
  const location = sourceOf(cluster)?.location;
  const repository = location === undefined || isDirectory(location) ? null : location;
  const member = await server.offer(address, packages, lifetimeMs);
  const expiresAtMs = cluster.deps.now() + lifetimeMs;
  return {
    line: installLine({ build, expiresAtMs, repository, member, packages }),
    build,
    expiresAt: new Date(expiresAtMs).toISOString(),
    packages: packages.map(({ architecture, sha256, file }) => ({
      architecture,
      sha256,
      url: repository === null || file === null ? null : `${repository}/${file}`,
    })),
  };
}

// No button: the page cannot name a file of the host.
const nameFileHint =
  "Copy the .deb file from which the members were installed to /var/tmp on a member, and run `microceph cluster add --package FILE` there as root.";

function notDebian(): MicrocephError {
  return new MicrocephError("UPDATE_UNSUPPORTED", "this member was not installed from the Debian package", {
    hint: "Install the same version on the new machine in the same way as on the members, and then approve the machine.",
  });
}

/** The build that all online members run. An offline member may still have a build that was replaced or undone. */
function settledBuild(cluster: MemberContext): string | undefined {
  const members = memberVersions(cluster);
  const online = members.filter(({ alive, build }) => alive && build !== null);
  const builds = [...Map.groupBy(online, ({ build }) => build ?? "")];
  if (builds.length > 1) {
    const list = builds.map(([build, same]) => `${build} on ${same.map(({ name }) => name).join(", ")}`);
    throw new MicrocephError("NOT_READY", `the members run different versions: ${list.join("; ")}`, {
      hint: say`if ${worded(mention("open", { words: ["update", "status"] }), overview)} shows an update, let it finish or follow its advice. Otherwise install the newest of these versions on the other members`,
    });
  }
  // A new host has no package to return to. But an update waits for an offline member, which the host may replace.
  const { nodes } = cluster.document.view();
  const isUnfinished = namedMembers(cluster).some(({ id }) => unfinishedUpdateOf(nodes[id]) !== undefined);
  if (isUnfinished && members.every(({ alive }) => alive)) {
    throw new MicrocephError("NOT_READY", "an update is unfinished, and a new machine could not undo it", {
      hint: say`finish or undo the update first. ${overview} shows the next step`,
    });
  }
  return builds[0]?.[0];
}

async function storeNamedFile(
  cluster: MemberContext,
  build: string,
  path: string,
  signal: AbortSignal,
): Promise<ReleaseSummary["packages"]> {
  const check = (isMet: boolean, fault: string): void => {
    if (!isMet) throw new MicrocephError("USAGE", `${path} ${fault}`, { hint: nameFileHint });
  };
  const fields = await readPackageFields(path, signal);
  check(fields.build === build, `has the version ${fields.build}, but the cluster runs ${build}`);
  check(!fields.isRepacked, "was repacked from a host's files, and may contain that host's settings");
  const own = await storeOwnPackage(fileStoreOf(cluster), path, signal);
  check(own.build === build, "has changed while it was read");
  recordBesideOthers(cluster, own);
  return own.packages;
}
