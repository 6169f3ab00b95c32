import { expect, it } from "vitest";
import { checkBucketRemoval } from "#features/access/s3/remove-bucket.ts";

const mib = 2 ** 20;
const measured = { count: 1, parts: 3, bytes: 18 * mib, last_activity: null };

it.each([
  [0, measured, /holds no objects, but 1 unfinished upload \(18.* MiB\)$/, "abort-uploads videos"],
  [2, measured, /holds 2 objects \(2.* MiB\) and 1 unfinished upload \(18.* MiB\)$/, "--delete-objects"],
  [2, undefined, /holds 20.* MiB, including 1 unfinished upload$/, "--delete-objects"],
])("names the unfinished upload beside %i objects", async (objects, uploads, message, hint) => {
  const usage = {
    "rgw.main": { num_objects: objects + 3, size_actual: (objects + 18) * mib },
    "rgw.multimeta": { num_objects: 1 },
  };
  const stats = { bucket: "videos", owner: "app", versioning: "off", object_lock_enabled: false, usage };
  await expect(
    checkBucketRemoval(
      async () => stats,
      "videos",
      false,
      async () => uploads,
    ),
  ).rejects.toMatchObject({
    code: "BUCKET_NOT_EMPTY",
    message: expect.stringMatching(message),
    hint: expect.stringContaining(hint),
  });
});
