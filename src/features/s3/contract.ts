import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, type Shape, text } from "../../api/contract/shape.ts";
import { bucketName } from "./bucket-name.ts";

/** Whatever gateways take: `a@b.c`, `TENANT$USER`, with blanks and letters of any script. */
const s3UserName = z
  .string()
  .min(1, "it takes a name")
  .max(255, "it takes at most 255 characters")
  .refine(
    (name) => !/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(name) && name.trim() !== "",
    "it takes characters that can be seen",
  );
const s3UserParams = z.strictObject({ user: s3UserName });
const s3KeyRequest = z.strictObject({
  type: z
    .enum(["s3", "swift"])
    .default("s3")
    .describe("`s3`: one more key; `swift`: another instead of the one that was there"),
});

export const s3User = z.object({
  name: text,
  display_name: text,
  keys: z.array(z.object({ access_key: text, secret_key: text })),
  /** Of its subuser `USER:swift`. */
  swift_keys: z.array(z.object({ user: text, secret_key: text })).default([]),
  /** Where gateways are reached. */
  endpoints: z.array(z.string()),
});
export type S3User = Shape<typeof s3User>;
const s3UserRow = z.object({ name: text });
export type S3UserRow = Shape<typeof s3UserRow>;

const s3Bucket = z.object({ name: text, owner: text, objects: z.int(), bytes: z.int() });
export type S3Bucket = Shape<typeof s3Bucket>;

export const s3Endpoints = {
  s3Users: {
    summary: "S3 users",
    reply: z.array(s3UserRow),
  },
  createS3User: {
    summary: "Make an S3 user with a key",
    body: z.strictObject({
      name: s3UserName,
      display_name: z.string().min(1).max(128).optional(),
      swift: flag("with a key for Swift, too"),
    }),
    reply: s3User,
  },
  s3User: {
    summary: "An S3 user with its keys, and where gateways are reached",
    params: s3UserParams,
    reply: s3User,
  },
  createS3Key: {
    summary: "Give an S3 user one more key, or another for Swift",
    params: s3UserParams,
    body: s3KeyRequest,
    reply: s3User,
  },
  removeS3User: {
    summary:
      "Remove an S3 user; one that has buckets only with all that is in them; the job's result: {name}",
    params: s3UserParams,
    body: z.strictObject({
      purge_data: flag("with its buckets and all that is in them"),
    }),
  },
  s3Buckets: {
    summary: "Buckets with their owners and sizes",
    reply: z.array(s3Bucket),
  },
  createS3Bucket: {
    summary: "Make a bucket for an S3 user; one that the user has already stays as it is",
    body: z.strictObject({
      name: z.string().regex(bucketName.pattern, bucketName.rule),
      owner: s3UserName,
    }),
    reply: s3Bucket,
  },
} as const satisfies Record<string, Endpoint>;
