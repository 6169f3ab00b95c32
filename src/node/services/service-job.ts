import { z } from "zod";
import { defineJob } from "../define-job.ts";
import { followCounted, followedCounted } from "./counted-services.ts";
import { followedService, followService } from "./service-wait.ts";

/** The job of `enable` and `disable`. */
export const serviceJob = defineJob({
  kind: "service.place",
  request: z.union([followedCounted, followedService]),
  needs: "member",
  run: (request, work) => ("peers" in request ? followCounted(request, work) : followService(request, work)),
});
