import type { Job } from "#api/contract/jobs.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { planHostNames } from "#features/access/s3/host-names.ts";
import { changeConfigJob } from "#features/cluster/config/ceph-config.ts";
import {
  lanNameOf,
  memberLabels,
  nameEntry,
  putNameSpec,
  putRename,
  renameEntry,
} from "#features/cluster/host-names/spec.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { Announcer } from "./announcer.ts";
import { nameEndpoints, type SetNameRequest } from "./contract.ts";
import { conflictConditions, nameReport } from "./report.ts";

/** The cluster's name on the local network, and the announcements of its services (docs/design/name.md). */
export const feature: Feature<typeof nameEndpoints> = {
  endpoints: nameEndpoints,
  entries: [nameEntry, renameEntry],
  resident: Announcer,
  conditions: ({ cluster }) => (cluster === null ? [] : conflictConditions(lanNameOf(cluster))),
  handlers: {
    lanName: (_, call) => nameReport(call),
    setLanName: async (request, call) => ({ job: await setName(request, call) }),
    disableLanName: (_, call) => {
      putNameSpec(call.cluster, { ...lanNameOf(call.cluster), enabled: false });
      return nameReport(call);
    },
    lanNameResponder: (_, { daemon }) => daemon.resident(Announcer).state,
  },
};

/**
 * Stores the name, and configures the S3 gateways if there is a DNS name or if it is being removed. Throws USAGE and
 * SETTING_REFUSED before anything is changed.
 */
async function setName(
  request: SetNameRequest,
  { cluster, signal, start }: Pick<Call, "cluster" | "signal" | "start">,
): Promise<Job | null> {
  if (request.name !== undefined && memberLabels(cluster).includes(request.name)) {
    throw new MicrocephError(
      "USAGE",
      `${request.name}.local is the name of a member: choose another name for the cluster`,
    );
  }
  const before = lanNameOf(cluster);
  const domain = request.domain === undefined ? before.domain : request.domain;
  const labels = request.name === undefined ? [before.requested, before.label] : [request.name];
  const names = domain === null ? null : [domain, ...labels.flatMap((label) => [`${label}.local`, label])];
  const change =
    names === null && request.domain === undefined ? null : await planHostNames(cluster, names, signal);

  signal.throwIfAborted();
  putNameSpec(cluster, { enabled: true, name: request.name ?? before.name, domain });
  if (request.name !== undefined) putRename(cluster, null);
  return change && start(changeConfigJob, { ...change, skip_restart: request.skip_restart });
}
