import type { Routes } from "../../../api/route.ts";
import type { permitEndpoints } from "./contract.ts";

export const routes: Routes<typeof permitEndpoints> = {
  recordPermit: { method: "POST", path: "/1.0/permits/records" },
};
