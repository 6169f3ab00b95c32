import type { Feature } from "#node/feature.ts";
import { placedReport } from "#node/services/placed-report.ts";
import { disablePlaced, refuseOwnPorts } from "#node/services/placed-services.ts";
import { serviceJob } from "#node/services/service-job.ts";
import { changeExpiryReconciler, Recorder } from "./changes/recorder.ts";
import { changeSearchJob } from "./changes/search-job.ts";
import { gatewayFaultConditions, outdatedConditions, unreachableConditions } from "./conditions.ts";
import { checkSambaOnHolders, checkSmbGateway, configureSmbGateway } from "./configure.ts";
import { smbEndpoints } from "./contract.ts";
import { deadSessionReconciler } from "./dead-sessions.ts";
import { FreeSpace } from "./free-space.ts";
import { smbKind } from "./kind.ts";
import { writtenFilesIn } from "./locks.ts";
import { smbReconcilers } from "./reconcilers.ts";
import { expiryReconciler, installedFormat } from "./records.ts";

/** The SMB gateway, which serves the shares. */
export const feature: Feature<typeof smbEndpoints> = {
  endpoints: smbEndpoints,
  services: [smbKind],
  resident: [FreeSpace, Recorder],
  jobs: [changeSearchJob],
  reconcilers: (member) => {
    const { cephNode } = member.deps;
    cephNode.daemons.of(smbKind).handover.member = member;
    const node = { ...cephNode.deps, handle: cephNode.handle };
    return [
      ...smbReconcilers(member),
      deadSessionReconciler(cephNode),
      expiryReconciler(node),
      changeExpiryReconciler(member),
    ];
  },
  conditions: ({ cluster }) =>
    cluster === null
      ? []
      : [
          ...unreachableConditions(cluster),
          ...outdatedConditions(cluster),
          ...gatewayFaultConditions(cluster),
        ],
  guards: {
    enableIngress: (request, { cluster, signal }) => checkSambaOnHolders(cluster, request, signal),
  },
  handlers: {
    smb: (_, { cluster }) => placedReport(cluster, smbKind),
    enableSmb: async (request, { cluster, daemon, signal, start }) => {
      refuseOwnPorts(daemon, request.port);
      await checkSmbGateway(cluster, request, signal);
      return start(serviceJob, configureSmbGateway(cluster, request));
    },
    disableSmb: (_, { daemon, start }) =>
      start(serviceJob, disablePlaced(daemon, smbKind, { all: true, targets: [] })),
    smbOpenFiles: async (_, { cluster }) =>
      writtenFilesIn(await cluster.deps.cephNode.daemons.of(smbKind).locks()),
    smbEndangeredFiles: (_, { cluster, signal }) =>
      cluster.deps.cephNode.daemons.of(smbKind).handover.endangeredFiles("move", signal),
    smbReadOnly: async (_, { cluster }) => ({
      read_only: await cluster.deps.cephNode.daemons.of(smbKind).isReadOnly(),
    }),
    smbRecordFormat: async (_, { cluster }) => ({
      format: await installedFormat({ ...cluster.deps.cephNode.deps, handle: cluster.handle }),
    }),
    takeSmbRecords: async (_, { cluster }) => ({
      records: await cluster.deps.cephNode.daemons.of(smbKind).takeRecords(),
    }),
    findSmbChanges: (request, { start }) => start(changeSearchJob, request),
    deliverSmbChanges: async (_, { cluster, daemon, signal }) => {
      await daemon.resident(Recorder).deliver(cluster, signal);
      return {};
    },
    smbApplied: async (_, { cluster }) => ({
      ...(await cluster.deps.cephNode.daemons.of(smbKind).applied()),
      ends_sessions: true,
    }),
  },
};
