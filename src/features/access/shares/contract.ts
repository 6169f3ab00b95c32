import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { job } from "#api/contract/jobs.ts";
import { flag, type Shape, text, time, unchangedFlag } from "#api/contract/shape.ts";
import { virtualIpChoice } from "#features/access/ingress/contract.ts";
import { nfsSquash, typedNfsClient } from "#features/access/nfs/names.ts";
import { grant, newUser } from "#features/access/users/contract.ts";
import { newPoolName } from "#features/storage/pools/contract.ts";
import { storageFields } from "#features/storage/pools/storage-contract.ts";
import { protocol, shareName } from "#features/storage/share-volumes/names.ts";
import { repairCounts } from "#features/storage/share-volumes/share-schema.ts";
import { userName, userOrGroup } from "#features/storage/share-volumes/user-names.ts";
import { listedDirectory } from "#features/storage/snapshots/contract.ts";

const expectMassChanges = z
  .boolean()
  .optional()
  .describe("true if the share gets no alerts and no holds after a mass change of its files");

const userNames = z.array(userOrGroup).max(500).default([]);
const deniedUsers = z
  .array(
    z
      .string()
      .regex(
        /^(?!@)/,
        "a group cannot be denied; deny each of its users, or admit only the users and groups that need access",
      )
      .pipe(userName),
  )
  .max(500)
  .optional()
  .describe("users who get no access, even if one of their groups or all users have access");
const allUsers = z
  .boolean()
  .optional()
  .describe("whether all users, including those who are added later, get read-write access");
const clients = z.array(typedNfsClient).max(64);
const protocolClients = (name: string) =>
  clients
    .min(1)
    .optional()
    .describe(
      `the addresses and networks that are allowed to connect by ${name}, or \`*\` for all clients; takes precedence over \`clients\``,
    );
const quota = z.int().min(1024 ** 2, "must be at least 1 MiB");
const writer = z.enum(["smb", "nfs", "both"]);
const squash = nfsSquash.describe(
  "the NFS users who lose their identity: `root` (the default), `none`, or `all`, which makes every user act as the owner of the share's files",
);
const recycleSeconds = z.int().min(60, "must be at least one minute");
const erasure = storageFields.erasure.describe(
  "erasure-code the share's new files: auto, or K+M; needs `consent`",
);
const fileSystem = newPoolName.max(48);

const failoverNeed = z.enum([
  "second-member",
  "virtual-ip",
  "usable-virtual-ip",
  "movable-gateway",
  "standby",
]);
export type FailoverNeed = z.infer<typeof failoverNeed>;

const shareEndpoint = z.object({
  protocol,
  read_only: z.boolean(),
  restriction: text
    .optional()
    .describe("why the gateway lets nobody write, whatever the share's settings allow"),
  address: z
    .string()
    .nullable()
    .describe("the address that clients connect to; null if no member has a gateway"),
  host_name: z
    .string()
    .nullable()
    .describe("the cluster's name on the local network, if that name resolves to `address`"),
  port: z.int().nullable(),
  problem: text.nullable().describe("why the share is not served by this protocol; null if it is"),
  unconfirmed: z
    .enum(["applying", "unknown"])
    .optional()
    .describe(
      "set if `problem` is not an outage: the gateway is `applying` a change of this share, or a check got no answer",
    ),
});
export type ShareEndpoint = Shape<typeof shareEndpoint>;

const instance = z.string().max(256).optional();
const expectedInstance = instance.describe(
  "the share's `instance`; another share with this name is then refused",
);

const shareRow = z.object({
  name: z.string(),
  instance: instance.describe("distinguishes the share from earlier and later shares with its name"),
  fs: z.string(),
  path: z.string().describe("the share's directory in the file system"),
  writer: writer.describe("the protocol through which files can be changed"),
  squash: squash.optional(),
  all_users: z
    .boolean()
    .describe(
      "whether every user, including later ones, has read-write access through SMB, unless a list says otherwise",
    ),
  users: z.array(z.string()).describe("the names of users, and `@NAME` for a group"),
  read_only_users: z.array(z.string()),
  denied_users: z
    .array(z.string())
    .optional()
    .describe("the users who are shut out, whatever their groups give"),
  smb_access: z
    .array(grant)
    .optional()
    .describe("the users who can open the share by SMB, as a result of all these settings and their groups"),
  clients: z
    .array(z.string())
    .describe(
      "addresses and networks that are allowed to connect by every protocol that the share offers; an empty list allows all clients",
    ),
  smb_clients: z.array(z.string()).describe("the list for SMB"),
  nfs_clients: z.array(z.string()).describe("the list for NFS"),
  direct_clients: z
    .array(z.string())
    .optional()
    .describe("the clients of `microceph connect` whose keys reach the share, regardless of its settings"),
  other_exports: z
    .array(z.object({ pseudo_path: z.string(), clients: z.array(z.string()), read_only: z.boolean() }))
    .optional()
    .describe(
      "the NFS exports that reach the share, regardless of its settings; an empty `clients` allows all clients",
    ),
  quota_bytes: z.number().nullable(),
  used_bytes: z.number().nullable().describe("the space that the share uses; null if Ceph did not answer"),
  used_at: z
    .string()
    .optional()
    .describe(
      "when `used_bytes` was read, if that was before this request; the total of all shares is the same since",
    ),
  time_machine: z.boolean(),
  may_be_home: z
    .boolean()
    .optional()
    .describe("true if the share may be the home folder of a present or former user"),
  erasure_pool: z.string().optional().describe("the pool of new files, if it is erasure-coded"),
  expect_mass_changes: expectMassChanges,
  recycle_bin: z
    .object({
      seconds: z.int().describe("how long the bin keeps a file"),
      bytes: z.number().nullable().describe("null until the bin has been measured"),
      grace: z
        .object({ seconds: z.int().nullable().describe("null if nothing expires"), until: time })
        .optional()
        .describe("the longer time that still applies, because a shorter time has not been confirmed"),
    })
    .optional(),
  last_import: z
    .object({ state: job.shape.state, at: time, job: z.string(), node: z.string() })
    .optional()
    .describe("`at` is the import's end, or its start while it is running"),
  suggested_keep: z
    .string()
    .optional()
    .describe("a snapshot policy that suits the share better than its current one"),
  endpoints: z.array(shareEndpoint),
  gateways_fail_over: z
    .boolean()
    .describe("whether another host takes over at the same address if a gateway fails"),
  failover_needs: z
    .array(failoverNeed)
    .optional()
    .describe("what the cluster lacks for that; absent if nothing is missing"),
});
export type ShareRow = Shape<typeof shareRow>;

export const createShareRequest = z.strictObject({
  name: shareName,
  smb: flag("offer the share by SMB; SMB is the default if neither `smb` nor `nfs` is set"),
  nfs: flag("offer the share by NFS"),
  writer: writer
    .optional()
    .describe(
      "the protocol that has write access if the share is offered by both SMB and NFS (default: smb)",
    ),
  squash: squash.optional(),
  fs: fileSystem.optional().describe("the file system, which is created if necessary"),
  users: userNames.describe(
    "users, and groups as `@NAME`, who get read-write access (default: the users who exist now, unless read-only users are given or the share takes over existing files)",
  ),
  read_only_users: userNames,
  denied_users: deniedUsers,
  all_users: allUsers,
  preselected: z
    .boolean()
    .optional()
    .describe(
      "the users are only a form's suggestion, so refuse the request if the share would take over existing files",
    ),
  clients: clients
    .default([])
    .describe(
      "addresses and networks that are allowed to connect by either protocol, or `*` for all clients; NFS requires this list or `nfs_clients`",
    ),
  smb_clients: protocolClients("SMB"),
  nfs_clients: protocolClients("NFS"),
  quota_bytes: quota
    .nullable()
    .optional()
    .describe("null for no quota (default: none, or up to half of the free space with `time_machine`)"),
  time_machine: flag("offer the share to macOS as a backup target"),
  recycle_seconds: recycleSeconds
    .nullable()
    .optional()
    .describe(
      "keep the files that SMB clients delete for this long; null for no recycle bin (default: as in the removed share whose files this share takes over, or else `default_recycle_seconds`)",
    ),
  default_recycle_seconds: recycleSeconds.optional().describe("see `recycle_seconds` (default: seven days)"),
  erasure,
  consent: z.boolean().optional().describe("accept the hosts that `erasure` needs"),
  new_user: newUser
    .optional()
    .describe("a user who is added with the share; the user is not added if the share is refused"),
  vip: virtualIpChoice("dhcp", "auto", "none")
    .optional()
    .describe(
      "give the cluster this virtual IP, so that shares stay available at the same address when a host fails: an address, `dhcp`, `auto` or `none` (default: a cluster without any gateway leases an address if a DHCP server answers)",
    ),
  confirmed: z
    .boolean()
    .optional()
    .describe(
      "agree to fail over a share that another site mirrors to this site, which pauses that mirroring",
    ),
});
export type CreateShareRequest = Shape<typeof createShareRequest>;

export const setShareRequest = z.strictObject({
  smb: z.boolean().optional(),
  nfs: z.boolean().optional(),
  writer: writer.optional(),
  squash: squash.optional(),
  consent: z
    .boolean()
    .optional()
    .describe(
      "accept that the files of NFS clients lose their owners and modes, or are renamed, and the hosts that `erasure` needs. Without `writer`, `squash` and `erasure`: apply a shorter `recycle_seconds` now instead of after seven days",
    ),
  all_users: allUsers,
  add_users: userNames.describe("users who get read-write access"),
  add_read_only_users: userNames.describe("users who get read-only access"),
  remove_users: userNames.describe(
    "users to remove from the share's read-write and read-only lists; refused if they would still have access",
  ),
  deny_users: deniedUsers,
  inherit_users: z
    .array(userOrGroup)
    .max(500)
    .optional()
    .describe("users to remove from all three lists, so that their groups and `all_users` decide"),
  clients: clients
    .min(1)
    .optional()
    .describe(
      "the new list of addresses and networks that are allowed to connect by either protocol, or `*` for all clients",
    ),
  smb_clients: protocolClients("SMB"),
  nfs_clients: protocolClients("NFS"),
  quota_bytes: quota.nullable().optional().describe("the maximum size of the share; null removes the quota"),
  time_machine: z
    .boolean()
    .optional()
    .describe("turning it on gives a share without a quota the default quota, unless `quota_bytes` is set"),
  expect_mass_changes: expectMassChanges,
  recycle_seconds: recycleSeconds.nullable().optional().describe("null turns the recycle bin off"),
  erasure,
});
export type SetShareRequest = Shape<typeof setShareRequest>;

export const removeShareRequest = z.strictObject({
  delete_files: flag(
    "also delete all files of the share; this also works for a share that was removed earlier",
  ),
  confirmed: flag("agree to delete all its files"),
  instance: expectedInstance,
});

/** The result of the jobs that change a share. */
const shareChange = z.object({
  name: z.string(),
  /** False if the SMB gateway has not confirmed the change yet. */
  applied: z.boolean(),
  unchanged: unchangedFlag,
});
export type ShareChange = Shape<typeof shareChange>;

/** The result of the job that creates home folders. */
const createdHomes = z.object({
  homes: z.array(z.object({ user: z.string(), share: z.string() })),
  unchanged: unchangedFlag,
});
export type CreatedHomes = Shape<typeof createdHomes>;

const removedShare = z.object({ name: z.string(), fs: z.string(), used_bytes: z.number().nullable() });
export type RemovedShare = Shape<typeof removedShare>;

const shareParams = z.strictObject({ name: shareName });

const shareSession = z.object({
  protocol,
  address: z.string().describe("the client's IP address"),
  users: z.array(z.string()).describe("empty for NFS"),
  shares: z.array(z.string()).describe("empty for NFS, whose gateway does not report them"),
  open_files: z
    .object({
      count: z.int(),
      listed: z
        .array(z.object({ share: z.string(), path: z.string(), writing: z.boolean() }))
        .describe("the first of the files and directories, beginning with those that are open for writing"),
    })
    .nullable()
    .describe("null for NFS, whose gateway does not report them"),
});
export type ShareSession = Shape<typeof shareSession>;

export const shareUsage = z.object({
  name: z.string(),
  fs: z.string(),
  used_bytes: z.number().describe("the size of the share's files, including its recycle bin"),
  quota_bytes: z.number().nullable(),
  recycle_bin_bytes: z.number(),
  snapshots: z.int().describe("the number of snapshots that contain the share"),
  fs_snapshot_bytes: z
    .number()
    .nullable()
    .describe("an estimate of the data that only snapshots hold in the whole file system; null if unknown"),
  path: z.string().describe("the folder that the next fields describe; empty for the whole share"),
  bytes: z.number(),
  entries: z
    .array(z.object({ path: z.string(), depth: z.int(), bytes: z.number(), is_folder: z.boolean() }))
    .describe(
      "the folder's largest entries; a large folder is followed by its own largest entries, one level deeper",
    ),
  other_bytes: z.number().describe("the size of the folder's remaining entries"),
  complete: z.boolean().describe("false if the folder has too many entries to read them all"),
});
export type ShareUsage = Shape<typeof shareUsage>;

export const shareEndpoints = {
  shares: {
    summary: "The shares, with their usage and whether clients can reach them",
    reply: z.array(shareRow),
  },
  share: {
    summary: "One share, with its usage and whether clients can reach it",
    params: shareParams,
    reply: shareRow,
  },
  shareUsage: {
    summary:
      "What takes the space in a share: its largest folders and files, its recycle bin and its snapshots",
    params: shareParams,
    query: z.object({ path: listedDirectory }),
    reply: shareUsage,
  },
  shareSessions: {
    summary: "The SMB and NFS clients that are connected to this node",
    reply: z.array(shareSession),
  },
  createShare: {
    summary:
      "Create a share, and the file system and gateways that it needs. The job's result is {name, applied}",
    body: createShareRequest,
    result: shareChange,
  },
  setShare: {
    summary: "Change a share; omitted fields are unchanged. The job's result is {name, applied}",
    params: shareParams,
    body: setShareRequest,
    result: shareChange,
  },
  renameShare: {
    summary:
      "Change the name by which clients reach a share; its files, snapshots and backups stay. The job's result is {name, applied}",
    params: shareParams,
    body: z.strictObject({
      new_name: shareName,
      consent: flag("accept that the connected clients are disconnected"),
    }),
    result: shareChange,
  },
  removeShare: {
    summary: "Remove a share; its files are kept by default. The job's result is {name, applied}",
    params: shareParams,
    body: removeShareRequest,
    result: shareChange,
  },
  formerShares: {
    summary: "The removed shares whose files are still kept",
    reply: z.array(removedShare),
  },
  repairShare: {
    summary:
      "Make files that were copied into a share by hand usable for its clients. The job's result is {checked, repaired, renamed}",
    params: shareParams,
    body: z.strictObject({
      consent: flag("accept that files lose their owners and modes, and may be renamed"),
    }),
    result: repairCounts,
  },
  emptyRecycleBin: {
    summary: "Delete the files in a share's recycle bin",
    params: shareParams,
    body: z.strictObject({ confirmed: flag("agree to delete these files"), instance: expectedInstance }),
    result: z.object({ name: z.string(), unchanged: unchangedFlag }),
  },
  undeleteFile: {
    summary: "Move a file or folder out of a share's recycle bin, without replacing anything",
    params: shareParams,
    body: z.strictObject({ path: listedDirectory.unwrap().describe("the path in the recycle bin") }),
    reply: z.object({
      name: z.string(),
      restored_to: z.string().describe("the former path, or a path beside it if that is taken"),
    }),
  },
  homeFolders: {
    summary: "Whether each user gets a private share",
    reply: z.object({ enabled: z.boolean() }),
  },
  setHomeFolders: {
    summary:
      "Turn home folders on or off. Turning them on creates the missing ones. The job's result is {homes: [{user, share}]}",
    body: z.strictObject({ enabled: z.boolean() }),
    result: createdHomes,
  },
} as const satisfies Record<string, Endpoint>;
