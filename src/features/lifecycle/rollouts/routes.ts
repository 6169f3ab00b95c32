import type { Routes } from "#api/route.ts";
import type { rolloutEndpoints } from "./contract.ts";

export const routes: Routes<typeof rolloutEndpoints> = {
  rolloutStatus: { method: "GET", path: "/1.0/update/rollout" },
  planRollout: { method: "GET", path: "/1.0/update/rollout/plan", deadline: "minutes" },
  runUpdate: { method: "POST", path: "/1.0/update/run" },
  rollOutPackage: { method: "POST", path: "/1.0/update/run-package" },
  undoUpdate: { method: "POST", path: "/1.0/update/undo" },
  rebootCluster: { method: "POST", path: "/1.0/cluster/reboot" },
  cancelRollout: { method: "POST", path: "/1.0/update/rollout/cancel" },
  runAutomaticUpdate: { method: "POST", path: "/1.0/update/run-automatic" },
  restartForRollout: { method: "POST", path: "/1.0/update/rollout/restart" },
  recordRollout: { method: "POST", path: "/1.0/update/rollout/records" },
};
