import { type CliCommand, command } from "#cli/command.ts";
import { confirmOption, requireConfirmation } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { shellWord } from "#ids/shell-word.ts";
import { bucketCommands } from "./bucket-commands.ts";
import { clientSettings, swiftSettings } from "./client-settings.ts";
import type { S3User, S3UserRow } from "./contract.ts";
import { serviceCommands } from "./service-commands.ts";

export const commands: CliCommand[] = [
  ...serviceCommands,

  command("s3", "Manage S3 users and buckets"),

  command("s3 user", "Manage S3 users and their keys"),

  command(
    "s3 user add",
    "Create a user with an access key, and print the settings for awscli, s3cmd, rclone, restic and swift",
  )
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
    .option("--remove <access-key>", "revoke this key; clients that use it lose access")
    .run(async ({ client, print }, name, options) => {
      if (options.swift && !options.new) throw new MicrocephError("USAGE", "--swift requires --new");
      if (options.remove !== undefined) {
        if (options.new)
          throw new MicrocephError("USAGE", "--new and --remove cannot be combined; run --new first");
        const request = { user: name, access_key: options.remove };
        return print(
          client.removeS3Key(request),
          () => `Removed the key ${request.access_key} of ${name}.\n`,
        );
      }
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

/** The newest key, and the same ready to be pasted for the clients that people use. */
export function s3UserText(user: S3User): string {
  const { name, keys, swift_keys, endpoints, http_endpoints, authority } = user;
  const key = keys.at(-1);
  if (key === undefined)
    return `${name} has no key. To create one, run: microceph s3 user key ${shellWord(name)} --new\n`;
  const older = keys.slice(0, -1).map(({ access_key, secret_key }) => `  ${access_key}  ${secret_key}\n`);
  const head = [
    `User:        ${name}`,
    `Access key:  ${key.access_key}`,
    `Secret key:  ${key.secret_key}`,
    `Endpoints:   ${endpoints.join(" ") || "none yet; to start a gateway, run: microceph enable rgw --https"}`,
    ...(http_endpoints === undefined ? [] : [`Unencrypted: ${http_endpoints.join(" ")}`]),
    ...(authority === undefined && endpoints.some((one) => one.startsWith("https:"))
      ? [
          "TLS:         if the certificate does not list this address, use one of the certificate's host names instead",
        ]
      : []),
    ...swift_keys.map(({ user, secret_key }) => `Swift:       ${user}  ${secret_key}`),
  ].join("\n");
  const removals = keys
    .slice(0, -1)
    .map(
      ({ access_key }) => `  microceph s3 user key ${shellWord(name)} --remove ${shellWord(access_key)}\n`,
    );
  const others =
    older.length === 0
      ? ""
      : `Other keys:\n${older.join("")}Each of the other keys works until you revoke it with its command:\n${removals.join("")}`;
  const [endpoint] = endpoints;
  if (endpoint === undefined) return `${head}\n${others}`;
  const settings = [
    ...clientSettings(name, key, endpoint, { authority }),
    ...swift_keys.slice(0, 1).map((one) => swiftSettings(one, endpoint, { authority })),
  ]
    .map(({ title, text }) => `\n# ${title}\n${text}`)
    .join("");
  return `${head}\n${others}${settings}`;
}
