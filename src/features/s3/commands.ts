import type { Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import type { Table } from "../../cli/render/table.ts";
import { bytes as bytesText } from "../../cli/render/words.ts";
import { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { S3Bucket, S3UserRow } from "./contract.ts";
import { s3UserText } from "./user-text.ts";

interface CreateOptions {
  readonly displayName?: string;
  readonly swift?: true;
}

interface KeyOptions {
  readonly new?: true;
  readonly swift?: true;
}

/** `microceph s3 …` */
export function addS3Commands(program: Command, io: CliIo): void {
  const s3 = program.command("s3").description("Users and buckets of the S3 gateways");
  const user = s3.command("user").description("S3 users and their keys");

  user
    .command("create")
    .description("Make a user with a key, and print what awscli, s3cmd, rclone and swift need")
    .argument("<name>", "any name; TENANT$USER, in quotes, for one of a tenant")
    .option("--display-name <text>", "name for people (the user's name)")
    .option("--swift", "with a key for Swift, too")
    .action(async (name: string, options: CreateOptions, command: Command) => {
      const session = new Session(io, command);
      const { displayName, swift = false } = options;
      const request = { name, swift, ...(displayName === undefined ? {} : { display_name: displayName }) };
      await session.print(await session.client.createS3User(request), s3UserText);
    });

  user
    .command("list")
    .description("List the users")
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command, { lists: true });
      await session.print(await session.client.s3Users(), userTable);
    });

  user
    .command("key")
    .description("Show a user's keys, and what awscli, s3cmd, rclone and swift need")
    .argument("<name>")
    .option("--new", "give it one more key first")
    .option("--swift", "with --new: a key for Swift, instead of the one that was there")
    .action(async (name: string, options: KeyOptions, command: Command) => {
      if (options.swift && !options.new) throw new MicrocephError("USAGE", "--swift goes with --new");
      const session = new Session(io, command);
      const { client } = session;
      const type = options.swift ? "swift" : "s3";
      const user = await (options.new
        ? client.createS3Key({ user: name, type })
        : client.s3User({ user: name }));
      await session.print(user, s3UserText);
    });

  user
    .command("remove")
    .description("Remove a user")
    .argument("<name>")
    .option("--purge-data", "with its buckets, and all that is in them")
    .action(async (name: string, options: { readonly purgeData?: true }, command: Command) => {
      const session = new Session(io, command);
      const request = { user: name, purge_data: options.purgeData ?? false };
      const { result } = await session.finish(await session.client.removeS3User(request));
      await session.print(result, () => `${name} is removed.\n`);
    });

  const bucket = s3.command("bucket").description("Buckets of all users");

  bucket
    .command("create")
    .description("Make a bucket for a user")
    .argument("<name>")
    .requiredOption("--owner <user>", "microceph s3 user list")
    .action(async (name: string, { owner }: { readonly owner: string }, command: Command) => {
      const session = new Session(io, command);
      const made = await session.client.createS3Bucket({ name, owner });
      await session.print(made, (clean) => `${clean.owner} has the bucket ${clean.name}.\n`);
    });

  bucket
    .command("list")
    .description("List the buckets with their owners and sizes")
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command, { lists: true });
      await session.print(await session.client.s3Buckets(), bucketTable);
    });
}

function userTable(users: readonly S3UserRow[]): Table {
  return { header: ["USER"], rows: users.map(({ name }) => [name]) };
}

function bucketTable(buckets: readonly S3Bucket[]): Table {
  return {
    header: ["BUCKET", "OWNER", "OBJECTS", "SIZE"],
    rows: buckets.map(({ name, owner, objects, bytes }) => [name, owner, String(objects), bytesText(bytes)]),
  };
}
