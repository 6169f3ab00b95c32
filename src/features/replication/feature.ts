import type { Feature } from "../../node/feature.ts";
import { replicationEndpoints } from "./contract.ts";
import {
  disableFileReplication,
  enableFileReplication,
  fileProgressHere,
  fileReplicationOf,
  listFileReplication,
} from "./file-replication.ts";
import { exportCluster, importRemote, listRemotes } from "./remotes.ts";
import { demoteSiteJob, promoteSiteJob, removeRemote, startTurn } from "./replicated-site.ts";
import {
  configureReplication,
  disableReplication,
  enableReplication,
  listReplication,
  replicationOf,
  resyncReplication,
} from "./replication.ts";
import { followRemotes } from "./upkeep.ts";

/** Images and files that are mirrored with another site. */
export const feature: Feature<typeof replicationEndpoints> = {
  endpoints: replicationEndpoints,
  jobs: [promoteSiteJob, demoteSiteJob],
  upkeep: followRemotes,
  handlers: {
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
