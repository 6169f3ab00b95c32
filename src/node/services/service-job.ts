import { z } from "zod";
import { defineJob } from "../define-job.ts";
import { followCounted, followedCounted } from "./counted-services.ts";
import { followedService, followService } from "./follow-service.ts";

/** The job of `enable` and `disable`. */
export const serviceJob = defineJob({
  kind: "service.place",
  request: z.union([followedCounted, followedService]),
  needs: "member",
  run: (asked, work) => ("peers" in asked ? followCounted(asked, work) : followService(asked, work)),
});
