import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import type { Shape } from "../../api/contract/shape.ts";
import { bootstrapRequest } from "../members/contract.ts";

export const adoptRequest = bootstrapRequest
  .pick({ microcephIp: true, publicNetwork: true, clusterNetwork: true, availabilityZone: true })
  .extend({
    fsid: z.guid(),
    monHosts: z
      .string()
      .regex(/^[\w[][\w.:,/[\] -]{0,4095}$/, "it takes addresses of monitors: 192.0.2.1,192.0.2.2")
      .describe("as `mon host` in ceph.conf"),
    adminKey: z.string().min(1).max(65_536).describe("the key of client.admin, or a keyring that has it"),
  });
export type AdoptRequest = Shape<typeof adoptRequest>;

const takeOverPlan = z.object({
  obstacles: z.array(z.string()),
  steps: z.array(z.string()).describe("none where the cluster manages its Ceph already"),
});
export type TakeOverPlan = Shape<typeof takeOverPlan>;

export const adoptEndpoints = {
  adoptCluster: {
    summary:
      "Found a cluster for a Ceph that runs already, and change nothing in it; the job's result: {cluster, fsid}",
    body: adoptRequest,
  },
  planTakeOver: {
    summary: "What taking an adopted Ceph over would change, and what is in the way",
    reply: takeOverPlan,
  },
  takeOver: {
    summary: "Manage an adopted Ceph like one that the cluster bootstrapped; there is no way back",
  },
} as const satisfies Record<string, Endpoint>;
