import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { disableServiceRequest, placedReport, placementRequest } from "#api/contract/services.ts";
import type { Shape } from "#api/contract/shape.ts";
import { unchangedFlag } from "#api/contract/shape.ts";
import { clientAddress } from "#features/storage/share-volumes/names.ts";
import { ipAddress } from "#ids/address.ts";
import { nfsClusterId, nfsPath, nfsSquash, typedNfsClient, typedNfsPath } from "./names.ts";

export const enableNfsRequest = placementRequest.extend({
  cluster_id: nfsClusterId.describe(
    "a name of your choice for the NFS cluster; a host can run the gateway of only one NFS cluster",
  ),
  follow_vip: z
    .boolean()
    .optional()
    .describe(
      "run a single gateway on whichever member holds the virtual IP; a later request with `targets` or `count` turns this mode off",
    ),
  bind_address: ipAddress
    .optional()
    .describe(
      "address that the gateway listens on, or 0.0.0.0 for all addresses. The address applies to the single member in `targets`, or to this node if `targets` is empty (default: the current address, or all addresses if none is set)",
    ),
  bind_port: z
    .int()
    .min(1)
    .max(65_535)
    .optional()
    .describe(
      "port that the gateways listen on; with `targets`, only those members (default: the current port, or 2049 if none is set)",
    ),
  v4_min_version: z
    .int()
    .min(0)
    .max(2)
    .optional()
    .describe(
      "lowest accepted NFSv4 minor version: 0, 1 or 2; the same for all gateways of an NFS cluster (default: the current version, or 1 if none is set)",
    ),
});
export const disableNfsRequest = disableServiceRequest.extend({ cluster_id: nfsClusterId.optional() });

const pseudo = typedNfsPath.refine((path) => path !== "/", "must be a path below /, for example /home");

const nfsExportRow = z.object({
  pseudo_path: nfsPath.describe("the path that clients mount"),
  fs: z.string(),
  path: nfsPath.describe("the exported directory of the file system"),
  read_only: z.boolean(),
  squash: nfsSquash.describe("which client users are mapped to the user nobody"),
  clients: z
    .array(clientAddress)
    .describe(
      "addresses and networks that are allowed to mount the export; an empty list allows all clients",
    ),
  suspended: z
    .literal(true)
    .optional()
    .describe(
      "set if no gateway serves the export, because it would open the files of shares to all clients",
    ),
});
export type NfsExportRow = Shape<typeof nfsExportRow>;

const clientsRule = "must list the clients that may mount the export, or '*' for everybody";

export const nfsExportRequest = z.strictObject({
  pseudo_path: pseudo,
  fs: z.string().min(1).max(200),
  path: typedNfsPath.default("/"),
  read_only: z.boolean().default(false),
  squash: nfsSquash.default("none"),
  clients: z
    .array(typedNfsClient, clientsRule)
    .min(1, clientsRule)
    .max(64, "must have at most 64 entries")
    .describe("addresses and networks that are allowed to mount the export; `*` allows all clients"),
  update: z
    .boolean()
    .optional()
    .describe("change the access settings if the same directory is already exported at this path"),
});

export const nfsEndpoints = {
  nfs: {
    summary: "Configured NFS gateways, and where they run",
    reply: placedReport,
  },
  enableNfs: {
    summary:
      "Enable NFS gateways, and wait until they accept clients. The job's result is a PlacedReport object",
    body: enableNfsRequest,
    result: placedReport,
  },
  disableNfs: {
    summary:
      "Stop NFS gateways on these members, and wait until they have stopped. The job's result is a PlacedReport object",
    body: disableNfsRequest,
    result: placedReport,
  },
  exports: {
    summary: "The NFS exports",
    reply: z.array(nfsExportRow),
  },
  createExport: {
    summary: "Export a directory of a file system through all NFS gateways",
    body: nfsExportRequest,
    reply: nfsExportRow.extend({ unchanged: unchangedFlag }),
  },
  removeExport: {
    summary: "Remove an NFS export; the files are kept",
    body: z.strictObject({ pseudo_path: pseudo }),
    reply: nfsExportRow,
  },
} as const satisfies Record<string, Endpoint>;
