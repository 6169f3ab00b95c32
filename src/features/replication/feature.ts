import type { Feature } from "../../node/feature.ts";
import { replicationEndpoints } from "./contract.ts";
import { fileReplicationEndpoints } from "./file-contract.ts";
import {
  disableFileReplication,
  enableFileReplication,
  fileProgressHere,
  fileReplicationOf,
  listFileReplication,
} from "./file-replication.ts";
import { exportCluster, importRemote, listRemotes } from "./remotes.ts";
import { checkSite, demoteSiteJob, promoteSiteJob, removeRemote } from "./replicated-site.ts";
import {
  configureReplication,
  disableReplication,
  enableReplication,
  listReplication,
  replicationOf,
  resyncReplication,
} from "./replication.ts";
import { followRemotes } from "./upkeep.ts";

const endpoints = { ...replicationEndpoints, ...fileReplicationEndpoints };

/** Images and files that are mirrored with another site. */
export const feature: Feature<typeof endpoints> = {
  endpoints,
  jobs: [promoteSiteJob, demoteSiteJob],
  upkeep: followRemotes,
  handlers: {
    exportCluster: (request, { cluster, signal }) => exportCluster(cluster, request, signal),
    remotes: (_, { cluster, signal }) => listRemotes(cluster, signal),
    importRemote: ({ name, ...request }, { cluster, signal }) => importRemote(cluster, name, request, signal),
    removeRemote: ({ name }, { cluster, signal }) => removeRemote(cluster, name, signal),
    replication: async ({ pool }, { cluster, signal }) =>
      pool === undefined ? listReplication(cluster, signal) : [await replicationOf(cluster, pool, signal)],
    enableReplication: (request, { cluster, signal }) => enableReplication(cluster, request, signal),
    disableReplication: (request, { cluster, signal }) => disableReplication(cluster, request, signal),
    configureReplication: (request, { cluster, signal }) => configureReplication(cluster, request, signal),
    resyncReplication: (request, { cluster, signal }) => resyncReplication(cluster, request, signal),
    promoteSite: async (request, { cluster, signal, start }) => {
      await checkSite(cluster, request.remote, signal);
      return start(promoteSiteJob, request);
    },
    demoteSite: async (request, { cluster, signal, start }) => {
      await checkSite(cluster, request.remote, signal);
      return start(demoteSiteJob, request);
    },
    fileReplication: async ({ volume }, { cluster, signal }) =>
      volume === undefined
        ? listFileReplication(cluster, signal)
        : [await fileReplicationOf(cluster, volume, signal)],
    fileProgress: ({ volume }, { cluster, signal }) => fileProgressHere(cluster, volume, signal),
    enableFileReplication: (request, { cluster, signal }) => enableFileReplication(cluster, request, signal),
    disableFileReplication: (request, { cluster, signal }) =>
      disableFileReplication(cluster, request, signal),
  },
};
