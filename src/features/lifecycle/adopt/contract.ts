import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import type { Shape } from "#api/contract/shape.ts";
import { bootstrapRequest } from "#features/lifecycle/members/contract.ts";

export const adoptRequest = bootstrapRequest
  .pick({ microcephIp: true, publicNetwork: true, clusterNetwork: true, availabilityZone: true })
  .extend({
    fsid: z.guid(),
    monHosts: z
      .string()
      .regex(
        /^[\w[][\w.:,/[\] -]{0,4095}$/,
        "must be a list of monitor addresses, for example 192.0.2.1,192.0.2.2",
      )
      .describe("addresses of the monitors, in the same form as `mon host` in ceph.conf"),
    adminKey: z.string().min(1).max(65_536).describe("the key of client.admin, or a keyring that has it"),
  });
export type AdoptRequest = Shape<typeof adoptRequest>;

const takeOverPlan = z.object({
  obstacles: z.array(z.string()),
  steps: z
    .array(z.string())
    .describe("the changes that the take-over makes; empty if the cluster already manages Ceph"),
});
export type TakeOverPlan = Shape<typeof takeOverPlan>;

export const adoptEndpoints = {
  adoptCluster: {
    summary:
      "Create a MicroCeph Mesh cluster that adopts an existing Ceph cluster. The Ceph cluster is not changed. The job's result is {cluster, fsid}",
    body: adoptRequest,
    result: z.object({ cluster: z.string(), fsid: z.string() }),
  },
  planTakeOver: {
    summary: "Preview the take-over of an adopted Ceph cluster, and what blocks it",
    reply: takeOverPlan,
  },
  takeOver: {
    summary: "Take full control of an adopted Ceph cluster; this cannot be undone",
    result: z.object({}),
  },
} as const satisfies Record<string, Endpoint>;
