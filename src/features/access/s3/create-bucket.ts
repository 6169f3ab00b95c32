import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import type { CreatedBucket, S3Bucket } from "./contract.ts";
import type { S3Users } from "./s3-users.ts";
import { keyOf, signedPut } from "./signed-put.ts";

/**
 * Creates a bucket with its owner's key, because `radosgw-admin` cannot create buckets. Idempotent. Throws NOT_FOUND,
 * NAME_TAKEN, SERVICE_REFUSED.
 */
export async function createBucket(
  users: Pick<S3Users, "get" | "buckets">,
  { name, owner }: Pick<S3Bucket, "name" | "owner">,
  signal: AbortSignal,
): Promise<CreatedBucket> {
  const user = await users.get(owner);
  const owned = async (): Promise<S3Bucket | undefined> =>
    (await users.buckets([`--uid=${owner}`])).find((one) => one.name === name);
  // A second PUT could reset the bucket's access rules.
  const existing = await owned();
  if (existing !== undefined) return { ...existing, unchanged: true };
  const key = keyOf(owner, user);
  const refusals: string[] = [];
  for (const endpoint of user.endpoints) {
    const answer = await signedPut({ url: `${endpoint}/${name}`, key }, signal).catch(messageOf);
    if (answer === "BucketAlreadyExists") throw bucketTaken(name);
    const created = await owned();
    if (created !== undefined) return created;
    refusals.push(`${endpoint}: ${answer}`);
  }
  throw new MicrocephError(
    "SERVICE_REFUSED",
    `no gateway could create the bucket ${name} (${refusals.join("; ")})`,
    { hint: say`check the gateways${withCommand("explain", { subject: "rgw" })}, then try again` },
  );
}

export function bucketTaken(name: string): MicrocephError {
  return new MicrocephError("NAME_TAKEN", `the bucket ${name} belongs to another user`, {
    hint: "Bucket names are shared by all users. Choose a different name.",
  });
}
