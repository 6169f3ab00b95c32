import type { Routes } from "#api/route.ts";
import type { clusterEndpoints } from "./contract.ts";

export const routes: Routes<typeof clusterEndpoints> = {
  bootstrap: { method: "POST", path: "/1.0/cluster" },
  issueToken: { method: "POST", path: "/1.0/tokens" },
  inviteMachine: { method: "POST", path: "/1.0/tokens/invitation" },
  tokens: { method: "GET", path: "/1.0/tokens", aliases: ["/core/control/tokens"] },
  revokeToken: { method: "DELETE", path: "/1.0/tokens/{name}", aliases: ["/core/1.0/tokens/{name}"] },
  joinByToken: { method: "POST", path: "/1.0/cluster/join" },
  members: { method: "GET", path: "/1.0/cluster/members", aliases: ["/core/1.0/cluster", "/1.0/cluster"] },
  planRemoval: { method: "POST", path: "/1.0/cluster/members/remove/plan", deadline: "ceph" },
  removeMember: { method: "POST", path: "/1.0/cluster/members/remove", deadline: "ceph" },
  cancelRemoval: { method: "POST", path: "/1.0/cluster/members/remove/cancel", deadline: "ceph" },
  takeBack: { method: "POST", path: "/1.0/cluster/members/take-back" },
  renameMember: { method: "PUT", path: "/1.0/cluster/members/{node}/name" },
  migrate: { method: "POST", path: "/1.0/cluster/migrate" },
};
