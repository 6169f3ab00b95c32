import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { job } from "#api/contract/jobs.ts";
import {
  certificateFields,
  disableServiceRequest,
  placedReport,
  placementRequest,
  port,
} from "#api/contract/services.ts";
import { flag, nodeReference, type Shape, text, unchangedFlag } from "#api/contract/shape.ts";
import { storageFields, storageSummary } from "#features/storage/pools/storage-contract.ts";
import { ipAddress } from "#ids/address.ts";
import { bucketName } from "./bucket-name.ts";

/** Any name that the gateways accept, including spaces and letters of any script. */
const printableName = z
  .string()
  .min(1, "must not be empty")
  .max(255, "must have at most 255 characters")
  .refine(
    (name) => !/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(name) && name.trim() !== "",
    "must consist of printable characters",
  );
/** Such as `alice`, `a@b.c` or `TENANT$USER`. */
const s3UserName = printableName.refine(
  (name) => !/^(?:[^$]*\$){1,2}$/.test(name),
  "must name a user after `$`, as in TENANT$USER",
);
const s3UserParams = z.strictObject({ user: s3UserName });
const s3KeyRequest = z.strictObject({
  type: z.enum(["s3", "swift"]).default("s3").describe("`s3`: add an S3 key; `swift`: replace the Swift key"),
});

export const s3User = z.object({
  name: text,
  display_name: text,
  keys: z.array(z.object({ access_key: text, secret_key: text })).describe("the newest key comes last"),
  /** The keys of the subuser `USER:swift`. */
  swift_keys: z.array(z.object({ user: text, secret_key: text })).default([]),
  /** The URLs at which S3 is served. */
  endpoints: z.array(z.string()),
  http_endpoints: z
    .array(z.string())
    .optional()
    .describe("the unencrypted URLs, if the gateways serve HTTP besides the HTTPS of `endpoints`"),
  authority: z
    .array(z.string())
    .optional()
    .describe(
      "the lines of the PEM certificate that clients must trust, if the gateways use the cluster's certificate authority",
    ),
});
export type S3User = Shape<typeof s3User>;
const s3UserRow = z.object({ name: text });
export type S3UserRow = Shape<typeof s3UserRow>;

export const s3Bucket = z.object({
  name: text,
  tenant: text.optional().describe("omitted if the owner belongs to no tenant"),
  owner: text,
  objects: z
    .int()
    .describe("includes earlier versions, and the parts and the record of each unfinished upload"),
  bytes: z.int(),
  unfinished_uploads: z.int().optional().describe("omitted if there are none"),
  quota_bytes: z.number().nullish().describe("a list omits this if there is no limit"),
  quota_objects: z.number().nullish().describe("a list omits this if there is no limit"),
});
export type S3Bucket = Shape<typeof s3Bucket>;
export const createdBucket = s3Bucket.extend({ unchanged: unchangedFlag });
export type CreatedBucket = Shape<typeof createdBucket>;
export const measuredUploads = z.object({
  count: z.int(),
  parts: z.int(),
  bytes: z.int(),
  last_activity: text.nullable().describe("when an upload last began or received a part"),
});
export type MeasuredUploads = Shape<typeof measuredUploads>;
const instance = z.string().max(256).optional();
const s3BucketDetails = s3Bucket.extend({
  instance: instance.describe("distinguishes the bucket from earlier and later buckets with its name"),
  uploads: measuredUploads.optional().describe("the unfinished uploads, if a gateway has measured them"),
  versioning: z.enum(["off", "enabled", "suspended", "unknown"]),
  quota_bytes: z.number().nullable(),
  quota_objects: z.number().nullable(),
});
export type S3BucketDetails = Shape<typeof s3BucketDetails>;
/** `NAME` or `TENANT/NAME`. Swift creates buckets whose names S3 would refuse. */
const s3BucketParams = z.strictObject({
  bucket: printableName.regex(/^(?:[^/]+\/)?[^/]+$/, "must be NAME or TENANT/NAME"),
});
const bucketChange = z.strictObject({
  versioning: z
    .boolean()
    .optional()
    .describe("keep the earlier versions of objects (default: the current setting)"),
  quota_bytes: z.int().positive().nullable().optional().describe("null: no limit; omitted: unchanged"),
  quota_objects: z.int().positive().nullable().optional().describe("null: no limit; omitted: unchanged"),
});
export type BucketChange = Shape<typeof bucketChange>;

export const enableGatewayRequest = placementRequest.extend({
  port: port
    .optional()
    .describe(
      "HTTP port (default: the current port, or 80 if none is set). With a certificate, HTTP is off unless you set this port",
    ),
  https: z
    .boolean()
    .optional()
    .describe(
      "also serve HTTPS, with a certificate from the cluster's certificate authority unless the gateways have one",
    ),
  ssl_port: port.optional().describe("HTTPS port; omitted: unchanged, initially 443"),
  ssl: z
    .boolean()
    .optional()
    .describe(
      "false: serve only HTTP; true: serve HTTPS with the given or the current certificate, and HTTP only at `port`",
    ),
  bind_address: ipAddress
    .optional()
    .describe(
      "address at which the gateway of the single member in `targets`, or of this node, accepts clients (default: all addresses; with `count` or `https`, unchanged)",
    ),
  ...certificateFields.partial().shape,
  ...storageFields,
});
export const certificateRequest = certificateFields.extend({
  node: nodeReference
    .optional()
    .describe(
      "member whose gateway gets the certificate (default: this node's gateway if it has its own certificate, otherwise all that use the common one)",
    ),
});

export const s3Endpoints = {
  gateways: {
    summary: "Configured S3 gateways, and where they run",
    reply: placedReport,
  },
  planGatewayStorage: {
    summary: "Preview where the first S3 gateway would keep its data; nothing is changed",
    body: z.strictObject(storageFields),
    reply: z.object({
      storage: storageSummary.optional(),
      notes: z.array(z.string()).optional().describe("remarks about pools that exist already"),
    }),
  },
  enableGateway: {
    summary:
      "Enable S3 gateways, and wait until they accept clients. With `targets`, the ports and the certificate apply only to those members. Job result: PlacedReport",
    body: enableGatewayRequest,
    result: placedReport,
  },
  disableGateway: {
    summary: "Stop S3 gateways on these members, and wait until they have stopped. Job result: PlacedReport",
    body: disableServiceRequest,
    result: placedReport,
  },
  setGatewayCertificate: {
    summary: "Replace the certificate of the gateways, one at a time. Job result: PlacedReport",
    body: certificateRequest,
    result: placedReport,
  },
  s3Users: {
    summary: "S3 users",
    reply: z.array(s3UserRow),
  },
  createS3User: {
    summary: "Create an S3 user with a key",
    body: z.strictObject({
      name: s3UserName,
      display_name: z.string().min(1).max(128).optional(),
      swift: flag("also create a Swift key"),
    }),
    reply: s3User,
  },
  s3User: {
    summary: "An S3 user with its keys and the gateway endpoints",
    params: s3UserParams,
    reply: s3User,
  },
  createS3Key: {
    summary: "Add an S3 key to a user, or replace the user's Swift key",
    params: s3UserParams,
    body: s3KeyRequest,
    reply: s3User,
  },
  removeS3Key: {
    summary: "Remove an S3 key of a user who has another key; clients that use the key lose access",
    params: s3UserParams,
    body: z.strictObject({ access_key: printableName }),
    reply: s3User,
  },
  removeS3User: {
    summary: "Remove an S3 user; if the user owns buckets, purge_data is required. Job result: {name}",
    params: s3UserParams,
    body: z.strictObject({
      purge_data: flag("also delete the user's buckets and all their objects"),
    }),
    result: s3UserRow,
  },
  s3Buckets: {
    summary: "Buckets with their owners and sizes",
    reply: z.array(s3Bucket),
  },
  createS3Bucket: {
    summary: "Create a bucket for an S3 user; if the user already owns it, nothing changes",
    body: z.strictObject({
      name: z.string().regex(bucketName.pattern, bucketName.rule),
      owner: s3UserName,
      set_up: flag(
        "also start the gateways and create the owner if they are missing. The reply is then a job, whose result is the bucket",
      ),
      vip: z
        .literal("none")
        .optional()
        .describe(
          "with `set_up`, a cluster without any gateway leases a virtual IP if a DHCP server answers, unless this is `none`",
        ),
    }),
    reply: z.union([createdBucket, job]),
  },
  s3Bucket: {
    summary: "A bucket with its size, versioning and quota",
    params: s3BucketParams,
    reply: s3BucketDetails,
  },
  configureS3Bucket: {
    summary: "Change the versioning or the quota of a bucket",
    params: s3BucketParams,
    body: bucketChange,
    reply: s3BucketDetails.extend({ unchanged: unchangedFlag }),
  },
  abortS3Uploads: {
    summary: "Delete the parts of a bucket's unfinished uploads",
    params: s3BucketParams,
    body: z.strictObject({ confirmed: flag("agree that an upload which is still running fails") }),
    reply: z.object({ aborted: z.int() }),
  },
  removeS3Bucket: {
    summary: "Remove a bucket; a bucket with objects requires purge_data. Job result: {name}",
    params: s3BucketParams,
    body: z.strictObject({
      purge_data: flag("also delete all objects and their earlier versions"),
      instance: instance.describe("the bucket's `instance`; another bucket with this name is then refused"),
    }),
    result: z.object({ name: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
