import { z } from "zod";
import { defineJob } from "../define-job.ts";
import { countedWait, waitForCounted } from "./counted-services.ts";
import { serviceWait, waitForService } from "./service-wait.ts";

/** The job of `enable` and `disable`. */
export const serviceJob = defineJob({
  kind: "service.place",
  request: z.union([countedWait, serviceWait]),
  needs: "member",
  run: (request, work) =>
    "peers" in request ? waitForCounted(request, work) : waitForService(request, work),
});
