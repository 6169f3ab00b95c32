import type { Routes } from "#api/route.ts";
import type { shutdownEndpoints } from "./contract.ts";

export const routes: Routes<typeof shutdownEndpoints> = {
  planShutdown: { method: "GET", path: "/1.0/cluster/shutdown", deadline: "ceph" },
  shutDownCluster: { method: "POST", path: "/1.0/cluster/shutdown" },
  cancelShutdown: { method: "DELETE", path: "/1.0/cluster/shutdown" },
  shutdownStage: { method: "GET", path: "/1.0/cluster/shutdown/stage" },
  shutdownStep: { method: "POST", path: "/1.0/cluster/shutdown/steps/{step}" },
};
