import type { ServiceKind } from "#control/services/service-kind.ts";
import { run, say } from "#health/text.ts";
import type { Feature, Handler } from "#node/feature.ts";
import { knownClusterEntry } from "#node/member/admission/known-clusters.ts";
import { placedReport, specOf } from "#node/services/placed-report.ts";
import { disablePlaced, placementAfter, putSpec } from "#node/services/placed-services.ts";
import { serviceJob } from "#node/services/service-job.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { mirrorConditions } from "./conditions.ts";
import { replicationEndpoints } from "./contract.ts";
import { enableReplication } from "./enable-images.ts";
import {
  disableFileReplication,
  enableFileReplication,
  fileProgressHere,
  fileReplicationOf,
  listFileReplication,
} from "./file-replication.ts";
import { fileMirrorKind, imageMirrorKind } from "./kinds.ts";
import { reconnectMirrors, remoteFilesReconciler } from "./reconcilers.ts";
import { exportCluster, importEntry, importRemote, listRemotes, secretPrefix } from "./remotes.ts";
import { demoteSiteJob, promoteSiteJob, removeRemote, startTurn } from "./replicated-site.ts";
import {
  configureReplication,
  disableReplication,
  listReplication,
  replicationOf,
  resyncReplication,
} from "./replication.ts";
import { mirrorStateEntry } from "./stored-state.ts";
import { watchMirrors } from "./watch.ts";

function enableMirror(kind: ServiceKind): Handler<"enableMirror"> {
  return async (request, { cluster, signal, start }) => {
    await assertPackages(cluster, kind, request, signal);
    return start(serviceJob, putSpec(cluster, kind, placementAfter(cluster, request, specOf(cluster, kind))));
  };
}

/** Images and files that are mirrored with another site. */
export const feature: Feature<typeof replicationEndpoints> = {
  endpoints: replicationEndpoints,
  entries: [importEntry, knownClusterEntry, mirrorStateEntry],
  holdsData: ({ document }) =>
    [importEntry, knownClusterEntry].some((kind) => kind.all(document.view().services).size > 0),
  jobs: [promoteSiteJob, demoteSiteJob],
  reconcilers: (member) =>
    [remoteFilesReconciler, reconnectMirrors, watchMirrors].flatMap((make) => make(member)),
  conditions: (node) =>
    mirrorConditions(mirrorStateEntry.get(node.cluster?.document.view().services ?? {}), node.now()),
  services: [imageMirrorKind, fileMirrorKind],
  monitorRecords: (services) =>
    [...importEntry.all(services)].map(([site, version]) => ({
      name: `${secretPrefix}${site}`,
      version,
      title: say`the keys for mirroring with the site ${site}`,
      advice: say`export a new token on each of the two sites, and on the other site ${run("importRemote")}`,
    })),
  handlers: {
    mirrors: (_, { cluster }) => placedReport(cluster, imageMirrorKind),
    enableMirror: enableMirror(imageMirrorKind),
    disableMirror: (request, { daemon, start }) =>
      start(serviceJob, disablePlaced(daemon, imageMirrorKind, request)),
    fileMirrors: (_, { cluster }) => placedReport(cluster, fileMirrorKind),
    enableFileMirror: enableMirror(fileMirrorKind),
    disableFileMirror: (request, { daemon, start }) =>
      start(serviceJob, disablePlaced(daemon, fileMirrorKind, request)),
    exportCluster,
    remotes: (_, { cluster, signal }) => listRemotes(cluster, signal),
    importRemote,
    removeRemote,
    replication: async ({ pool }, call) =>
      pool === undefined ? listReplication(call) : [await replicationOf(call, pool)],
    enableReplication,
    disableReplication,
    configureReplication,
    resyncReplication,
    promoteSite: (request, call) => startTurn(promoteSiteJob, request, call),
    demoteSite: (request, call) => startTurn(demoteSiteJob, request, call),
    fileReplication: async ({ volume }, { cluster, signal }) =>
      volume === undefined
        ? listFileReplication(cluster, signal)
        : [await fileReplicationOf(cluster, volume, signal)],
    fileProgress: fileProgressHere,
    enableFileReplication,
    disableFileReplication: (request, { cluster, signal }) =>
      disableFileReplication(cluster, request, signal),
  },
};
