import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { name, nodeReference, type Shape } from "../../api/contract/shape.ts";

export const migrationRequest = z.strictObject({
  source: nodeReference.describe("member that is to carry less"),
  destination: nodeReference.describe("member that takes it over"),
});

/** Result of the job. */
const migrationReply = z.object({
  source: name,
  destination: name,
  moved: z.array(z.enum(["voter", "mon", "mgr", "mds"])),
});
export type MigrationReply = Shape<typeof migrationReply>;

export const migrationEndpoints = {
  migrate: {
    summary:
      "Move one member's vote, monitor, manager and metadata server to another; the job's result is a MigrationReply",
    body: migrationRequest,
  },
} as const satisfies Record<string, Endpoint>;
