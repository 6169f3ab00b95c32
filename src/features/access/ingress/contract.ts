import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { disableServiceRequest, placedReport, placementRequest, port } from "#api/contract/services.ts";
import { nodeReference } from "#api/contract/shape.ts";

/** An address, or one of these words. */
export function virtualIpChoice(...words: [string, ...string[]]): z.ZodType<string, string> {
  return z.union([z.cidrv4(), z.cidrv6(), z.ipv4(), z.ipv6(), z.enum(words)], {
    error: `must be ${words.join(", ")} or an IP address with an optional prefix length, for example 192.0.2.10/24`,
  });
}

export const enableIngressRequest = z.strictObject({
  vip: virtualIpChoice("dhcp", "auto")
    .optional()
    .describe(
      "the virtual IP: a fixed address such as 192.0.2.10 or 192.0.2.10/24; `dhcp` to lease an address; or `auto`, which takes an unused fixed address if no DHCP server answers (default: the current virtual IP)",
    ),
  targets: z.array(nodeReference).max(1000).default([]).describe("members that can hold the virtual IP"),
  count: z
    .int()
    .min(1)
    .max(1000)
    .optional()
    .describe(
      "number of members that can hold the virtual IP (default: 3 if that many are suitable, and more if some cannot serve)",
    ),
  zone: placementRequest.shape.zone,
  port: port
    .optional()
    .describe("HTTP port on the virtual IP (default: the current port, or 80 if none is set)"),
  ssl_port: port
    .optional()
    .describe("HTTPS port on the virtual IP (default: the current port, or 443 if none is set)"),
  nfs_port: port
    .optional()
    .describe("NFS port on the virtual IP (default: the current port, or 2049 if none is set)"),
  services: z
    .array(z.enum(["rgw", "nfs", "dashboard"]))
    .min(1)
    .max(3)
    .optional()
    .describe(
      "services to offer at the virtual IP (default: the current services, or rgw and dashboard if none are set)",
    ),
});

/** 0.4.0 rejects a list with more connections than this. */
export const maxConnections = 1000;
const clientConnection = z.object({
  port: z.int().min(1).max(65_535).describe("the port at the virtual IP"),
  client: z.string().max(64),
  clientPort: z.int().min(1).max(65_535),
});
export type ClientConnection = z.infer<typeof clientConnection>;

export const ingressEndpoints = {
  ingress: {
    summary: "The virtual IP of the gateways, and the members that can hold it",
    reply: placedReport,
  },
  suggestVirtualIp: {
    summary:
      "Suggest a virtual IP. The node asks for a DHCP server, and probes a few of the highest addresses in the members' subnet",
    reply: z.object({
      dhcp: z
        .boolean()
        .optional()
        .describe("true if the cluster has no virtual IP, and a DHCP server offers an address for it"),
      current: z.string().nullable().describe("the configured virtual IP; null if there is none"),
      suggestion: z
        .string()
        .nullable()
        .describe(
          "an unused address with its prefix length. A DHCP server might still assign this address later. The value is null if a virtual IP is already configured or no unused address was found",
        ),
    }),
  },
  virtualIpConnections: {
    summary:
      "The TCP connections that this member has at the virtual IP. The member that takes the address over resets them",
    reply: z.array(clientConnection).max(maxConnections),
  },
  enableIngress: {
    summary:
      "Enable a virtual IP in front of the gateways, and wait until the address is active. The job's result is a PlacedReport object",
    body: enableIngressRequest,
    result: placedReport,
  },
  disableIngress: {
    summary:
      "Stop the ingress on these members, and wait until it has stopped. The job's result is a PlacedReport object",
    body: disableServiceRequest,
    result: placedReport,
  },
} as const satisfies Record<string, Endpoint>;
