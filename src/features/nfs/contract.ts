import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import type { Shape } from "../../api/contract/shape.ts";
import { ipAddress } from "../../ids/address.ts";
import { nfsClient, nfsClusterId, nfsPath, nfsSquash, typedNfsClient, typedNfsPath } from "../../ids/nfs.ts";
import { disableServiceRequest, enableGatewayRequest, placedReport } from "../services/contract.ts";

export const enableNfsRequest = enableGatewayRequest.pick({ targets: true, count: true, zone: true }).extend({
  cluster_id: nfsClusterId.describe("name of the service; a host has the gateway of one"),
  bind_address: ipAddress
    .optional()
    .describe(
      "of the one target, or of this node; as before when it is left out, at first all of a host's; 0.0.0.0: all",
    ),
  bind_port: z.int().min(1).max(65_535).optional().describe("as before when it is left out; 2049 at first"),
  v4_min_version: z
    .int()
    .min(0)
    .max(2)
    .optional()
    .describe("lowest minor version of NFS 4; as before when it is left out, 1 at first"),
});
export const disableNfsRequest = disableServiceRequest.extend({ cluster_id: nfsClusterId.optional() });

const pseudo = typedNfsPath.refine((path) => path !== "/", "it takes a path below /: /home");

const nfsExportRow = z.object({
  pseudo_path: nfsPath.describe("the path by which clients know it"),
  fs: z.string(),
  path: nfsPath.describe("the folder of the file system that they see"),
  read_only: z.boolean(),
  squash: nfsSquash.describe("which users are mapped to nobody: none's, root's, or all"),
  clients: z.array(nfsClient).describe("addresses and networks that may mount it; none: all"),
});
export type NfsExportRow = Shape<typeof nfsExportRow>;

export const nfsExportRequest = z.strictObject({
  pseudo_path: pseudo,
  fs: z.string().min(1).max(200),
  path: typedNfsPath.default("/"),
  read_only: z.boolean().default(false),
  squash: nfsSquash.default("none"),
  clients: z.array(typedNfsClient).max(64).default([]).describe("`*`, or none: all"),
  update: z
    .boolean()
    .optional()
    .describe("change who may do what, where the same folder is exported so already"),
});

export const nfsEndpoints = {
  nfs: {
    summary: "Configured NFS gateways, and where they run",
    reply: placedReport,
  },
  enableNfs: {
    summary: "Enable NFS gateways; the job ends when they serve, with a PlacedReport",
    body: enableNfsRequest,
  },
  disableNfs: {
    summary: "Stop NFS gateways on these members; the job ends when they have stopped, with a PlacedReport",
    body: disableNfsRequest,
  },
  exports: {
    summary: "Folders of file systems that NFS clients can mount",
    reply: z.array(nfsExportRow),
  },
  createExport: {
    summary: "Show a folder of a file system to NFS clients, at every gateway",
    body: nfsExportRequest,
    reply: nfsExportRow,
  },
  removeExport: {
    summary: "Remove an NFS export; the files stay",
    body: z.strictObject({ pseudo_path: pseudo }),
    reply: nfsExportRow,
  },
} as const satisfies Record<string, Endpoint>;
