// The web page uses this file too.
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import type { S3Bucket, S3BucketDetails } from "./contract.ts";

type Contents = Pick<S3Bucket, "objects" | "bytes" | "unfinished_uploads"> & Pick<S3BucketDetails, "uploads">;

/** Without the parts and the record of each unfinished upload, which Ceph counts as objects. Null if that is unknown. */
export function finishedObjects({
  objects,
  unfinished_uploads: records = 0,
  uploads,
}: Contents): number | null {
  if (records === 0) return objects;
  return uploads === undefined ? null : Math.max(0, objects - records - uploads.parts);
}

/** For example `2 objects (5 MiB) and 1 unfinished upload (18 MiB)`. */
export function contentsText(contents: Contents): string {
  const { bytes, uploads, unfinished_uploads: records = 0 } = contents;
  const objects = finishedObjects(contents);
  if (objects === null) return `${formatBytes(bytes)}, including ${counted(records, "unfinished upload")}`;
  const sized = (count: number, noun: string, size: number): string =>
    `${counted(count, noun)} (${formatBytes(size)})`;
  if (!uploads?.count) return sized(objects, "object", bytes);
  const unfinished = sized(uploads.count, "unfinished upload", uploads.bytes);
  if (objects === 0) return `no objects, but ${unfinished}`;
  return `${sized(objects, "object", Math.max(0, bytes - uploads.bytes))} and ${unfinished}`;
}
