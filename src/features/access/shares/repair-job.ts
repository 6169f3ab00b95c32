import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { repairFiles } from "#features/storage/share-volumes/repair.ts";
import { hasOneOwner } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { mayRun, say, worded } from "#health/text.ts";
import { defineJob } from "#node/define-job.ts";
import { shareOfJob } from "./checks.ts";
import { shareEndpoints } from "./contract.ts";

/** Throws USAGE, CONSENT_NEEDED. */
export function checkRepair(share: Share, hasConsent: boolean): void {
  if (!hasOneOwner(share)) {
    throw new MicrocephError(
      "USAGE",
      `the share ${share.name} has no single owner, because its NFS clients store files under their own user IDs`,
      {
        hint: say`to give all files one owner, ${worded(mayRun("open", { words: ["share", "set", share.name, "--squash", "all"] }), say`change the share's settings for NFS`)}`,
      },
    );
  }
  if (hasConsent) return;
  throw new MicrocephError(
    "CONSENT_NEEDED",
    `files of other owners would become readable by everybody who has access to the share ${share.name}, and files that SMB clients cannot open would be renamed`,
    { hint: "To accept that, run the command again with --yes. Nothing was changed." },
  );
}

export const repairShareJob = defineJob({
  kind: "share.repair",
  request: z.object({ name: z.string(), id: z.string().optional() }),
  result: shareEndpoints.repairShare.result,
  needs: "ceph",
  run: (request, work) => {
    const share = shareOfJob(work.cluster, request);
    checkRepair(share, true);
    return repairFiles(share, work);
  },
});
