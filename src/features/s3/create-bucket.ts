import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { AwsV4Signer } from "aws4fetch";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { S3Bucket, S3User } from "./contract.ts";
import type { S3Users } from "./s3-users.ts";

const gatewayMs = 30_000;

/**
 * Make a bucket as its owner would, for `radosgw-admin` makes none; asked again it changes nothing. Throws NOT_FOUND,
 * NAME_TAKEN, SERVICE_REFUSED.
 */
export async function createBucket(
  users: Pick<S3Users, "get" | "buckets">,
  { name, owner }: Pick<S3Bucket, "name" | "owner">,
  signal: AbortSignal,
): Promise<S3Bucket> {
  const { keys, endpoints } = await users.get(owner);
  const owned = async (): Promise<S3Bucket | undefined> =>
    (await users.buckets([`--uid=${owner}`])).find((one) => one.name === name);
  // A second PUT could reset the bucket's access rules.
  const there = await owned();
  if (there !== undefined) return there;
  const [key] = keys;
  if (key === undefined) {
    throw new MicrocephError(
      "NOT_FOUND",
      `${owner} has no key: create one with \`microceph s3 user key NAME --new\``,
    );
  }
  const refusals: string[] = [];
  for (const endpoint of endpoints) {
    const said = await put(`${endpoint}/${name}`, key, signal).catch(messageOf);
    if (said === "BucketAlreadyExists")
      throw new MicrocephError("NAME_TAKEN", `the bucket ${name} belongs to another user`, {
        hint: "Bucket names are shared by all users. Choose a different name.",
      });
    const made = await owned();
    if (made !== undefined) return made;
    refusals.push(`${endpoint}: ${said}`);
  }
  throw new MicrocephError(
    "SERVICE_REFUSED",
    `no gateway could create the bucket ${name} (${refusals.join("; ")})`,
    { hint: "Check the gateways with `microceph explain rgw`, then try again." },
  );
}

/** @returns S3's error code, or else the HTTP status */
async function put(url: string, key: S3User["keys"][number], signal: AbortSignal): Promise<string> {
  const { headers } = await new AwsV4Signer({
    ...{ url, method: "PUT", service: "s3", region: "default" },
    ...{ accessKeyId: key.access_key, secretAccessKey: key.secret_key },
  }).sign();
  const options = {
    method: "PUT",
    headers: Object.fromEntries(headers),
    agent: false,
    signal: AbortSignal.any([signal, AbortSignal.timeout(gatewayMs)]),
    // A gateway's certificate names a host, not this address. The request holds no secret, and Ceph confirms the outcome.
    rejectUnauthorized: false,
  };
  const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
    (url.startsWith("https:") ? https : http).request(url, options, resolve).on("error", reject).end();
  });
  return /<Code>(\w{1,64})<\/Code>/.exec(await text(answer))?.[1] ?? `HTTP ${answer.statusCode}`;
}
