import { osdNotHere } from "#ceph/daemons/osd/osd.ts";
import { checkUnused, connectedClients } from "#features/cluster/config/connected-clients.ts";
import { ownPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { publishedPrograms } from "#features/cluster/restarts/member-programs.ts";
import { checkUpgrade } from "#features/cluster/restarts/restart-turn.ts";
import type { Feature } from "#node/feature.ts";
import { previousPackage } from "#node/installation/previous-package.ts";
import { cephBuild, etcdVersion } from "#node/installation/program-versions.ts";
import { unfinishedUpdateFact } from "#node/installation/unfinished-fact.ts";
import { osdsOf } from "#node/member/cluster-report.ts";
import { missingPackages } from "#node/services/service-packages.ts";
import { productVersion } from "#version/version.ts";
import { upgradeConditions } from "./conditions.ts";
import { upgradeEndpoints } from "./contract.ts";
import { hasCrashed, keepsExiting } from "./daemon-trial.ts";
import { rotationJob } from "./key-rotation.ts";
import { liveOsdKeyJob } from "./live-osd-key.ts";
import { checkReleaseFits } from "./mixed-releases.ts";
import { upgradeBlocker } from "./runtime-refusal.ts";
import { outdatedUnits, RuntimeSwitch } from "./runtime-switch.ts";
import { restartServiceJob, startRestart } from "./service-restart.ts";
import { lateFailureReconciler, trialJob } from "./trial-job.ts";
import { checkUpdate } from "./update-check.ts";
import { planUpgrade, restartInTurnJob, upgradeJob } from "./upgrade.ts";
import { ownKeptUnits } from "./way-back.ts";

/**
 * Restarts daemons so that they run the installed version, and replaces their keys with the type that this version
 * prefers.
 */
export const feature: Feature<typeof upgradeEndpoints> = {
  endpoints: upgradeEndpoints,
  jobs: [upgradeJob, restartInTurnJob, rotationJob, liveOsdKeyJob, restartServiceJob, trialJob],
  reconcilers: (member) => [lateFailureReconciler(member)],
  keptFacts: [unfinishedUpdateFact],
  resident: RuntimeSwitch,
  conditions: (node) => [...upgradeConditions(node), ...node.resident(RuntimeSwitch).conditions()],
  guards: {
    addDisks: (_, { cluster }) => {
      const members = publishedPrograms(cluster);
      const monitors = cluster.deps.cephNode.access?.monitors.map(({ name }) => name) ?? [];
      const self = members.find(({ handle }) => handle === cluster.handle);
      const monitorHosts = members.filter(({ handle }) => monitors.includes(handle));
      if (self !== undefined) checkReleaseFits(self, monitorHosts);
    },
  },
  handlers: {
    programs: async (_, { daemon }) => {
      const node = daemon.cluster?.deps.cephNode;
      const { pending, candidate, refusal, isUpdateUnfinished } = daemon.cephRuntime;
      const [ceph, etcd, own, pending_ceph, outdated_units, units] = await Promise.all([
        cephBuild(),
        etcdVersion(),
        Promise.all(
          (node?.daemons.all() ?? []).map(async ({ kind, daemon: local }) => [
            kind.type,
            await local.program?.(),
          ]),
        ),
        pending === null ? "" : cephBuild(pending.runtime),
        node === undefined ? [] : outdatedUnits(node.deps, (pending ?? candidate)?.runtime),
        node?.deps.runner.list() ?? [],
      ]);
      const previous = isUpdateUnfinished ? previousPackage(daemon.settings.stateDir) : null;
      const missing_packages = missingPackages(daemon.kinds.services);
      return {
        ceph,
        pending_ceph,
        ...(pending !== null && { pending_etcd: pending.etcd }),
        // A pending runtime is usable, and replaces a runtime that is not.
        ...(pending === null && refusal !== null && { refused_runtime: upgradeBlocker(refusal) }),
        ...(candidate !== null && { candidate_ceph: (await cephBuild(candidate.runtime)) || candidate.ceph }),
        ...(previous !== null && { previous_build: previous.build }),
        kept_units: await ownKeptUnits(daemon),
        outdated_units,
        crashed_units: units.filter((unit) => hasCrashed(unit) || keepsExiting(unit)).map(({ unit }) => unit),
        running_units: units
          .filter(({ state, pid }) => state === "starting" || (pid !== null && state !== "stopping"))
          .map(({ unit }) => unit),
        etcd,
        running_etcd: daemon.cluster?.voter.etcdVersion ?? undefined,
        product: productVersion,
        ...ownPrograms.parse(Object.fromEntries(own)),
        missing_packages,
      };
    },
    planUpgrade,
    checkUpgrade: checkUpdate,
    upgrade: async (request, call) => {
      await checkUpgrade(call, request.force);
      return call.start(upgradeJob, request);
    },
    restartInTurn: (request, { start }) => start(restartInTurnJob, request),
    tryDaemon: (request, { join }) => join(trialJob, request),
    rotateKeys: async (request, call) => {
      await checkUpgrade(call, request.force);
      if (!request.disconnect_clients)
        checkUnused(await connectedClients(call.cluster, call.signal), "client.admin");
      return call.start(rotationJob, request);
    },
    rekeyOsdLive: ({ osdid }, { cluster, join }) => {
      if (!osdsOf(cluster, cluster.self).some(({ osd }) => osd === osdid)) throw osdNotHere(osdid);
      return join(liveOsdKeyJob, { osd: osdid });
    },
    rekeyService: ({ service }, call) => startRestart({ service, rekey: true }, call),
    restartService: startRestart,
  },
};
