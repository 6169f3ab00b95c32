import { daemonExecutors } from "../../control/services/executors.ts";
import { servicePlanner } from "../../control/services/planner.ts";
import type { Feature } from "../../node/feature.ts";
import {
  configureCounted,
  countedReport,
  disableCounted,
  monitorIps,
} from "../../node/services/counted-services.ts";
import { placedReport } from "../../node/services/placed-report.ts";
import {
  configureGateways,
  configureIngress,
  configureMirrors,
  disablePlaced,
  setCertificate,
} from "../../node/services/placed-services.ts";
import { serviceJob } from "../../node/services/service-job.ts";
import { assertPackages } from "../../node/services/service-packages.ts";
import { serviceEndpoints } from "./contract.ts";
import { serviceUpkeep } from "./upkeep.ts";

/** Daemons that are placed by name or by number: S3 gateways, mirrors, the ingress, monitors, managers. */
export const feature: Feature<typeof serviceEndpoints> = {
  endpoints: serviceEndpoints,
  jobs: [serviceJob],
  upkeep: serviceUpkeep,
  decisions: (_, holder) => ({
    planners: {
      gateways: servicePlanner("rgw", holder),
      ingress: servicePlanner("ingress", holder),
      mirrors: servicePlanner("rbd-mirror", holder),
      fileMirrors: servicePlanner("cephfs-mirror", holder),
    },
    executors: daemonExecutors,
  }),
  handlers: {
    gateways: (_, { cluster }) => placedReport(cluster, "rgw"),
    enableGateway: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, "rgw", request, signal);
      return start(serviceJob, await configureGateways(daemon, request, signal));
    },
    setGatewayCertificate: async (request, { daemon, signal, start }) =>
      start(serviceJob, await setCertificate(daemon, request, signal)),
    disableGateway: (request, { daemon, start }) => start(serviceJob, disablePlaced(daemon, "rgw", request)),
    ingress: (_, { cluster }) => placedReport(cluster, "ingress"),
    enableIngress: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, "ingress", request, signal);
      return start(serviceJob, await configureIngress(daemon, request, signal));
    },
    disableIngress: (request, { daemon, start }) =>
      start(serviceJob, disablePlaced(daemon, "ingress", request)),
    mirrors: (_, { cluster }) => placedReport(cluster, "rbd-mirror"),
    enableMirror: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, "rbd-mirror", request, signal);
      return start(serviceJob, configureMirrors(daemon, "rbd-mirror", request));
    },
    disableMirror: (request, { daemon, start }) =>
      start(serviceJob, disablePlaced(daemon, "rbd-mirror", request)),
    fileMirrors: (_, { cluster }) => placedReport(cluster, "cephfs-mirror"),
    enableFileMirror: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, "cephfs-mirror", request, signal);
      return start(serviceJob, configureMirrors(daemon, "cephfs-mirror", request));
    },
    disableFileMirror: (request, { daemon, start }) =>
      start(serviceJob, disablePlaced(daemon, "cephfs-mirror", request)),
    counted: ({ daemon: type }, { cluster }) => ({
      ...countedReport(cluster, type),
      ...(type === "mon" ? { addresses: monitorIps(cluster) } : {}),
    }),
    enableCounted: ({ daemon: type, targets }, { cluster, start }) =>
      start(serviceJob, configureCounted(cluster, type, targets)),
    disableCounted: ({ daemon: type, targets }, { cluster, start }) =>
      start(serviceJob, disableCounted(cluster, type, targets)),
  },
};
