import { json } from "#api/contract/shape.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { discardPendingUser } from "#features/access/users/pending-user.ts";
import { findShare } from "#features/storage/share-volumes/stored-shares.ts";
import { defineJob } from "#node/define-job.ts";
import { specOf } from "#node/services/placed-report.ts";
import { shareEndpoints } from "./contract.ts";
import { createHomesJob } from "./home-folders.ts";
import { runCreation, shareCreation } from "./jobs.ts";

/** Creates a share, and optionally its first user with that user's home folder. */
export const createShareJob = defineJob({
  kind: "share.create",
  request: shareCreation,
  result: shareEndpoints.createShare.result,
  // This job passes its memory to the nested `createHomesJob`, which has the schema.
  memory: json,
  needs: "ceph",
  run: async (request, work) => {
    const { newUser } = request;
    // A job that resumes may find the share that it has created itself.
    const exists =
      !work.isResumed && findShare(work.cluster.document.view().services, request.name) !== undefined;
    if (!exists && !work.isResumed) work.remember({ isNew: true });
    // An earlier attempt may have stored the share, and then failed to enable its gateway.
    const hasGateways =
      (!request.smb || specOf(work.cluster, smbKind) !== null) &&
      (!request.nfs || specOf(work.cluster, nfsKind) !== null);
    if (newUser === undefined)
      return {
        ...(await runCreation(request, work)),
        ...(exists && hasGateways && { unchanged: true as const }),
      };
    const created = await runCreation(request, work).catch(async (error: unknown) => {
      // A daemon that stops needs the pending user when it resumes the job.
      if (!work.signal.aborted) await discardPendingUser(newUser, work).catch(() => undefined);
      throw error;
    });
    await createHomesJob.run(work.daemon, { users: [newUser] }, work);
    return created;
  },
});
