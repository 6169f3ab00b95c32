import { type CliCommand, command } from "../../cli/command.ts";
import type { Table } from "../../cli/render/table.ts";
import { bytes as bytesText } from "../../cli/render/words.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { S3Bucket, S3UserRow } from "./contract.ts";
import { s3UserText } from "./user-text.ts";

export const commands: CliCommand[] = [
  command("s3", "Users and buckets of the S3 gateways"),

  command("s3 user", "S3 users and their keys"),

  command("s3 user create", "Make a user with a key, and print what awscli, s3cmd, rclone and swift need")
    .argument("<name>", "any name; TENANT$USER, in quotes, for one of a tenant")
    .option("--display-name <text>", "name for people (the user's name)")
    .option("--swift", "with a key for Swift, too")
    .run(async ({ client, print }, name, { displayName, swift = false }) => {
      const request = { name, swift, display_name: displayName };
      await print(client.createS3User(request), s3UserText);
    }),

  command("s3 user list", "List the users").list(({ client, print }) => print(client.s3Users(), userTable)),

  command("s3 user key", "Show a user's keys, and what awscli, s3cmd, rclone and swift need")
    .argument("<name>")
    .option("--new", "give it one more key first")
    .option("--swift", "with --new: a key for Swift, instead of the one that was there")
    .run(async ({ client, print }, name, options) => {
      if (options.swift && !options.new) throw new MicrocephError("USAGE", "--swift goes with --new");
      const type = options.swift ? "swift" : "s3";
      const user = await (options.new
        ? client.createS3Key({ user: name, type })
        : client.s3User({ user: name }));
      await print(user, s3UserText);
    }),

  command("s3 user remove", "Remove a user")
    .argument("<name>")
    .option("--purge-data", "with its buckets, and all that is in them")
    .run(async ({ client, printResult }, name, options) => {
      const request = { user: name, purge_data: options.purgeData };
      await printResult(client.removeS3User(request), () => `${name} is removed.\n`);
    }),

  command("s3 bucket", "Buckets of all users"),

  command("s3 bucket create", "Make a bucket for a user")
    .argument("<name>")
    .requiredOption("--owner <user>", "microceph s3 user list")
    .run(async ({ client, print }, name, { owner }) => {
      const made = await client.createS3Bucket({ name, owner });
      await print(made, (clean) => `${clean.owner} has the bucket ${clean.name}.\n`);
    }),

  command("s3 bucket list", "List the buckets with their owners and sizes").list(({ client, print }) =>
    print(client.s3Buckets(), bucketTable),
  ),
];

function userTable(users: readonly S3UserRow[]): Table {
  return { header: ["USER"], rows: users.map(({ name }) => [name]) };
}

function bucketTable(buckets: readonly S3Bucket[]): Table {
  return {
    header: ["BUCKET", "OWNER", "OBJECTS", "SIZE"],
    rows: buckets.map(({ name, owner, objects, bytes }) => [name, owner, String(objects), bytesText(bytes)]),
  };
}
