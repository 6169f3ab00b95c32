import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, type Shape, text } from "../../api/contract/shape.ts";
import { plainName } from "../../ids/label.ts";

/** Names of sites, as MicroCeph has them. */
export const siteName = z
  .string()
  .regex(/^[a-z0-9]{1,63}$/, "a site's name is 1 to 63 lower-case letters and digits")
  .refine((one) => !["ceph", "ganesha", "radosgw"].includes(one), "that name is reserved");

const exportReply = z.object({
  remote: z.string(),
  token: z.string().describe("for `remote import` at that site; it has a key in it, of its own rights only"),
});

const remoteParams = z.strictObject({ name: siteName });
const remoteRow = z.object({
  name: z.string(),
  local_name: z.string().nullable().describe("what this site is called there; null while it is not imported"),
  imported: z.boolean().describe("this site can reach that one"),
  exported: z.boolean().describe("that site was given a key of this one"),
});
export type RemoteRow = Shape<typeof remoteRow>;

const poolName = plainName(128);
const imageName = z
  .string()
  .regex(
    /^[A-Za-z0-9_.][A-Za-z0-9_.:+-]{0,127}$/,
    "it takes up to 128 letters (a to z), digits, '.' and '_'; after the first also ':', '+' and '-'",
  );
const resource = {
  pool: poolName,
  image: imageName.optional().describe("one image; left out: the whole pool"),
};
/** Ceph's: a number of days, hours or minutes. */
const schedule = z.string().regex(/^[1-9][0-9]{0,4}[dhm]$/, "an interval is a number of d, h or m");

export const enableReplicationRequest = z.strictObject({
  ...resource,
  remote: siteName,
  type: z.enum(["journal", "snapshot"]).default("journal"),
  schedule: schedule.optional().describe("how often a snapshot is mirrored"),
  skip_auto_enable: flag("images that have no journal are left as they are"),
});
export const configureReplicationRequest = z.strictObject({ pool: poolName, image: imageName, schedule });
export const siteRequest = z.strictObject({
  remote: siteName,
  force: flag("also where the other site has not handed over"),
});

const replicatedImage = z.object({
  pool: z.string(),
  image: z.string(),
  type: z.string(),
  is_primary: z.boolean(),
  /** As the daemon here says: `up+replaying`, `up+stopped`, `up+error`; `unknown` where none says anything. */
  state: text,
  description: text,
  last_update: z.string(),
  global_id: z.string().describe("the same at all sites; empty until a daemon mirrors it"),
  peers: z
    .array(z.object({ name: z.string(), state: text, last_update: z.string() }))
    .describe("what the other sites say of it"),
});
export type ReplicatedImage = Shape<typeof replicatedImage>;
const replicatedPool = z.object({
  pool: z.string(),
  mode: z.enum(["pool", "image"]),
  remotes: z.array(z.string()),
  peers: z.array(z.object({ name: z.string(), uuid: z.string(), direction: z.string() })),
  /** As Ceph says: `OK`, `WARNING`, `ERROR`, `UNKNOWN`. */
  health: z.object({ replication: text, daemons: text, images: text }),
  images: z.array(replicatedImage),
});
export type ReplicatedPool = Shape<typeof replicatedPool>;
/** Result of the jobs. */
const siteReply = z.object({ remote: z.string(), changed: z.array(z.string()) });
export type SiteReply = Shape<typeof siteReply>;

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
  force: flag("the whole file system, with folders that are mirrored"),
});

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

export const replicationEndpoints = {
  exportCluster: {
    summary: "A token with which another site mirrors images with this one",
    body: z.strictObject({
      remote: siteName.describe("what the other site is called here"),
    }),
    reply: exportReply,
  },
  remotes: {
    summary: "Sites that this one reaches, or that were given a key of it",
    reply: z.array(remoteRow),
  },
  importRemote: {
    summary: "Add another site by its token",
    params: remoteParams,
    body: z.strictObject({
      token: z.string().min(1).max(8192),
      local_name: siteName.describe("what this site is called there: it must be what the token was made for"),
    }),
    reply: remoteRow,
  },
  removeRemote: {
    summary: "Forget a site, and take back the key that it was given",
    params: remoteParams,
    reply: remoteRow,
  },
  replication: {
    summary: "Pools that are mirrored, with their images",
    query: z.strictObject({ pool: poolName.optional() }),
    reply: z.array(replicatedPool),
  },
  enableReplication: {
    summary: "Mirror a pool, or one image, with another site",
    body: enableReplicationRequest,
    reply: replicatedPool,
  },
  disableReplication: {
    summary: "Stop mirroring a pool or one image",
    body: z.strictObject({
      ...resource,
      confirmed: flag("confirm that the other site deletes its copies"),
    }),
    reply: z.object({ pool: z.string() }),
  },
  configureReplication: {
    summary: "How often a snapshot of an image is mirrored",
    body: configureReplicationRequest,
    reply: replicatedPool,
  },
  resyncReplication: {
    summary: "Copy images anew from the other site",
    body: z.strictObject({
      ...resource,
      confirmed: flag("what was written here alone is lost"),
    }),
    reply: z.object({ images: z.array(z.string()) }),
  },
  promoteSite: {
    summary: "Write here whatever is mirrored with a site; the job's result: {remote, changed}",
    body: siteRequest,
  },
  demoteSite: {
    summary: "Leave it to a site to write whatever is mirrored with it; the job's result: {remote, changed}",
    body: siteRequest,
  },
  fileReplication: {
    summary:
      "File systems of which folders are mirrored to another site, or one of them, and how far they are",
    query: z.strictObject({ volume: volume.optional() }),
    reply: z.array(replicatedFileSystem),
  },
  fileProgress: {
    summary: "What this node's cephfs-mirror says of the folders of a file system",
    query: z.strictObject({ volume }),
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
