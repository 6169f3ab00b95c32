import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, type Shape } from "#api/contract/shape.ts";

const path = z.string().min(2).max(4096).describe("absolute path of the file on this node");
const passphrase = z.string().min(1).max(1024);

export const backupFile = z.strictObject({ path, passphrase });

/** The file that was written. */
const backupReply = z.object({
  path: z.string(),
  bytes: z.int(),
  cluster: z.string(),
  name,
  /** RFC 3339. */
  at: z.string(),
  /** Whether what only Ceph's monitors keep is in it: keys of users, settings, keys of encrypted disks. */
  ceph_records: z.boolean(),
});
export type BackupReply = Shape<typeof backupReply>;

/** The cluster that this node is the only voter of now. */
const restoreReply = z.object({
  cluster: z.string(),
  name,
  /** When the backup was made. */
  at: z.string(),
  handle: z.string(),
  generation: z.int(),
  /** Ceph's UUID; null when the cluster had no Ceph. */
  ceph: z.string().nullable(),
  client_keys: z
    .array(z.string())
    .optional()
    .describe("the Ceph users whose keys in the backup become valid again"),
});
export type RestoreReply = Shape<typeof restoreReply>;

export const backupEndpoints = {
  backup: {
    summary: "Back up the cluster's state and keys, but not its data, to an encrypted file on this node",
    body: backupFile,
    reply: backupReply,
  },
  restore: {
    summary: "Restore a backup on this new node, which becomes the only voter",
    body: backupFile,
    reply: restoreReply,
  },
} as const satisfies Record<string, Endpoint>;
