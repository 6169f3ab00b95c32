import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { disableServiceRequest, placedReport, placementRequest, port } from "#api/contract/services.ts";
import { nodeReference } from "#api/contract/shape.ts";

export const enableIngressRequest = z.strictObject({
  vip: z
    .union([z.cidrv4(), z.cidrv6(), z.ipv4(), z.ipv6()], {
      error: "must be an IP address with an optional prefix length, for example 192.0.2.10/24",
    })
    .describe("the virtual IP, optionally with a prefix length: 192.0.2.10 or 192.0.2.10/24"),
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
      "Suggest an unused address for a virtual IP. The node probes a few of the highest addresses in the members' subnet",
    reply: z.object({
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
