import { z } from "zod";
import { placedReport } from "#api/contract/services.ts";
import { defineJob } from "../define-job.ts";
import { countedWait, waitForCounted } from "./counted-services.ts";
import { serviceWait, waitForService } from "./service-wait.ts";

/** The job of `enable` and `disable`. */
export const serviceJob = defineJob({
  kind: "service.place",
  request: z.union([countedWait, serviceWait]),
  result: placedReport,
  needs: "member",
  // The job only waits, and the leader keeps placing the service. A service that runs nowhere raises SERVICE_DOWN.
  topic: null,
  run: (request, work) =>
    "peers" in request ? waitForCounted(request, work) : waitForService(request, work),
});
