import { nfsProgram } from "../../ceph/daemons/nfs-program.ts";
import type { Feature } from "../../node/feature.ts";
import { cephBuild, etcdVersion } from "../../node/program-versions.ts";
import { productVersion } from "../../version/version.ts";
import { missingPackages } from "../services/service-packages.ts";
import { restartServiceJob, startRestart } from "../services/service-restart.ts";
import { upgradeConditions } from "./conditions.ts";
import { upgradeEndpoints } from "./contract.ts";
import { rotationJob } from "./key-rotation.ts";
import { checkUpgrade } from "./restart-turn.ts";
import { planUpgrade, restartInTurnJob, upgradeJob } from "./upgrade.ts";

/** Daemons run what is installed, and have keys of its kind. */
export const feature: Feature<typeof upgradeEndpoints> = {
  endpoints: upgradeEndpoints,
  jobs: [upgradeJob, restartInTurnJob, rotationJob, restartServiceJob],
  conditions: upgradeConditions,
  handlers: {
    programs: async (_, { daemon }) => {
      const node = daemon.cluster?.deps.cephNode;
      const [ceph, etcd, nfs] = await Promise.all([
        ...([cephBuild(), etcdVersion()] as const),
        node === undefined ? null : nfsProgram(node.deps, node.handle),
      ]);
      return { ceph, etcd, product: productVersion, nfs, missing_packages: missingPackages() };
    },
    planUpgrade,
    upgrade: async (request, call) => {
      await checkUpgrade(call);
      return call.start(upgradeJob, request);
    },
    restartInTurn: (request, { start }) => start(restartInTurnJob, request),
    rotateKeys: async (request, call) => {
      await checkUpgrade(call);
      return call.start(rotationJob, request);
    },
    rekeyService: ({ service }, call) => startRestart(service, true, call),
    restartService: ({ service }, call) => startRestart(service, false, call),
  },
};
