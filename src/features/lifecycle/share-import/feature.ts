import { parseSshKey } from "#control/services/ssh-private-key.ts";
import { shareNamed } from "#features/access/shares/checks.ts";
import { jobOutcomes } from "#features/cluster/jobs/outcomes.ts";
import { importSubject, isImportInto, refOf } from "#features/storage/share-volumes/stored-shares.ts";
import type { Feature } from "#node/feature.ts";
import { importEndpoints } from "./contract.ts";
import { comparesByDefault, failedImportConditions, lastFailedImport } from "./failed-imports.ts";
import { importJob, storeCredentials, topicOf } from "./job.ts";
import { namesIn } from "./location.ts";
import { resolveSource } from "./sources.ts";

/** Copies existing files into a share, from a directory, a disk or another server. */
export const feature: Feature<typeof importEndpoints> = {
  endpoints: importEndpoints,
  jobs: [importJob],
  conditions: ({ cluster }) => (cluster === null ? [] : failedImportConditions(cluster)),
  handlers: {
    failedImport: ({ name }, call) => lastFailedImport(shareNamed(call.cluster, name), call),
    importShare: async (request, call) => {
      const share = shareNamed(call.cluster, request.name);
      const subject = jobOutcomes(call.cluster).find(({ topic }) => isImportInto(share, topic.subject))?.topic
        .subject;
      const source = await resolveSource(request, call.daemon.settings.name);
      const draft = {
        ...refOf(share),
        ...(subject !== undefined && subject !== importSubject(share) && { subject }),
        createdAt: share.createdAt,
        source,
        to: namesIn(request.to),
        checksum: true,
        ...(request.move_deleted === true && { movesDeleted: true }),
        ...(request.keep_folders === true && { keepsFolders: true }),
        ...(request.continues !== undefined && { continues: request.continues }),
        ...(request.ssh_key !== undefined && { needsKey: true }),
        copies: request.consent,
      };
      const order = { ...draft, checksum: request.checksum ?? comparesByDefault(topicOf(draft).key, call) };
      const sshKey = request.ssh_key === undefined ? undefined : parseSshKey(request.ssh_key);
      if ("host" in source) await storeCredentials(order, { password: request.password, sshKey }, call);
      return call.join(importJob, order);
    },
  },
};
