import { unchangedIf } from "#api/contract/outcome.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkVirtualIp } from "#features/access/ingress/first-gateway.ts";
import { createUser } from "#features/access/users/creation.ts";
import { homeFoldersEntry } from "#features/access/users/homes.ts";
import { binSizeEntry } from "#features/storage/capacity/recycled-space.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { readKeptSizes } from "#features/storage/share-volumes/readings.ts";
import { canWrite } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import {
  displacedShares,
  findShare,
  isSameName,
  refOf,
  shareEntry,
  sharesOf,
} from "#features/storage/share-volumes/stored-shares.ts";
import { readSubvolume } from "#features/storage/share-volumes/subvolumes.ts";
import { undelete } from "#features/storage/snapshots/restoring/undelete.ts";
import { defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { allKeptFiles, checkChange, checkCreation, checkRemoval, shareNamed } from "./checks.ts";
import { type CreateShareRequest, type RemovedShare, shareEndpoints } from "./contract.ts";
import { createShareJob } from "./create-share-job.ts";
import { formerBinEntry } from "./former-bins.ts";
import { refuseSharedFileSystem, refuseShareExport } from "./guards.ts";
import {
  createHomesJob,
  hasHomeFolders,
  homeConditions,
  savedHomeFolders,
  withoutHome,
} from "./home-folders.ts";
import { removeShareJob, setShareJob } from "./jobs.ts";
import { keepReadsWorking } from "./reads-when-full.ts";
import { emptyBinJob, keepRecycleBins } from "./recycle-bins.ts";
import { checkRename, nameLost, renameShareJob } from "./rename.ts";
import { checkRepair, repairShareJob } from "./repair-job.ts";
import { listShares, reportShare } from "./report.ts";
import { shareSessions } from "./sessions.ts";
import { namesUsers } from "./settings.ts";
import { keepExportsAligned } from "./share-exports.ts";
import { readUsage } from "./space.ts";
import { defaultQuota } from "./time-machine-quota.ts";

const callTimeoutMs = 8_000;

/** Files without a recorded name are listed by their ID, which also works as their name. */
async function formerShares(call: Pick<Call, "cluster" | "ceph" | "signal">): Promise<RemovedShare[]> {
  const { cluster, ceph, signal } = call;
  const removed: RemovedShare[] = [];
  const own = (await allKeptFiles(call)).filter(({ mirroredFrom }) => mirroredFrom === undefined);
  for (const [fs, kept] of Map.groupBy(own, (one) => one.fs)) {
    const ids = kept.map(({ id }) => id);
    const options = { deadlineMs: callTimeoutMs, signal };
    const sizes = await readKeptSizes(cluster.deps.cephNode, fs, ids, options);
    for (const [at, { id, name }] of kept.entries()) {
      const bytes = sizes[at] ?? (await readSubvolume(ceph, { name: id, id, fs }, options))?.usedBytes;
      if (bytes !== undefined) removed.push({ name: name ?? id, fs, used_bytes: bytes });
    }
  }
  return removed;
}

/** A repeated request keeps the share's quota, and a failover brings files whose size is unknown. */
async function withDefaultQuota(request: CreateShareRequest, call: Call): Promise<CreateShareRequest> {
  if (!request.time_machine || request.quota_bytes !== undefined || request.confirmed) return request;
  const existing = findShare(call.cluster.document.view().services, request.name);
  if (existing !== undefined) return { ...request, quota_bytes: existing.quotaBytes };
  const kept = (await formerShares(call)).filter(({ name }) => isSameName(name, request.name));
  const usedBytes = Math.max(0, ...kept.map(({ used_bytes: bytes }) => bytes ?? 0));
  return { ...request, quota_bytes: await defaultQuota(usedBytes, call) };
}

/** The options that turn a protocol on again for those who had access, preferably a protocol that can write. */
function offeringOptions(share: Share): string {
  const hasUsers = share.allUsers || share.users.length + share.readOnlyUsers.length > 0;
  if (clientListsOf(share).nfs.length > 0 && !(hasUsers && canWrite(share, "smb"))) return "--nfs true";
  // Turning SMB on does not keep "all users" by itself.
  if (share.allUsers) return "--smb true --all-users true";
  return hasUsers ? "--smb true" : "--smb true --user NAME";
}

const notOffered = defineCondition<Share>({
  code: "SHARE_NOT_OFFERED",
  severity: "warning",
  problem: ({ name }) =>
    say`no client can reach the share ${name}, because SMB and NFS were turned off on two {members|nodes} at the same time`,
  advice: (share) =>
    say`to offer it again, ${run("offerShare", { name: share.name, options: offeringOptions(share) })}`,
});

/** Directories that are offered to Windows, macOS and Linux by SMB and NFS. */
export const feature: Feature<typeof shareEndpoints> = {
  endpoints: shareEndpoints,
  entries: [shareEntry, homeFoldersEntry, binSizeEntry, formerBinEntry],
  jobs: [
    createShareJob,
    setShareJob,
    renameShareJob,
    removeShareJob,
    repairShareJob,
    emptyBinJob,
    createHomesJob,
  ],
  savedSettings: (saved, node) => savedHomeFolders(saved, runtimeOf(node)),
  reconcilers: (member) => [
    ...keepReadsWorking(member),
    ...keepExportsAligned(member),
    keepRecycleBins(member),
  ],
  conditions: (node) => {
    const { cluster } = node;
    if (cluster === null) return [];
    const { services } = cluster.document.view();
    const unoffered = sharesOf(services).filter(({ smb, nfs }) => !smb && !nfs);
    return [
      ...unoffered.map(notOffered.raise),
      ...displacedShares(services).map(nameLost.raise),
      ...homeConditions(cluster, () => node.now()),
    ];
  },
  guards: {
    createExport: ({ pseudo_path }, { cluster }) =>
      refuseShareExport(cluster.document.view().services, pseudo_path),
    removeExport: ({ pseudo_path }, { cluster }) =>
      refuseShareExport(cluster.document.view().services, pseudo_path),
    removeFileSystem: ({ name }, { cluster }) =>
      refuseSharedFileSystem(cluster.document.view().services, name),
  },
  handlers: {
    shares: (_, { cluster }) => listShares(cluster),
    share: ({ name }, { cluster, signal }) => reportShare(cluster, shareNamed(cluster, name), signal),
    shareUsage: ({ name, path }, call) => readUsage(shareNamed(call.cluster, name), path, call),
    createShare: async (request, call) => {
      const { vip, confirmed, new_user: user } = request;
      const settings = await checkCreation(await withDefaultQuota(request, call), call);
      await checkVirtualIp(vip, call);
      if (user !== undefined) await createUser({ kind: "prepare", ...user }, call);
      const hasDefaultUsers = request.preselected || (!namesUsers(request) && settings.users.length > 0);
      return call.join(createShareJob, {
        ...settings,
        checksKeptFiles: true,
        ...(hasDefaultUsers && { hasDefaultUsers }),
        ...(confirmed && { confirmsFailover: true }),
        ...(vip !== undefined && { vip }),
        ...(request.erasure !== undefined && { erasure: request.erasure }),
        ...(user !== undefined && { newUser: user.name }),
      });
    },
    setShare: async ({ name, ...change }, call) => {
      const requestedOn = shareNamed(call.cluster, name);
      await checkChange(name, change, call);
      const { timeMachine, quotaBytes } = requestedOn;
      if (change.time_machine && change.quota_bytes === undefined && !timeMachine && quotaBytes === null) {
        const options = { deadlineMs: callTimeoutMs, signal: call.signal };
        const files = await readSubvolume(call.ceph, requestedOn, options);
        change.quota_bytes = await defaultQuota(files?.usedBytes ?? 0, call);
      }
      return call.start(setShareJob, { name, change, requestedOn });
    },
    renameShare: async (request, call) => call.join(renameShareJob, await checkRename(request, call)),
    removeShare: async (request, call) => call.join(removeShareJob, await checkRemoval(request, call)),
    shareSessions: (_, { cluster, signal }) => shareSessions(cluster, signal),
    formerShares: (_, call) => formerShares(call),
    repairShare: ({ name, consent }, { cluster, join }) => {
      const share = shareNamed(cluster, name);
      checkRepair(share, consent);
      return join(repairShareJob, refOf(share));
    },
    emptyRecycleBin: ({ name, confirmed, instance }, { cluster, start }) => {
      const share = shareNamed(cluster, name, instance);
      if (confirmed) return start(emptyBinJob, { ...refOf(share), confirmedAt: cluster.deps.now() });
      throw new MicrocephError(
        "DATA_LOSS_UNCONFIRMED",
        `this would delete all files in the recycle bin of ${share.name}`,
      );
    },
    undeleteFile: async ({ name, path }, { cluster, signal }) => {
      const share = shareNamed(cluster, name);
      return { name: share.name, restored_to: await undelete(cluster, share, path, signal) };
    },
    homeFolders: (_, { cluster }) => ({ enabled: hasHomeFolders(cluster) }),
    setHomeFolders: ({ enabled }, { cluster, join }) => {
      const isSame = enabled === hasHomeFolders(cluster);
      if (!isSame) homeFoldersEntry.put(cluster.document, { isEnabled: enabled });
      const users = withoutHome(cluster).map(({ name }) => name);
      return join(createHomesJob, { users, ...unchangedIf(isSame && users.length === 0) });
    },
  },
};
