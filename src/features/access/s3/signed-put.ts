import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { AwsV4Signer } from "aws4fetch";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import type { S3User } from "./contract.ts";

type S3Key = S3User["keys"][number];

const gatewayTimeoutMs = 30_000;

/** The key with which the cluster acts for a user where `radosgw-admin` has no command. Throws NOT_FOUND. */
export function keyOf(name: string, { keys: [key] }: Pick<S3User, "keys">): S3Key {
  if (key !== undefined) return key;
  throw new MicrocephError("NOT_FOUND", `the S3 user ${name} has no key`, {
    hint: say`create a key${withCommand("open", { words: ["s3", "user", "key", name, "--new"] })}, then try again`,
  });
}

/** Sends a PUT request to an S3 gateway. Returns S3's error code, or else the HTTP status, as in `HTTP 200`. */
export async function signedPut(
  { url, key, body }: { readonly url: string; readonly key: S3Key; readonly body?: string },
  signal: AbortSignal,
): Promise<string> {
  const { headers } = await new AwsV4Signer({
    url,
    method: "PUT",
    service: "s3",
    region: "default",
    accessKeyId: key.access_key,
    secretAccessKey: key.secret_key,
  }).sign();
  const options = {
    method: "PUT",
    headers: Object.fromEntries(headers),
    agent: false,
    signal: AbortSignal.any([signal, AbortSignal.timeout(gatewayTimeoutMs)]),
    // A gateway's certificate names a host, not this address. The request holds no secret, and Ceph confirms the outcome.
    rejectUnauthorized: false,
  };
  const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
    (url.startsWith("https:") ? https : http).request(url, options, resolve).on("error", reject).end(body);
  });
  return /<Code>(\w{1,64})<\/Code>/.exec(await text(answer))?.[1] ?? `HTTP ${answer.statusCode}`;
}
