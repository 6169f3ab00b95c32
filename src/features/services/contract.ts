import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, name, nodeReference, type Shape, text } from "../../api/contract/shape.ts";
import { labelWords } from "../../ids/label.ts";

const port = z.int().min(1).max(65_535);
/** PEM, or, as in MicroCeph, base64 of it. */
const pem = z.string().min(1).max(131_072);

const zone = z
  .string()
  .regex(/^(?:\*|[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)$/, `${labelWords}; or * for any zone`)
  .describe('zone for automatically placed instances; "*": any zone; omitted: unchanged');

export const enableGatewayRequest = z.strictObject({
  targets: z.array(nodeReference).max(1000).default([]).describe("members that each run one instance"),
  count: z.int().min(1).max(1000).optional().describe("total number of instances, on any members"),
  zone: zone.optional(),
  port: port
    .optional()
    .describe("HTTP port; omitted: unchanged, initially 80, or no HTTP if a certificate is given"),
  ssl_port: port.optional().describe("HTTPS port; omitted: unchanged, initially 443"),
  ssl_certificate: pem.optional(),
  ssl_private_key: pem.optional(),
});
export const certificateRequest = z.strictObject({
  ssl_certificate: pem,
  ssl_private_key: pem,
  node: nodeReference.optional().describe("member whose gateway gets the certificate (default: all)"),
});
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
    .describe("number of members that can hold the virtual IP (default: 2)"),
  zone: zone.optional(),
  port: port.optional().describe("HTTP port on the virtual IP (default: unchanged, initially 80)"),
  ssl_port: port.optional().describe("HTTPS port on the virtual IP (default: unchanged, initially 443)"),
  nfs_port: port.optional().describe("NFS port on the virtual IP (default: unchanged, initially 2049)"),
  services: z
    .array(z.enum(["rgw", "nfs", "dashboard"]))
    .min(1)
    .max(3)
    .optional()
    .describe("services behind the virtual IP; omitted: unchanged, initially rgw and dashboard"),
});
export const enableMirrorRequest = enableGatewayRequest.pick({ targets: true, count: true, zone: true });
const countedParams = z.strictObject({ daemon: z.enum(["mon", "mgr", "mds"]) });
export const countedRequest = z.strictObject({
  targets: z.array(nodeReference).max(1000).default([]).describe("members; empty means this node"),
});
export const disableServiceRequest = z.strictObject({
  targets: z.array(nodeReference).max(1000).default([]),
  all: flag("on every member"),
});

const placedNode = z.object({
  node: name,
  /** Where it is reached; null for what is not, and while its node has no address in the public network. */
  url: z.string().nullable(),
  state: z.enum(["placed", "being placed", "waiting"]),
});
export const placedReport = z.object({
  /** What is wanted; null: nothing. `vip` is null for what has no common address. */
  wanted: z
    .object({
      /** Null: only with TLS, or at none. */
      port: port.nullable(),
      /** Null: without TLS. */
      tls_port: port.nullable(),
      /** Of an ingress: where it is the address of NFS gateways; null: it is not. */
      nfs_port: port.nullable(),
      targets: z.array(name),
      count: z.int(),
      vip: z.string().nullable(),
    })
    .nullable(),
  nodes: z.array(placedNode),
  waits_for: text.nullable().describe("what the service needs before it can start; null if nothing"),
});
export type PlacedReport = Shape<typeof placedReport>;

const countedReport = placedReport.extend({
  addresses: z.array(z.string()).optional().describe("monitors only: their IP addresses in the monitor map"),
});

export const serviceEndpoints = {
  gateways: {
    summary: "Configured S3 gateways, and where they run",
    reply: placedReport,
  },
  enableGateway: {
    summary: "Enable S3 gateways; the job ends when they serve, with a PlacedReport",
    body: enableGatewayRequest,
  },
  disableGateway: {
    summary: "Stop S3 gateways on these members; the job ends when they have stopped, with a PlacedReport",
    body: disableServiceRequest,
  },
  setGatewayCertificate: {
    summary: "Replace the certificate of the gateways, one at a time. Job result: PlacedReport",
    body: certificateRequest,
  },
  mirrors: {
    summary: "Configured rbd-mirror daemons, and where they run",
    reply: placedReport,
  },
  enableMirror: {
    summary:
      "Enable daemons that copy images of other sites; the job ends when they run, with a PlacedReport",
    body: enableMirrorRequest,
  },
  disableMirror: {
    summary: "Stop rbd-mirror on these members; the job ends when they have stopped, with a PlacedReport",
    body: disableServiceRequest,
  },
  fileMirrors: {
    summary: "Configured cephfs-mirror daemons, and where they run",
    reply: placedReport,
  },
  enableFileMirror: {
    summary:
      "Enable daemons that copy folders to other sites; the job ends when they run, with a PlacedReport",
    body: enableMirrorRequest,
  },
  disableFileMirror: {
    summary: "Stop cephfs-mirror on these members; the job ends when they have stopped, with a PlacedReport",
    body: disableServiceRequest,
  },
  counted: {
    summary: "Where monitors, managers or metadata servers run, and the members that they are pinned to",
    params: countedParams,
    reply: countedReport,
  },
  enableCounted: {
    summary:
      "Pin a monitor, manager or metadata server to these members; the rest are placed automatically. The job ends when they run, with a PlacedReport",
    params: countedParams,
    body: countedRequest,
  },
  disableCounted: {
    summary: "Disable the daemon on those members; the job ends when they are removed, with a PlacedReport",
    params: countedParams,
    body: countedRequest,
  },
  ingress: {
    summary: "The virtual IP of the gateways, and the members that can hold it",
    reply: placedReport,
  },
  enableIngress: {
    summary:
      "Enable a virtual IP in front of the gateways; the job ends when it is active, with a PlacedReport",
    body: enableIngressRequest,
  },
  disableIngress: {
    summary: "Stop the ingress on these members; the job ends when it has stopped, with a PlacedReport",
    body: disableServiceRequest,
  },
} as const satisfies Record<string, Endpoint>;
