// The record of a share's last check for a mass change.

import { gunzipSync, gzipSync } from "node:zlib";
import { z } from "zod";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { jsonIn } from "#ids/json.ts";
import { noTrend, type Trend, trendSchema } from "./trend.ts";

/** The monitors refuse a value of more than 64 KiB. */
const longestValue = 60_000;

export const sampledFile = z.object({
  path: z.string(),
  inodes: z.array(z.number()),
  size: z.number(),
  ctime: z.number(),
  digest: z.string(),
  /** Earlier versions draw all files with equal probability, and record no weight. */
  weight: z.number().default(0),
});
export const sampleSchema = z.object({
  files: z.array(sampledFile),
  total: z.number(),
  bytes: z.number().default(0),
});
const checkSchema = z.object({
  path: z.string(),
  at: z.number(),
  sample: sampleSchema,
  trend: trendSchema,
  /** Whether the share had a change that was neither restored nor released. */
  wasDamaged: z.boolean().default(false),
});
export type Check = z.output<typeof checkSchema>;

/** The monitors store the last check, because it has the names of files, and must be writable in a full cluster. */
export const samplePrefix = "microceph/share-samples/";

export function sampleKey(shareId: string): string {
  return `${samplePrefix}${shareId}`;
}

export function decode(stored: string | undefined, { path }: Share): Check | undefined {
  if (stored === undefined) return undefined;
  const check = checkSchema.safeParse(jsonIn(gunzipSync(Buffer.from(stored, "base64")).toString())).data;
  if (check?.path !== path) return undefined;
  for (const file of check.sample.files) file.weight ||= check.sample.total / check.sample.files.length;
  return check;
}

/** A sample with very long names is thinned out until it fits. */
export function encode(check: Check): string {
  const text = gzipSync(JSON.stringify(check)).toString("base64");
  if (text.length <= longestValue || check.sample.files.length <= 1) return text;
  const files = check.sample.files.flatMap((file, at) =>
    at % 2 === 0 ? { ...file, weight: 2 * file.weight } : [],
  );
  return encode({ ...check, sample: { ...check.sample, files } });
}

/** The losses that the owner has dealt with do not count towards the next change. */
export function continuedTrend(last: Check | undefined, isDamaged: boolean): Trend {
  const isSettled = last === undefined || ((last.wasDamaged || last.trend.reported !== null) && !isDamaged);
  return isSettled ? noTrend : last.trend;
}
