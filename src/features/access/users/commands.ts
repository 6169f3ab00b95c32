import { type CliCommand, command } from "../../../cli/command.ts";
import type { CliIo } from "../../../cli/io.ts";
import { readNewSecret } from "../../../cli/secret-input.ts";
import { unconfirmedText } from "../smb/unconfirmed-text.ts";
import type { ChangedUser } from "./contract.ts";

export const passwordOption = [
  "--password-file <file>",
  "file with the password on its first line (default: prompt for the password, or read it from standard input)",
] as const;

export const commands: CliCommand[] = [
  command("user", "Manage the users who sign in to shares"),

  command("user add", "Add a user who can sign in to shares")
    .argument("<name>", "user name: up to 20 letters (a to z), digits, '.', '_' and '-'")
    .option(...passwordOption)
    .run(async ({ client, print, io }, name, { passwordFile }) => {
      const password = await readPassword(io, passwordFile);
      await print(client.addUser({ name, password }), changedText("Added the user"));
    }),

  command("user set-password", "Change a user's password; existing connections stay open")
    .formerly("user passwd")
    .argument("<name>", "user whose password is changed")
    .option(...passwordOption)
    .run(async ({ client, print, io }, name, { passwordFile }) => {
      const password = await readPassword(io, passwordFile);
      await print(client.setUserPassword({ name, password }), changedText("Changed the password of"));
    }),

  command("user list", "List the users").list(({ client, print }) =>
    print(client.users(), (users) => ({
      header: ["NAME", "UID", "PASSWORD SET"],
      rows: users.map(({ name, uid, password_set_at }) => [name, String(uid), password_set_at.slice(0, 10)]),
    })),
  ),

  command("user remove", "Remove a user from the cluster and from all shares; the user's files are kept")
    .argument("<name>", "user to remove")
    .run(({ client, print }, name) => print(client.removeUser({ name }), changedText("Removed the user"))),
];

function changedText(what: string): (user: ChangedUser) => string {
  return ({ name, applied }) => `${what} ${name}.\n${applied ? "" : unconfirmedText}`;
}

/** Reads a password that is about to be set. Throws USAGE. */
export function readPassword(io: CliIo, file: string | undefined): Promise<string> {
  return readNewSecret(io, { what: "password", file });
}
