// Uses JavaScript's S3 libraries as an application would: node s3-libraries.ts sdk|uploads TARGET_AS_JSON
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createReadStream, readFileSync, writeFileSync } from "node:fs";
import { Readable } from "node:stream";
import { PutObjectCommand, S3 } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import type { S3Target } from "./s3-clients.ts";

const { endpoint, accessKey, secretKey, bucket }: S3Target = JSON.parse(process.argv[3] ?? "");

function clientIn(region: string): S3 {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  return new S3({ endpoint, region, credentials, forcePathStyle: true, maxAttempts: 1 });
}

async function assertStored(s3: S3, object: { Bucket: string; Key: string }, data: Buffer): Promise<void> {
  const { Body } = await s3.getObject(object);
  assert(Body !== undefined && data.equals(await Body.transformToByteArray()), `${object.Key} differs`);
}

async function useSdk(): Promise<void> {
  const data = randomBytes(100_000);
  for (const region of ["us-east-1", "eu-central-1", "auto"]) {
    const s3 = clientIn(region);
    const Bucket = `${bucket}-${region}`;
    await s3.createBucket({ Bucket });
    await s3.putObject({ Bucket, Key: "stream", Body: Readable.from([data]), ContentLength: data.length });
    await s3.copyObject({ Bucket, Key: "copy", CopySource: `${Bucket}/stream` });
    await assertStored(s3, { Bucket, Key: "copy" }, data);
    await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: "stream" }, { Key: "copy" }] } });
    await s3.deleteBucket({ Bucket });
  }
}

/** Prints the outcome of each upload that the notice VERSION_FAULT is about. */
async function tryUploads(): Promise<void> {
  const region = "us-east-1";
  const s3 = clientIn(region);
  await s3.createBucket({ Bucket: bucket });
  writeFileSync("data.txt", randomBytes(6 * 2 ** 20));
  const data = readFileSync("data.txt");
  const { Client } = await import("minio");
  const { hostname: endPoint, port, protocol } = new URL(endpoint);
  const options = {
    endPoint,
    port: Number(port),
    useSSL: protocol === "https:",
    accessKey,
    secretKey,
    region,
  };
  const type = { "Content-Type": "text/plain" };
  async function presigned(
    Key: string,
    headers: Record<string, string>,
    signed: string[] = [],
  ): Promise<void> {
    const command = new PutObjectCommand({ Bucket: bucket, Key, ContentType: headers["Content-Type"] });
    const url = await getSignedUrl(s3, command, { signableHeaders: new Set(signed) });
    const reply = await fetch(url, { method: "PUT", headers, body: data });
    assert(reply.ok, await reply.text());
  }
  const uploads: Record<string, (key: string) => Promise<unknown>> = {
    presignedWithoutType: (key) => presigned(key, {}),
    presignedWithSignedType: (key) => presigned(key, type, ["content-type"]),
    minioPutObject: (key) => new Client(options).putObject(bucket, key, createReadStream("data.txt")),
    minioInParts: (key) =>
      new Client({ ...options, partSize: 5 * 2 ** 20 }).putObject(bucket, key, createReadStream("data.txt")),
    presignedWithType: (key) => presigned(key, type),
    minioFPutObject: (key) => new Client(options).fPutObject(bucket, key, "data.txt"),
    presignedWithAddedAcl: (key) => presigned(key, { "x-amz-acl": "public-read" }),
  };
  const outcomes: Record<string, string> = {};
  for (const [Key, upload] of Object.entries(uploads)) {
    outcomes[Key] = await upload(Key)
      .then(() => assertStored(s3, { Bucket: bucket, Key }, data))
      .then(
        () => "stored",
        (error: NodeJS.ErrnoException) =>
          /AccessDenied/.test(`${error.code} ${error}`) ? "denied" : String(error),
      );
  }
  process.stdout.write(JSON.stringify(outcomes));
}

await (process.argv[2] === "sdk" ? useSdk() : tryUploads());
