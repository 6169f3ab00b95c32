import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape } from "#api/contract/shape.ts";

const source = z.strictObject({
  from: z
    .string()
    .max(1024)
    .startsWith("/")
    .default("/var/snap/microceph")
    .describe("directory that contains MicroCeph's `common` and `current`"),
});

export const moveRequest = source.extend({
  daemon: z.string().max(300).describe("the daemon's name as shown in the plan, such as osd.1 or mon.n1"),
  back: flag("move the daemon back to the MicroCeph snap; possible until `cluster take-over`"),
  bypass_safety_checks: flag(
    "stop the daemon even if that blocks the clients' reads and writes during the move",
  ),
});
export type MoveRequest = Shape<typeof moveRequest>;

const plannedMove = z.object({
  daemon: z.string(),
  owner: z.enum(["microceph", "mesh", "interrupted"]),
  obstacle: z.string().nullable().describe("what blocks the move"),
});
export type PlannedMove = Shape<typeof plannedMove>;

export const moveInEndpoints = {
  planMoveIn: {
    summary:
      "The daemons of the MicroCeph snap on this host, and which of them can be moved to MicroCeph Mesh",
    body: source,
    reply: z.array(plannedMove),
  },
  moveIn: {
    summary:
      "Move a daemon and its data from the MicroCeph snap to MicroCeph Mesh, or back to the snap. The job's result is {daemon, next}",
    body: moveRequest,
    result: z.object({ daemon: z.string(), next: z.string().nullable() }),
  },
} as const satisfies Record<string, Endpoint>;
