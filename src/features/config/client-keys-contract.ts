import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import type { Shape } from "../../api/contract/shape.ts";
import { plainName } from "../../ids/label.ts";

const clientKeyParams = z.strictObject({
  client: plainName(100).describe("with or without `client.`"),
});
export const clientKeyRequest = z.strictObject({
  older: z
    .boolean()
    .default(false)
    .describe("of the kind that kernels before Linux 7.0 and Ceph 18 and older need; Ceph then accepts both"),
});
const clientKeyReply = z.object({
  entity: z.string(),
  key: z.string(),
  /** Who has a key of the older kind after this: while there is one, Ceph accepts such keys. */
  older_clients: z.array(z.string()),
});
export type ClientKeyReply = Shape<typeof clientKeyReply>;

export const clientKeyEndpoints = {
  rekeyClient: {
    summary: "Give a client outside the cluster another key; its former one stops working",
    params: clientKeyParams,
    body: clientKeyRequest,
    reply: clientKeyReply,
  },
} as const satisfies Record<string, Endpoint>;
