import type { Routes } from "#api/route.ts";
import type { userEndpoints } from "./contract.ts";

export const routes: Routes<typeof userEndpoints> = {
  users: { method: "GET", path: "/1.0/users" },
  addUser: { method: "POST", path: "/1.0/users", deadline: "ceph", storesData: true },
  createUserOnLeader: { method: "POST", path: "/1.0/user-creations", deadline: "ceph", storesData: true },
  setUserPassword: { method: "PUT", path: "/1.0/users/{name}/password", deadline: "ceph" },
  changeUserPassword: { method: "POST", path: "/1.0/users/{name}/password", deadline: "ceph" },
  setUserGroups: { method: "PUT", path: "/1.0/users/{name}/groups", deadline: "ceph" },
  removeUser: { method: "DELETE", path: "/1.0/users/{name}", deadline: "ceph" },
};
