import { defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";
import type { Feature } from "../../../node/feature.ts";
import { shareEntry, sharesOf } from "../../storage/share-volumes/stored-shares.ts";
import { prepareUser } from "../users/pending-user.ts";
import { checkChange, checkCreation, checkRemoval, shareNamed } from "./checks.ts";
import { shareEndpoints } from "./contract.ts";
import { checkVirtualIp } from "./gateways.ts";
import { refuseSecondWriter, refuseSharedFileSystem, refuseShareExport } from "./guards.ts";
import { createShareJob, removeShareJob, setShareJob } from "./jobs.ts";
import { keepReadsWorking } from "./reads-when-full.ts";
import { reportShare, reportShares } from "./report.ts";
import { keepExportsAligned } from "./share-exports.ts";

const notOffered = defineCondition<{ name: string }>({
  code: "SHARE_NOT_OFFERED",
  severity: "warning",
  problem: ({ name }) =>
    say`no client can reach the share ${name}, because SMB and NFS were turned off on two {members|nodes} at the same time`,
  advice: ({ name }) => say`to offer it again, ${run("offerShare", { name })}`,
});

/** Directories that are offered to Windows, macOS and Linux by SMB and NFS. */
export const feature: Feature<typeof shareEndpoints> = {
  endpoints: shareEndpoints,
  entries: [shareEntry],
  jobs: [createShareJob, setShareJob, removeShareJob],
  reconcilers: (member) => [...keepReadsWorking(member), ...keepExportsAligned(member)],
  conditions: ({ cluster }) =>
    sharesOf(cluster?.document.view().services ?? {})
      .filter(({ smb, nfs }) => !smb && !nfs)
      .map(notOffered.raise),
  guards: {
    createExport: ({ pseudo_path: pseudo, fs, path, read_only: readOnly }, { cluster }) => {
      const { services } = cluster.document.view();
      refuseShareExport(services, pseudo);
      refuseSecondWriter(services, { pseudo, fs, path, readOnly });
    },
    removeExport: ({ pseudo_path }, { cluster }) =>
      refuseShareExport(cluster.document.view().services, pseudo_path),
    removeFileSystem: ({ name }, { cluster }) =>
      refuseSharedFileSystem(cluster.document.view().services, name),
  },
  handlers: {
    shares: (_, { cluster, signal }) =>
      reportShares(cluster, sharesOf(cluster.document.view().services), signal),
    share: ({ name }, { cluster, signal }) => reportShare(cluster, shareNamed(cluster, name), signal),
    createShare: async ({ vip, confirmed, ...request }, call) => {
      const settings = await checkCreation(request, call);
      if (vip !== undefined) await checkVirtualIp(vip, call);
      const { new_user: user } = request;
      if (user !== undefined) await prepareUser(user, call);
      return call.join(createShareJob, {
        ...settings,
        checksKeptFiles: true,
        ...(confirmed && { confirmsFailover: true }),
        ...(vip !== undefined && { vip }),
        ...(user !== undefined && { newUser: user.name }),
      });
    },
    setShare: async ({ name, ...change }, call) => {
      const requestedOn = shareNamed(call.cluster, name);
      await checkChange(name, change, call);
      return call.start(setShareJob, { name, change, requestedOn });
    },
    removeShare: async (request, call) => call.join(removeShareJob, await checkRemoval(request, call)),
  },
};
