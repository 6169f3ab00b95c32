import type { jobEndpoints } from "#api/contract/jobs.ts";
import type { Routes } from "#api/route.ts";

export const routes: Routes<typeof jobEndpoints> = {
  jobs: { method: "GET", path: "/1.0/jobs" },
  job: { method: "GET", path: "/1.0/jobs/{id}" },
  jobLog: { method: "GET", path: "/1.0/jobs/{id}/log", deadline: "ceph" },
  waitForJob: { method: "GET", path: "/1.0/jobs/{id}/wait", deadline: "asked" },
  cancelJob: { method: "POST", path: "/1.0/jobs/{id}/cancel" },
};
