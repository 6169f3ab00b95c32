import { type CliCommand, command } from "#cli/command.ts";
import type { CliIo } from "#cli/io.ts";
import { collect } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { readLogin } from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import { grantText } from "#features/storage/share-volumes/rights.ts";
import { shellWord } from "#ids/shell-word.ts";
import { connectionsText } from "./connections-text.ts";
import type { ChangedUser, UserRow } from "./contract.ts";

export const passwordOption = [
  "--password-file <file>",
  "file with the password on its first line (default: prompt for the password, or read it from standard input)",
] as const;

function groupNames(text: string, before: readonly string[]): string[] {
  return collect(text, before).map((name) => name.replace(/^@/, ""));
}

const groupOption = [
  "--group <name>",
  "add the user to this group, which is created if it does not exist; repeatable",
  groupNames,
  [] as string[],
] as const;

export const commands: CliCommand[] = [
  command("user", "Manage the users who sign in to shares"),

  command("user add", "Add a user who can sign in to shares, and show which shares the user can open")
    .argument("<name>", "user name: up to 20 letters (a to z), digits, '.', '_' and '-'")
    .option(...passwordOption)
    .preset(...groupOption)
    .run(async ({ client, finish, headline, printDetails, io }, name, { passwordFile, group }) => {
      const password = await readPassword(io, passwordFile);
      const added = await client.addUser({ name, password, groups: group });
      if (added.home_job === undefined) return printDetails(added, (user) => addedText(user, headline));
      await finish(await client.job({ id: added.home_job }));
      const { home, shares } = (await client.users()).find((one) => one.name === added.name) ?? added;
      await printDetails({ ...added, home, shares }, (user) => addedText(user, headline));
    }),

  command("user set", "Change a user's groups; a share admits the group NAME with --user @NAME")
    .argument("<name>", "user to change")
    .preset(...groupOption)
    .preset("--remove-group <name>", "remove the user from this group; repeatable", groupNames, [])
    .run(({ client, printDetails }, name, { group, removeGroup }) =>
      printDetails(
        client.setUserGroups({ name, add_groups: group, remove_groups: removeGroup }),
        ({ groups = [], ...user }) =>
          `The groups of ${user.name}: ${groups.join(", ") || "none"}\n${sharesLine(user)}`,
      ),
    ),

  command("user set-password", "Change a user's password, and end the user's connections")
    .argument("<name>", "user whose password is changed")
    .option(...passwordOption)
    .run(async ({ client, print, io }, name, { passwordFile }) => {
      const password = await readPassword(io, passwordFile);
      await print(client.setUserPassword({ name, password }), passwordText);
    }),

  command("user list", "List the users, and the shares that each can open").list(({ client, print }) =>
    print(client.users(), userTable),
  ),

  command(
    "user remove",
    "Remove a user from the cluster and from all shares, and end the user's sessions; the user's files are kept",
  )
    .argument("<name>", "user to remove")
    .run(({ client, headline, printDetails }, name) =>
      printDetails(client.removeUser({ name }), (user) => removedText(user, headline)),
    ),
];

function userTable(users: readonly UserRow[]): Table {
  return {
    header: ["NAME", "UID", "PASSWORD SET", "GROUPS", "HOME FOLDER", "SHARES"],
    rows: users.map(({ name, uid, password_set_at: setAt, groups = [], home = "", shares }) => [
      name,
      String(uid),
      setAt.slice(0, 10),
      groups.join(", "),
      home,
      sharesText(shares),
    ]),
  };
}

/** A member of 0.4.0 does not report the shares. */
function sharesText(shares: UserRow["shares"]): string {
  return shares === undefined ? "unknown" : shares.map(grantText).join(", ") || "none";
}

function sharesLine({ name, shares }: UserRow): string {
  return `The shares that ${name} can open: ${sharesText(shares)}\n`;
}

const mostOffers = 10;

function offerText({ name, other_shares: others = [] }: ChangedUser): string {
  if (others.length === 0) return "";
  if (others.length > mostOffers)
    return `To let ${name} use another share, run \`microceph share set SHARE --user ${name}\`. For read-only access, replace --user with --read-only.\n`;
  const commands = others.map((share) => `  microceph share set ${shellWord(share)} --user ${name}\n`);
  return `To let ${name} use another share, run its command. For read-only access, replace --user with --read-only.\n${commands.join("")}`;
}

function addedText(user: ChangedUser, headline: Session["headline"]): string {
  const groups = user.groups === undefined ? "" : `Groups: ${user.groups.join(", ")}\n`;
  const home = user.home === undefined ? "" : `Home folder: the share ${user.home}\n`;
  return `${headline(`Added the user ${user.name}.`)}\n${groups}${home}${sharesLine(user)}${offerText(user)}`;
}

function removedText(user: ChangedUser, headline: Session["headline"]): string {
  const removed = `${headline(`Removed the user ${user.name}.`)}\n`;
  if (user.home === undefined) return removed;
  return `${removed}The user's home folder, the share ${user.home}, is kept. To delete it with all its files, run:\n  microceph share remove ${shellWord(user.home)} --delete-files --yes-i-really-mean-it\n`;
}

export function passwordText(user: ChangedUser): string {
  return `Changed the password of ${user.name}.\n${connectionsText(user)}\n`;
}

/** Reads a password that is about to be set. Throws USAGE. */
export async function readPassword(io: CliIo, file: string | undefined): Promise<string> {
  return (await readLogin(io, { what: "password", file, isNew: true })).password;
}
