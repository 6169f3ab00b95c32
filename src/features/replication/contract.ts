import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { type Shape, text } from "../../api/contract/shape.ts";
import { plainName } from "../../ids/label.ts";

/** Names of sites, as MicroCeph has them. */
export const siteName = z
  .string()
  .regex(/^[a-z0-9]{1,63}$/, "a site's name is 1 to 63 lower-case letters and digits")
  .refine((one) => !["ceph", "ganesha", "radosgw"].includes(one), "that name is reserved");

export const exportRequest = z.strictObject({
  remote: siteName.describe("what the other site is called here"),
});
const exportReply = z.object({
  remote: z.string(),
  token: z.string().describe("for `remote import` at that site; it has a key in it, of its own rights only"),
});
export type ExportReply = Shape<typeof exportReply>;

const remoteParams = z.strictObject({ name: siteName });
export const importRequest = z.strictObject({
  token: z.string().min(1).max(8192),
  local_name: siteName.describe("what this site is called there: it must be what the token was made for"),
});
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
  skip_auto_enable: z.boolean().default(false).describe("images that have no journal are left as they are"),
});
export const disableReplicationRequest = z.strictObject({
  ...resource,
  confirmed: z.boolean().default(false).describe("confirm that the other site deletes its copies"),
});
export const configureReplicationRequest = z.strictObject({ pool: poolName, image: imageName, schedule });
export const resyncRequest = z.strictObject({
  ...resource,
  confirmed: z.boolean().default(false).describe("what was written here alone is lost"),
});
export const siteRequest = z.strictObject({
  remote: siteName,
  force: z.boolean().default(false).describe("also where the other site has not handed over"),
});
const replicationQuery = z.strictObject({ pool: poolName.optional() });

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

export const replicationEndpoints = {
  exportCluster: {
    summary: "A token with which another site mirrors images with this one",
    body: exportRequest,
    reply: exportReply,
  },
  remotes: {
    summary: "Sites that this one reaches, or that were given a key of it",
    reply: z.array(remoteRow),
  },
  importRemote: {
    summary: "Add another site by its token",
    params: remoteParams,
    body: importRequest,
    reply: remoteRow,
  },
  removeRemote: {
    summary: "Forget a site, and take back the key that it was given",
    params: remoteParams,
    reply: remoteRow,
  },
  replication: {
    summary: "Pools that are mirrored, with their images",
    query: replicationQuery,
    reply: z.array(replicatedPool),
  },
  enableReplication: {
    summary: "Mirror a pool, or one image, with another site",
    body: enableReplicationRequest,
    reply: replicatedPool,
  },
  disableReplication: {
    summary: "Stop mirroring a pool or one image",
    body: disableReplicationRequest,
    reply: z.object({ pool: z.string() }),
  },
  configureReplication: {
    summary: "How often a snapshot of an image is mirrored",
    body: configureReplicationRequest,
    reply: replicatedPool,
  },
  resyncReplication: {
    summary: "Copy images anew from the other site",
    body: resyncRequest,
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
} as const satisfies Record<string, Endpoint>;
