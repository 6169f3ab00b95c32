import { type CliCommand, command } from "../../../cli/command.ts";
import { confirmOption, requireConfirmation } from "../../../cli/option-values.ts";
import type { Table } from "../../../cli/render/table.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { bucketCommands } from "./bucket-commands.ts";
import type { S3UserRow } from "./contract.ts";
import { serviceCommands } from "./service-commands.ts";
import { s3UserText } from "./user-text.ts";

export const commands: CliCommand[] = [
  ...serviceCommands,

  command("s3", "Manage S3 users and buckets"),

  command("s3 user", "Manage S3 users and their keys"),

  command(
    "s3 user add",
    "Create a user with an access key, and print the settings for awscli, s3cmd, rclone, restic and swift",
  )
    .formerly("s3 user create")
    .argument("<name>", "user name; for a user of a tenant, write 'TENANT$USER' in single quotes")
    .option("--display-name <text>", "display name (default: the user name)")
    .option("--swift", "also create a Swift key")
    .run(async ({ client, print }, name, { displayName, swift = false }) => {
      const request = { name, swift, display_name: displayName };
      await print(client.createS3User(request), s3UserText);
    }),

  command("s3 user list", "List the users").list(({ client, print }) => print(client.s3Users(), userTable)),

  command("s3 user key", "Show a user's keys, and the settings for awscli, s3cmd, rclone, restic and swift")
    .argument("<name>", "user name")
    .option("--new", "create an additional key, and show it with the existing keys")
    .option("--swift", "with --new, replace the user's Swift key instead of adding an S3 key")
    .run(async ({ client, print }, name, options) => {
      if (options.swift && !options.new) throw new MicrocephError("USAGE", "--swift requires --new");
      const type = options.swift ? "swift" : "s3";
      const user = await (options.new
        ? client.createS3Key({ user: name, type })
        : client.s3User({ user: name }));
      await print(user, s3UserText);
    }),

  command("s3 user remove", "Remove a user")
    .argument("<name>", "user name")
    .option("--delete-objects", "also delete the user's buckets and all their objects")
    .option(confirmOption, "agree to delete all the user's objects")
    .formerFlag("--purge-data", { deleteObjects: true, yesIReallyMeanIt: true })
    .run(async ({ client, printResult }, name, { deleteObjects, yesIReallyMeanIt }) => {
      if (deleteObjects)
        requireConfirmation(yesIReallyMeanIt, `this deletes all buckets and objects of ${name} permanently`);
      const request = { user: name, purge_data: deleteObjects };
      await printResult(client.removeS3User(request), () => `Removed S3 user ${name}.\n`);
    }),

  ...bucketCommands,
];

function userTable(users: readonly S3UserRow[]): Table {
  return { header: ["USER"], rows: users.map(({ name }) => [name]) };
}
