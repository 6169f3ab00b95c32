import type { Routes } from "#api/route.ts";
import type { logEndpoints } from "./contract.ts";

export const routes: Routes<typeof logEndpoints> = {
  logLevel: { method: "GET", path: "/1.0/log-level", aliases: ["/1.0/microceph/configs/log-level"] },
  setLogLevel: { method: "PUT", path: "/1.0/log-level", aliases: ["/1.0/microceph/configs/log-level"] },
};
