import { z } from "zod";
import type { Shape } from "./shape.ts";

const failures = z
  .int()
  .describe("number of failures that are tolerated; -1 if I/O would be blocked even without a failure");

/** The placement model's prediction for a dry run. */
export const outlook = z.object({
  moved_bytes: z.number().describe("bytes that Ceph would copy"),
  losses: z
    .array(z.string().max(1000))
    .optional()
    .describe(
      "the failures that the cluster survives now and would no longer survive; omitted if there are none",
    ),
  pools: z.array(
    z.object({
      pool: z.string(),
      unmappable: z.int().describe("placement groups that would have too few OSDs"),
      below_min_size: z.int().describe("placement groups whose I/O would block"),
      tolerates: z
        .object({ osds: failures, hosts: failures, racks: failures.optional() })
        .describe(
          "how many more failures the pool would tolerate without blocking I/O; OSDs on one disk count as one",
        ),
      fullest: z
        .object({
          osd: z.int(),
          fill: z
            .number()
            .describe("how full the OSD would be, as a fraction; above 1 if the data would not fit"),
        })
        .nullable(),
      writable_bytes: z.number(),
      moved_bytes: z.number(),
    }),
  ),
});
export type Outlook = Shape<typeof outlook>;
