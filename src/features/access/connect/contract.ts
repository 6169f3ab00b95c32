import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text, unchangedFlag } from "#api/contract/shape.ts";

export const clientKind = z.enum(["linux", "libvirt", "proxmox", "incus", "kubernetes"]);
export type ClientKind = Shape<typeof clientKind>;

/** The name becomes part of unit names, Proxmox storage IDs and ceph-csi's cluster ID, which is limited to 36 bytes. */
export const clientName = z
  .string()
  .regex(
    /^[a-z](?:[a-z0-9-]{0,25}[a-z0-9])?$/,
    "a client name has at most 27 lowercase letters, digits and '-', starts with a letter and does not end with '-'",
  );

/** These characters need no quoting in Ceph capabilities, shell scripts, systemd units, XML or YAML strings. */
export const storageName = z
  .string()
  .regex(
    /^[A-Za-z0-9][\w.-]{0,62}$/,
    "the name must have at most 63 letters (A to Z), digits, '.', '_' and '-', and start with a letter or digit",
  );

export const mountPoint = z
  .string()
  .max(120)
  .regex(
    /^(?:\/\w[\w.-]*)+$/,
    "the mount point must be an absolute path of letters, digits, '.', '_' and '-', without a trailing '/'",
  );

export const imageBytes = z
  .int()
  .min(2 ** 20, "an image needs at least 1MiB")
  .max(2 ** 50, "an image can have at most 1PiB");

const connectRequest = z.strictObject({
  kind: clientKind,
  name: clientName,
  fs: storageName.optional().describe("existing file system"),
  folder: storageName
    .optional()
    .describe("confine the client to /volumes/FOLDER, which is created if missing"),
  mount: mountPoint.optional().describe("mount point on the client (Linux clients only)"),
  pool: storageName.optional().describe("existing RBD pool"),
  image: storageName.optional().describe("RBD image to map (Linux clients only)"),
  size: imageBytes
    .optional()
    .describe("size in bytes with which the image is created if it is missing (Linux clients only)"),
  narrow: z
    .boolean()
    .optional()
    .describe(
      "confine the key to a folder that is separate from all shares, even with `fs`; an existing client loses access to its present files",
    ),
  newer_key: flag("use the key type aes256k, which needs Linux 7.0 and Ceph 19.2.6 or 20.2.4 on the client"),
});
export type ConnectRequest = Shape<typeof connectRequest>;

/** The storage that a client may use; null means none. */
export const clientStorage = z.object({
  fs: storageName.nullable(),
  folder: storageName
    .nullable()
    .describe("the directory that the client is allowed to use; null for the whole file system"),
  mount: mountPoint.nullable(),
  pool: storageName.nullable(),
  image: storageName
    .nullable()
    .describe("the image that the client is allowed to use; null for every image in the pool"),
});
export type ClientStorage = Shape<typeof clientStorage>;

const clientRow = clientStorage.extend({
  name: clientName,
  kind: clientKind,
  entity: z.string().describe("the client's user in Ceph"),
  addresses: z.array(z.string()).describe("IP addresses at which the client searches for a monitor"),
  known_monitors: z.int().describe("number of current monitors whose address the client knows"),
  monitors: z.int().describe("how many monitors the cluster has"),
  confined: z.boolean().optional().describe("true if the OSDs, too, confine the key to its folder"),
  reachable_shares: z.array(z.string()).optional().describe("the shares that the key can read and change"),
});
export type ClientRow = Shape<typeof clientRow>;

const connection = clientRow.extend({
  fsid: z.string(),
  key: z.string(),
  older_key: z.boolean().describe("true if the key has the older type (aes), which every client can use"),
  caps: z.record(z.string(), z.string()),
  notes: z.array(text).describe("what was created, and what the operator should know"),
  script: z.array(z.string()).describe("lines to paste into a shell on the client; they contain the key"),
  unchanged: unchangedFlag,
});
export type Connection = Shape<typeof connection>;

const disconnection = z.object({
  name: clientName,
  removed: z.boolean(),
  script: z.array(z.string()).describe("lines that undo the setup when pasted into a shell on the client"),
});
export type Disconnection = Shape<typeof disconnection>;

export const connectEndpoints = {
  connectedClients: {
    summary: "List the outside clients that were set up with `microceph connect`",
    reply: z.array(clientRow),
  },
  connectClient: {
    summary:
      "Create storage, a key and a setup script for a client outside the cluster; a repeated request returns the same key",
    body: connectRequest,
    reply: connection,
  },
  disconnectClient: {
    summary: "Revoke the key of an outside client; its data is kept",
    params: z.strictObject({ name: clientName }),
    body: z.strictObject({
      dry_run: flag("only return the script that undoes the setup on the client"),
      force: flag("revoke the key even though the client is connected"),
    }),
    reply: disconnection,
  },
} as const satisfies Record<string, Endpoint>;
