import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { disableServiceRequest, placedReport, placementRequest } from "#api/contract/services.ts";
import { flag, type Shape, text, time } from "#api/contract/shape.ts";
import { plainName } from "#ids/label.ts";

/** The name of a site, with the same rules as in MicroCeph. */
export const siteName = z
  .string()
  .regex(/^[a-z0-9]{1,63}$/, "a site name must have 1 to 63 lowercase letters and digits")
  .refine((one) => !["ceph", "ganesha", "radosgw"].includes(one), "that name is reserved");

const exportReply = z.object({
  remote: z.string(),
  token: z
    .string()
    .describe(
      "the token to pass to `remote import` at the other site; it contains a Ceph key with limited permissions",
    ),
});

const remoteParams = z.strictObject({ name: siteName });
const remoteRow = z.object({
  name: z.string(),
  local_name: z
    .string()
    .nullable()
    .describe("the remote site's name for this site; null until the site is imported"),
  imported: z.boolean().describe("true if this site can connect to the remote site"),
  exported: z.boolean().describe("true if the remote site received a key for this site"),
});
export type RemoteRow = Shape<typeof remoteRow>;

const poolName = plainName(128);
const imageName = z
  .string()
  .regex(
    /^(?:[A-Za-z0-9_.][A-Za-z0-9_.:+-]{0,127}\/)?[A-Za-z0-9_.][A-Za-z0-9_.:+-]{0,127}$/,
    "use at most 128 letters (a to z), digits, '.', '_', ':', '+' and '-'; the name must not start with ':', '+' or '-'",
  );
const resource = {
  pool: poolName,
  image: imageName.optional().describe("IMAGE or NAMESPACE/IMAGE (default: the whole pool)"),
};
/** Ceph's format: a number of days, hours or minutes. */
const schedule = z
  .string()
  .regex(/^[1-9][0-9]{0,4}[dhm]$/, "must be a number followed by d, h or m, for example 2h");

export const enableReplicationRequest = z.strictObject({
  ...resource,
  remote: siteName,
  type: z.enum(["journal", "snapshot"]).default("journal"),
  schedule: schedule.optional().describe("interval between mirror snapshots, such as 5m, 2h or 1d"),
  skip_auto_enable: flag("do not start to mirror the images of the pool that are not mirrored yet"),
  confirmed: flag(
    "agree that the other site copies again the images that leave journal mode, and that its own images of the pool are mirrored to this site",
  ),
});
export const configureReplicationRequest = z.strictObject({ pool: poolName, image: imageName, schedule });
export const siteRequest = z.strictObject({
  remote: siteName,
  force: flag("promote even if the remote site is not demoted"),
});

const notes = z.array(text).optional().describe("what the other site's copy will lack, and other caveats");

const replicatedImage = z.object({
  pool: z.string(),
  image: z.string().describe("IMAGE or NAMESPACE/IMAGE"),
  type: z.string(),
  is_primary: z.boolean(),
  /**
   * The state that this site's mirror daemon reports, such as `up+replaying`, `up+stopped` or `up+error`; otherwise
   * `unknown`.
   */
  state: text,
  description: text,
  last_update: z.string(),
  global_id: z
    .string()
    .describe(
      "the image's ID, which is the same at all sites; empty until a mirror daemon has started to mirror the image",
    ),
  peers: z
    .array(z.object({ name: z.string(), state: text, last_update: z.string() }))
    .describe("the image's status at the other sites"),
});
export type ReplicatedImage = Shape<typeof replicatedImage>;
const replicatedPool = z.object({
  pool: z.string(),
  mode: z.enum(["pool", "image"]),
  remotes: z.array(z.string()),
  peers: z.array(z.object({ name: z.string(), uuid: z.string(), direction: z.string() })),
  /** Each value is `OK`, `WARNING`, `ERROR` or `UNKNOWN`, as Ceph reports it. */
  health: z.object({ replication: text, daemons: text, images: text }),
  images: z.array(replicatedImage),
});
export type ReplicatedPool = Shape<typeof replicatedPool>;
/** The result of the jobs that promote and demote a site. */
const siteReply = z.object({ remote: z.string(), changed: z.array(z.string()), notes });
export type SiteReply = Shape<typeof siteReply>;

const volume = plainName(128);
/** An absolute path in a file system, without `.` or `..` components. */
const directory = z
  .string()
  .max(4096)
  .regex(/^\/[^\0\n]*$/, "must be an absolute path on one line, for example /home")
  .refine(
    (path) => !path.split("/").some((part) => part === "." || part === ".."),
    "the path must not contain . or .. components",
  );
const part = plainName(128);
const mirroredPath = {
  dir_path: directory.optional().describe("a directory"),
  subvolume: part.optional().describe("a subvolume or a share, instead of a directory"),
  subvolume_group: part.optional().describe("the group of the subvolume"),
};

export const enableFileReplicationRequest = z.strictObject({
  volume,
  remote: siteName,
  ...mirroredPath,
  confirmed: flag("agree to replace an entry of the subvolume that copies nothing"),
});
export const disableFileReplicationRequest = z.strictObject({
  volume,
  ...mirroredPath,
  force: flag("stop mirroring the whole file system, even if directories are still mirrored"),
});

/** The status of a directory, as the mirror daemon that replicates it reports it. */
export const folderProgress = z.object({
  path: z.string(),
  /** `idle`, `syncing` or `failed`; `unknown` if no daemon reports it. */
  state: text,
  /** The name of the last snapshot that has reached the other site. */
  last_snapshot: z.string().nullable(),
  synced: z.int().describe("number of snapshots that were copied since the mirror daemon started"),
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

/** How old the copy of a mirrored pool or directory is. */
export const mirrorCopy = z.object({
  source: z.string().describe("a pool, or a directory as FILESYSTEM:PATH"),
  site: z.string().describe("the other site"),
  direction: z.enum(["sent", "received"]).describe("`sent` if the other site has the copy"),
  copied_at: time
    .nullable()
    .describe("the copy has everything that was written before this time; null if no complete copy is known"),
});
export type MirrorCopy = Shape<typeof mirrorCopy>;

export const replicationEndpoints = {
  mirrors: {
    summary: "Configured rbd-mirror daemons, and where they run",
    reply: placedReport,
  },
  enableMirror: {
    summary:
      "Enable rbd-mirror, which copies images from other sites, and wait until it runs. The job's result is a PlacedReport object",
    body: placementRequest,
    result: placedReport,
  },
  disableMirror: {
    summary:
      "Stop rbd-mirror on these members, and wait until it has stopped. The job's result is a PlacedReport object",
    body: disableServiceRequest,
    result: placedReport,
  },
  fileMirrors: {
    summary: "Configured cephfs-mirror daemons, and where they run",
    reply: placedReport,
  },
  enableFileMirror: {
    summary:
      "Enable cephfs-mirror, which copies directories to other sites, and wait until it runs. The job's result is a PlacedReport object",
    body: placementRequest,
    result: placedReport,
  },
  disableFileMirror: {
    summary:
      "Stop cephfs-mirror on these members, and wait until it has stopped. The job's result is a PlacedReport object",
    body: disableServiceRequest,
    result: placedReport,
  },
  exportCluster: {
    summary: "Create a token that lets another site mirror images and files with this one",
    body: z.strictObject({
      remote: siteName.describe("this cluster's name for the other site"),
    }),
    reply: exportReply,
  },
  remotes: {
    summary: "List the remote sites: those that were imported here, and those for which a token was exported",
    reply: z.array(remoteRow),
  },
  importRemote: {
    summary: "Add a remote site, using a token that was created at that site",
    params: remoteParams,
    body: z.strictObject({
      token: z.string().min(1).max(8192),
      local_name: siteName.describe(
        "the remote site's name for this site, as given to `cluster export` there",
      ),
    }),
    reply: remoteRow,
  },
  removeRemote: {
    summary: "Remove a remote site and revoke its key",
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
    reply: replicatedPool.extend({ notes }),
  },
  disableReplication: {
    summary: "Stop mirroring a pool or one image",
    body: z.strictObject({
      ...resource,
      confirmed: flag("agree that the other site will delete its copies"),
    }),
    reply: z.object({ pool: z.string() }),
  },
  configureReplication: {
    summary: "Set the mirror snapshot interval of an image",
    body: configureReplicationRequest,
    reply: replicatedPool,
  },
  resyncReplication: {
    summary: "Copy images again from the remote site, after a split brain",
    body: z.strictObject({
      ...resource,
      confirmed: flag("agree to lose the changes that were written only at this site"),
      repeat: z
        .boolean()
        .optional()
        .describe(
          "agree to copy the named image again although it is being mirrored normally (default: false)",
        ),
    }),
    reply: z.object({ images: z.array(z.string()) }),
  },
  promoteSite: {
    summary:
      "Make this site primary for all images mirrored with a remote site. The job's result is {remote, changed}",
    body: siteRequest,
    result: siteReply,
  },
  demoteSite: {
    summary:
      "Make this site non-primary for all images mirrored with a remote site. The job's result is {remote, changed}",
    body: siteRequest,
    result: siteReply,
  },
  fileReplication: {
    summary: "The mirrored file systems and the status of their directories",
    query: z.strictObject({ volume: volume.optional() }),
    reply: z.array(replicatedFileSystem),
  },
  fileProgress: {
    summary: "The status of a file system's directories, from this node's cephfs-mirror",
    query: z.strictObject({ volume }),
    reply: z.array(folderProgress),
  },
  enableFileReplication: {
    summary: "Mirror the snapshots of a directory or subvolume to another site",
    body: enableFileReplicationRequest,
    reply: replicatedFileSystem.extend({ notes }),
  },
  disableFileReplication: {
    summary:
      "Stop mirroring a directory, or a whole file system if no directory is given; the remote copies are kept",
    body: disableFileReplicationRequest,
    reply: z.object({ volume: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
