// A cluster can admit a fresh machine on which nobody has typed anything. Until somebody chooses that cluster on the
// machine, the cluster must not erase or import what the machine already held (docs/design/mesh.md).
import { normalize } from "node:path/posix";
import { findDevice } from "#ceph/disks/device-guard.ts";
import { deviceAt } from "#ceph/disks/device-owners.ts";
import { diskTimeoutMs } from "#ceph/disks/device-reads.ts";
import { surveyDisks, systemDeps } from "#ceph/disks/disks.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { judge } from "#ceph/disks/judgement.ts";
import { identifyStore } from "#ceph/disks/store-identity.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { parseLocation } from "#features/lifecycle/share-import/location.ts";
import { contentsOf } from "#features/protection/backup/disks/disk-contents.ts";
import { fileSystemIn } from "#features/protection/backup/disks/disk-mounts.ts";
import { disksIn } from "#features/protection/backup/targets/stored-targets.ts";
import type { Call } from "#node/call.ts";
import type { Guards } from "#node/feature.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { memberById } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { diskGuardOf } from "#node/runtime-of.ts";

type Use = "erase" | "import" | "use";

/** A guard that applies only to remote requests, and only while nobody has chosen the cluster on this node. */
function untilChosen<Input>(
  check: (input: Input, call: Call) => void | Promise<void>,
): (input: Input, call: Call) => void | Promise<void> {
  return (input, call) =>
    call.isRemote && !call.daemon.membership.isClusterChosen ? check(input, call) : undefined;
}

/** The web page shows no hints, so the message has the command. */
function refuse({ cluster, daemon }: Call, problem: (node: string) => string): never {
  const node = memberById(cluster, cluster.self)?.name ?? daemon.settings.name;
  throw new MicrocephError(
    "CLUSTER_NOT_CHOSEN",
    // No button: only the machine's own terminal proves who owns it.
    `${problem(node)}. If ${node} is your machine, run \`microceph mesh join ${cluster.options.cluster.id}\` on ${node} itself, and try again`,
    { hint: "Nothing was changed.", data: { node } },
  );
}

function refuseUse(call: Call, use: Use, path: string): never {
  refuse(
    call,
    (node) =>
      `${node} refuses to ${use} ${path.slice(0, 200)}, which may hold data from outside this cluster, because nobody has chosen this cluster on ${node}`,
  );
}

function isBackupDisk(cluster: MemberContext, fileSystem: string): boolean {
  return disksIn(cluster).some(({ url }) => fileSystemIn(url) === fileSystem);
}

/** Whether a device is known to be empty, or to hold only this cluster's OSD or backups. It only reads. */
async function isEmptyOrOwn(cluster: MemberContext, path: string): Promise<boolean> {
  if ((await diskGuardOf(cluster).ownerOf(path)) !== null) return true;
  const devices = await listBlockDevices();
  const device = await findDevice(path, devices);
  const options = { readTimeoutMs: diskTimeoutMs, leastBytes: 0 };
  const { reasons, isTemporary } = await judge(device, { devices, owners: [] }, systemDeps, options);
  if (reasons.length === 0) return true;
  if (isTemporary) return false;
  // A backup copy of the label proves nothing, because the disk may have been reused since.
  const { label, isCopy } = await identifyStore(device.path);
  if (label !== null && !isCopy) {
    const entries = cluster.journal.entries();
    return label.cephFsid === null
      ? purgedOsds(entries).has(label.osdUuid)
      : label.cephFsid === fsidOf(entries);
  }
  const { fileSystem, otherPartitions } = await contentsOf(device, devices);
  return fileSystem !== null && otherPartitions.length === 0 && isBackupDisk(cluster, fileSystem.uuid);
}

/** A path that names no block device is left to the route, which refuses it. */
async function checkDisks(call: Call, use: Use, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    if ((await deviceAt(path)) !== null && !(await isEmptyOrOwn(call.cluster, path)))
      refuseUse(call, use, path);
  }
}

/** The disks that an expression could choose for erasing, including those that do not answer yet. */
async function erasableDisks({ daemon }: Call): Promise<string[]> {
  const disks = await surveyDisks(await daemon.diskOwners());
  return disks.filter((one) => one.wipeable || one.isTemporary).map(({ device }) => device.path);
}

const checkReplacement = untilChosen(({ path, wipe }: { path: string; wipe: boolean }, call) =>
  checkDisks(call, "erase", wipe ? [path] : []),
);

const refuseChoice = untilChosen((_: unknown, call) =>
  refuse(call, (node) => `a cluster can be chosen only on ${node} itself`),
);

export const foreignDataGuards: Guards = {
  join: refuseChoice,
  joinByToken: refuseChoice,
  addDisks: untilChosen(async (request, call) => {
    const parts = [
      { wipes: request.wipe, named: request.path, match: request.osd_match },
      { wipes: request.walwipe, named: request.waldev, match: request.wal_match },
      { wipes: request.dbwipe, named: request.dbdev, match: request.db_match },
    ];
    for (const { wipes, named, match } of parts) {
      if (wipes) await checkDisks(call, "erase", match ? await erasableDisks(call) : [named ?? []].flat());
    }
  }),
  wipeDisk: untilChosen(({ path }, call) => checkDisks(call, "erase", [path])),
  planDiskReplacement: checkReplacement,
  replaceDisk: checkReplacement,
  addBackupDisk: untilChosen(({ path, wipe }, call) => checkDisks(call, wipe ? "erase" : "use", [path])),
  addBackupTarget: untilChosen(({ url }, call) => {
    // The daemon mounts the disk that such a URL names.
    const fileSystem = fileSystemIn(normalize(url));
    if (fileSystem !== null && !isBackupDisk(call.cluster, fileSystem)) refuseUse(call, "use", url);
  }),
  restoreRepository: untilChosen(async ({ url }, call) => {
    if (!url.startsWith("/") || disksIn(call.cluster).some((disk) => disk.url === url)) return;
    if ((await deviceAt(url)) === null) refuseUse(call, "import", url);
    await checkDisks(call, "import", [url]);
  }),
  importShare: untilChosen(({ from }, call) => {
    const location = parseLocation(from);
    if ("path" in location) refuseUse(call, "import", location.path);
  }),
};
