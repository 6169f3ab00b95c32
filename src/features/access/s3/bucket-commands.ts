import { InvalidArgumentError } from "commander";
import type { Job } from "#api/contract/jobs.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { confirmOption, requireConfirmation } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { bytes as bytesText, warningLines } from "#cli/render/words.ts";
import { leaseText } from "#cli/service-commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { hasStartedJob } from "#features/outcomes.ts";
import { byteSize } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import { finishedObjects } from "./bucket-contents.ts";
import { qualifiedName } from "./bucket-name.ts";
import type { CreatedBucket, S3Bucket, S3BucketDetails } from "./contract.ts";
import { versioningWarning } from "./versioning-warning.ts";

const nameHelp = "bucket name; for a bucket of a tenant, write TENANT/NAME";

export const bucketCommands: CliCommand[] = [
  command("s3 bucket", "Manage the buckets of all users"),

  command(
    "s3 bucket create",
    "Create a bucket for a user; the first bucket also starts S3 and adds that user",
  )
    .argument("<name>", "bucket name")
    .requiredOption("--owner <user>", "user who owns the bucket (see `microceph s3 user list`)")
    .option("--no-vip", "do not lease a virtual IP for the cluster's first gateway")
    .run(async (session, name, options) => {
      const { client, printDetails } = session;
      const { owner } = options;
      const isFirst = (await client.gateways()).wanted === null;
      const setup = isFirst
        ? { set_up: true, vip: "vip" in options && options.vip === false ? ("none" as const) : undefined }
        : {};
      const reply = await client.createS3Bucket({ name, owner, ...setup });
      const created = hasStartedJob("createS3Bucket", reply)
        ? (await session.finish(reply as Job<CreatedBucket>)).result
        : reply;
      await printDetails(
        { name, owner },
        (clean) => `Bucket ${clean.name} is ready and belongs to ${clean.owner}.\n`,
        () => created,
      );
      if (isFirst) session.tell((await client.ingress()).wanted, leaseText);
    }),

  command("s3 bucket list", "List the buckets with their owners and sizes").list(({ client, print }) =>
    print(client.s3Buckets(), bucketTable),
  ),

  command("s3 bucket show", "Show a bucket's size, versioning and quota")
    .argument("<name>", nameHelp)
    .run(({ client, print }, bucket) => print(client.s3Bucket({ bucket }), bucketText)),

  command("s3 bucket set", "Change a bucket's versioning or quota")
    .argument("<name>", nameHelp)
    .option("--versioning <state>", "keep the earlier versions of overwritten and deleted objects", [
      "on",
      "off",
    ])
    .option(
      "--quota <size>",
      "maximum total size of the objects, such as 500GiB, or none; G and GB also mean GiB",
      parseQuota,
    )
    .option("--max-objects <count>", "maximum number of objects, or none", parseObjectLimit)
    .run(async ({ client, printDetails, tell }, bucket, { versioning, quota, maxObjects }) => {
      if (versioning === undefined && quota === undefined && maxObjects === undefined) {
        throw new MicrocephError("USAGE", "specify at least one of --versioning, --quota and --max-objects");
      }
      const request = {
        bucket,
        versioning: versioning === undefined ? undefined : versioning === "on",
        quota_bytes: quota === "none" ? null : quota,
        quota_objects: maxObjects === "none" ? null : maxObjects,
      };
      await printDetails(client.configureS3Bucket(request), bucketText);
      if (versioning === "on") tell([versioningWarning], warningLines);
    }),

  command(
    "s3 bucket abort-uploads",
    "Delete the parts of a bucket's unfinished uploads, which count towards its quota",
  )
    .argument("<name>", nameHelp)
    .option(confirmOption, "agree that an upload which is still running fails")
    .run(({ client, print }, bucket, { yesIReallyMeanIt: confirmed }) =>
      print(
        client.abortS3Uploads({ bucket, confirmed }),
        ({ aborted }) => `Deleted ${counted(aborted, "unfinished upload")}. No object was changed.\n`,
      ),
    ),

  command("s3 bucket remove", "Remove a bucket")
    .argument("<name>", nameHelp)
    .option("--delete-objects", "also delete all objects in the bucket, and their earlier versions")
    .option(confirmOption, "agree to delete all its objects")
    .run(({ client, printResult }, bucket, { deleteObjects, yesIReallyMeanIt }) => {
      if (deleteObjects)
        requireConfirmation(yesIReallyMeanIt, `this deletes all objects in the bucket ${bucket} permanently`);
      return printResult(
        client.removeS3Bucket({ bucket, purge_data: deleteObjects }),
        () => `Removed bucket ${bucket}.\n`,
      );
    }),
];

function parseQuota(text: string): number | "none" {
  if (text.trim().toLowerCase() === "none") return "none";
  const bytes = byteSize(text) ?? 0;
  // A smaller size almost certainly lacks its unit, and would stop all uploads.
  if (bytes >= 2 ** 20 && Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError("Specify a size from 1M to 7P with its unit, such as 500G, or 'none'.");
}

function parseObjectLimit(text: string): number | "none" {
  if (text.trim().toLowerCase() === "none") return "none";
  if (/^[1-9]\d{0,14}$/.test(text.trim())) return Number(text);
  throw new InvalidArgumentError("Specify a whole number above 0, such as 100000, or 'none'.");
}

const versioningTexts: Readonly<Record<S3BucketDetails["versioning"], string>> = {
  off: "off",
  enabled: "on (earlier versions take up space until you delete them)",
  suspended: "off (earlier versions that already exist are kept)",
  unknown: "unknown (this release of Ceph does not report it)",
};

function uploadLines(bucket: S3BucketDetails): string[] {
  const { uploads } = bucket;
  const count = uploads?.count ?? bucket.unfinished_uploads ?? 0;
  if (count === 0) return [];
  const details = uploads
    ? ` with ${counted(uploads.parts, "part")} and ${bytesText(uploads.bytes)}, last active ${uploads.last_activity?.slice(0, 16).replace("T", " ")} UTC`
    : "";
  return [
    `Unfinished:  ${counted(count, "upload")}${details}`,
    "Unfinished uploads count towards the size and the limit of objects. If no program is uploading, delete them:",
    `  microceph s3 bucket abort-uploads ${shellWord(qualifiedName(bucket))} --yes-i-really-mean-it`,
  ];
}

function bucketText(bucket: S3BucketDetails): string {
  const { objects, bytes, quota_bytes, quota_objects } = bucket;
  const isFull = bytes >= (quota_bytes ?? Infinity) || objects >= (quota_objects ?? Infinity);
  const lines = [
    `Bucket:      ${qualifiedName(bucket)}`,
    `Owner:       ${bucket.owner}`,
    `Size:        ${bytesText(bytes)} (${quota_bytes === null ? "no quota" : `quota ${bytesText(quota_bytes)}`})`,
    `Objects:     ${finishedObjects(bucket) ?? `at most ${objects}`} (${quota_objects === null ? "no limit" : `limit ${quota_objects}`})`,
    `Versioning:  ${versioningTexts[bucket.versioning]}`,
    ...uploadLines(bucket),
    ...(isFull ? ["The bucket has reached its quota, so uploads are refused. No object was deleted."] : []),
  ];
  return `${lines.join("\n")}\n`;
}

function bucketTable(buckets: readonly S3Bucket[]): Table {
  return {
    header: ["BUCKET", "OWNER", "OBJECTS", "SIZE"],
    rows: buckets.map((bucket) => [
      qualifiedName(bucket),
      bucket.owner,
      bucket.unfinished_uploads ? `at most ${bucket.objects}` : String(bucket.objects),
      bytesText(bucket.bytes),
    ]),
  };
}
