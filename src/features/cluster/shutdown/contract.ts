import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, name, type Shape, unchangedFlag } from "#api/contract/shape.ts";

const shutdownPlan = z.object({
  members: z.array(name).describe("the members that would shut down"),
  unreachable: z.array(name).describe("the members that would keep running, because they are unreachable"),
  clients: z.array(z.string()).describe("the connected clients, which would lose access"),
});
export type ShutdownPlan = Shape<typeof shutdownPlan>;

export const shutdownRequest = z.strictObject({
  keep_power: flag("stop Ceph, but leave the hosts running"),
});

/** The result of the job. */
const shutdownReport = z.object({
  powering_off: z.array(z.string()),
  /** Ceph has stopped on these members, and their operator must switch them off. */
  stopped: z.array(z.string()),
  warnings: z.array(z.string()),
});
export type ShutdownReport = Shape<typeof shutdownReport>;

export const shutdownStep = z.strictObject({
  step: z.enum(["prepare", "power-off", "stop", "cancel", "leave"]),
});
export type ShutdownStep = Shape<typeof shutdownStep>["step"];

/** How far a member has come. Each stage after the first names what the member has stopped last. */
export const stages = ["prepared", "clients", "gateways", "metadata-servers", "osds", "monitors"] as const;
export type Stage = (typeof stages)[number];
export const shutdownStage = z.object({
  stage: z
    .enum(stages)
    .nullable()
    .describe("the stage of the shutdown; null if this member is not shutting down"),
});

export const shutdownEndpoints = {
  planShutdown: {
    summary: "The members and clients that a shutdown of the cluster would affect",
    reply: shutdownPlan,
  },
  shutDownCluster: {
    summary:
      "Stop Ceph on all members in a safe order, and power the hosts off. The job's result is a ShutdownReport object",
    body: shutdownRequest,
    result: shutdownReport,
  },
  cancelShutdown: {
    summary: "Start the daemons that a shutdown has stopped, on all running members",
    result: z.object({ unchanged: unchangedFlag }).nullable(),
  },
  shutdownStage: {
    summary: "The stage that this member has reached in a shutdown of the cluster",
    reply: shutdownStage,
  },
  shutdownStep: {
    summary:
      "Perform one step of a shutdown on this member. Members and the package's systemd unit call this",
    params: shutdownStep,
    result: z.boolean(),
  },
} as const satisfies Record<string, Endpoint>;
