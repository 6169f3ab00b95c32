import { statDisk, wipeDisk } from "#ceph/disks/disks.ts";
import { encryptionSupport } from "#ceph/disks/luks.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Feature } from "#node/feature.ts";
import { configuredDisks } from "#node/member/cluster-report.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import { fileDisksFact, publishFileDisks } from "#node/member/osd-disks.ts";
import { diskGuardOf } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import { requestedPaths } from "./adding/disk-request.ts";
import { bindOsd } from "./bound-osd.ts";
import { osdConditions } from "./conditions.ts";
import { diskEndpoints } from "./contract.ts";
import { diskDecisions } from "./decisions.ts";
import { adoptDisksJob } from "./disk-adoption.ts";
import { previewDiskClass, setDiskClassJob } from "./disk-class.ts";
import { addDisksJob, osdJobs } from "./disk-jobs.ts";
import { addRequestOf, diskInventory, disksOf, startOsdJob } from "./disk-requests.ts";
import { planDiskRemoval, planDiskReplacement } from "./dry-runs.ts";
import { growDisksJob, previewGrowth } from "./growing/disk-growth.ts";
import { localOsdSize } from "./growing/osd-size.ts";
import { cleanOsds } from "./removing/clean-osds.ts";
import { removeDiskJob } from "./removing/disk-removal.ts";
import { cancelDiskRemoval } from "./removing/removal-request.ts";
import { spareConsent } from "./removing/spare-consent.ts";
import { unerasedConditions } from "./removing/unerased-conditions.ts";
import { unerasedFact } from "./removing/unerased-fact.ts";
import { ZeroingJobs, zeroingJob } from "./removing/zeroing-job.ts";
import { addFirstJob } from "./replacing/add-first.ts";
import {
  replaceDiskJob,
  startReplacement,
  vacateDiskJob,
  vouchForReplacement,
} from "./replacing/disk-replacement.ts";
import { replacementOf, requestedAddFirst } from "./replacing/replacement-check.ts";
import { ReservedDisks } from "./reserved-disks.ts";
import { startWaitingOsds } from "./waiting-osds.ts";

/** Disks, and the OSDs on them. */
export const feature: Feature<typeof diskEndpoints> = {
  endpoints: diskEndpoints,
  jobs: [
    addDisksJob,
    adoptDisksJob,
    removeDiskJob,
    replaceDiskJob,
    addFirstJob,
    vacateDiskJob,
    setDiskClassJob,
    growDisksJob,
    zeroingJob,
    ...Object.values(osdJobs),
  ],
  resident: [ZeroingJobs, ReservedDisks],
  keptFacts: [unerasedFact, fileDisksFact],
  conditions: (node) => [...osdConditions(node), ...unerasedConditions(node)],
  reconcilers: (member) => [...cleanOsds(member), ...startWaitingOsds(member), publishFileDisks(member)],
  decisions: diskDecisions,
  handlers: {
    disks: (_, { cluster }) => configuredDisks(cluster),
    availableDisks: (_, { daemon }) => daemon.availableDisks(),
    diskInventory,
    encryptionSupport: async () => {
      const support = await encryptionSupport({ run: runProgram });
      return { supported: support.supported, reason_unsupported: support.supported ? "" : support.reason };
    },
    addDisks: async (request, call) => {
      const { cluster, daemon, start, join } = call;
      if (!request.dry_run && leavingNow(cluster)(cluster.self) !== null) {
        throw new MicrocephError(
          "MEMBER_LEAVING",
          `${daemon.settings.name} is being removed from the cluster`,
        );
      }
      const wanted = { ...addRequestOf(request), ...(await disksOf(request, call)) };
      // Asked for again after Ctrl-C, a disk may be being added. Loop specs and expressions may be meant twice.
      const isNamed = requestedPaths(request).some((path) => path.startsWith("/"));
      return isNamed ? join(addDisksJob, wanted) : start(addDisksJob, wanted);
    },
    removeDisk: ({ osdid, bypass_safety_checks, ...consent }, { cluster, start }) =>
      start(removeDiskJob, {
        ...bindOsd(cluster, osdid),
        bypass: bypass_safety_checks,
        ...spareConsent(consent),
      }),
    planDiskClass: async (request, { cluster, signal }) =>
      (await previewDiskClass(cluster, request, { deadlineMs: 20_000, signal })).plan,
    setDiskClass: (request, { start }) => start(setDiskClassJob, request),
    planDiskGrowth: async ({ osds }, { cluster, signal }) =>
      (await previewGrowth(cluster, osds, { deadlineMs: 20_000, signal })).plan,
    osdSize: ({ osdid }, { cluster }) => localOsdSize(cluster, osdid),
    growDisks: (request, { start }) => start(growDisksJob, request),
    planDiskRemoval,
    planDiskReplacement,
    cancelDiskRemoval: ({ osdid }, { cluster, signal }) => cancelDiskRemoval(cluster, osdid, signal),
    confirmReplacement: ({ uuid }, call) => vouchForReplacement(call, uuid).then(() => ({})),
    adoptDisks: ({ dry_run, without_monitors }, { join }) =>
      join(adoptDisksJob, { dryRun: dry_run, withoutMonitors: without_monitors }),
    replaceDisk: (request, call) =>
      startReplacement(
        call,
        { ...replacementOf(request), ...bindOsd(call.cluster, request.osdid) },
        requestedAddFirst(request),
      ),
    vacateDisk: ({ osdid, bypass_safety_checks }, { cluster, start }) =>
      start(vacateDiskJob, { ...bindOsd(cluster, osdid), bypass: bypass_safety_checks }),
    wipeDisk: async ({ path }, { daemon, cluster }) => {
      const guard = diskGuardOf(cluster);
      await daemon.diskTurns.run([`disk ${(await statDisk(path)).disk}`], async () =>
        wipeDisk(await guard.toWipe(path)),
      );
      await daemon.disks.refresh();
      return { path };
    },
    restartOsd: ({ osdid, ...permission }, call) => startOsdJob(call, "restart", osdid, permission),
    stopOsd: ({ osdid, ...permission }, call) => startOsdJob(call, "stop", osdid, permission),
    startOsd: ({ osdid }, call) => startOsdJob(call, "start", osdid),
    rekeyOsd: ({ osdid, ...permission }, call) => startOsdJob(call, "rekey", osdid, permission),
    rotateOsdKey: ({ osdid }, call) => startOsdJob(call, "rotate-key", osdid),
  },
};
