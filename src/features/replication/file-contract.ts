import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { type Shape, text } from "../../api/contract/shape.ts";
import { plainName } from "../../ids/label.ts";
import { siteName } from "./contract.ts";

const volume = plainName(128);
/** Of a file system: from its root, no part of it `.` or `..`. */
const directory = z
  .string()
  .max(4096)
  .regex(/^\/[^\0\n]*$/, "it takes a path from the root, in one line: /home")
  .refine((path) => !path.split("/").some((part) => part === "." || part === ".."), "a path from the root");
const part = plainName(128);
const what = {
  dir_path: directory.optional().describe("a folder"),
  subvolume: part.optional().describe("or a subvolume"),
  subvolume_group: part.optional().describe("of this group"),
};

export const enableFileReplicationRequest = z.strictObject({ volume, remote: siteName, ...what });
export const disableFileReplicationRequest = z.strictObject({
  volume,
  ...what,
  force: z.boolean().default(false).describe("the whole file system, with folders that are mirrored"),
});
const fileReplicationQuery = z.strictObject({ volume: volume.optional() });
const fileProgressQuery = z.strictObject({ volume });

/** What the daemon that copies a folder says of it. */
export const folderProgress = z.object({
  path: z.string(),
  /** `idle`, `syncing`, `failed`; `unknown` where no daemon says anything. */
  state: text,
  /** Name of the last snapshot that is at the other site. */
  last_snapshot: z.string().nullable(),
  synced: z.int().describe("snapshots since the daemon started"),
  deleted: z.int(),
  renamed: z.int(),
});
export type FolderProgress = Shape<typeof folderProgress>;
const replicatedFileSystem = z.object({
  volume: z.string(),
  remotes: z.array(z.string()),
  peers: z.array(z.object({ name: z.string(), uuid: z.string() })),
  folders: z.array(folderProgress),
});
export type ReplicatedFileSystem = Shape<typeof replicatedFileSystem>;

export const fileReplicationEndpoints = {
  fileReplication: {
    summary:
      "File systems of which folders are mirrored to another site, or one of them, and how far they are",
    query: fileReplicationQuery,
    reply: z.array(replicatedFileSystem),
  },
  fileProgress: {
    summary: "What this node's cephfs-mirror says of the folders of a file system",
    query: fileProgressQuery,
    reply: z.array(folderProgress),
  },
  enableFileReplication: {
    summary: "Mirror the snapshots of a folder, or of a subvolume, to another site",
    body: enableFileReplicationRequest,
    reply: replicatedFileSystem,
  },
  disableFileReplication: {
    summary: "Stop mirroring a folder or a whole file system; the copies stay",
    body: disableFileReplicationRequest,
    reply: z.object({ volume: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
