import { outcomeNames } from "#api/contract/outcome.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { numberFromOne } from "#cli/option-values.ts";
import { line, moment } from "#cli/render/words.ts";
import { passwordOption, readPassword } from "#features/access/users/commands.ts";
import type { ChangedAccount } from "./contract.ts";

const roles = ["administrator", "viewer"] as const;

export const commands: CliCommand[] = [
  command("account", "Manage the accounts that sign in to the web page"),

  command("account list", "List the accounts").list(({ client, print }) =>
    print(client.accounts(), (accounts) => ({
      header: ["NAME", "ROLE", "TWO-STEP", "PASSWORD SET"],
      rows: accounts.map(({ name, role, two_step, password_set_at }) => [
        name,
        role,
        two_step ? "on" : "off",
        password_set_at.slice(0, 10),
      ]),
    })),
  ),

  command("account add", "Add an account for the web page")
    .argument("<name>", "account name: up to 20 letters (a to z), digits, '.', '_' and '-'")
    .option(
      "--role <role>",
      "role of the account; a viewer cannot see secrets or change anything (default: administrator for the first account, and otherwise viewer)",
      roles,
    )
    .option(...passwordOption)
    .run(async ({ client, print, io }, name, { role, passwordFile }) => {
      const password = await readPassword(io, passwordFile);
      await print(
        client.addAccount({ name, role, password }),
        changedText((added) => `Added the ${added.role} ${added.name}.`),
      );
    }),

  command(
    "account set-password",
    "Set an account's password, turn its two-step sign-in off, and end its sessions",
  )
    .argument("<name>", "account to reset")
    .option(...passwordOption)
    .run(async ({ client, print, io }, name, { passwordFile }) => {
      const password = await readPassword(io, passwordFile);
      await print(
        client.resetAccount({ name, password }),
        changedText((reset) => `${reset.name} has a new password, and two-step sign-in is off.`),
      );
    }),

  command(
    "account set-role",
    "Change an account's role; the new role also applies to the account's current sessions",
  )
    .argument("<name>", "account to change")
    .argument("<role>", "role of the account; a viewer cannot see secrets or change anything", roles)
    .run(({ client, print }, name, role) =>
      print(
        client.setAccountRole({ name, role }),
        changedText((changed) => `The role of ${changed.name} is now ${changed.role}.`),
      ),
    ),

  command("account remove", "Remove an account, and end its sessions")
    .argument("<name>", "account to remove")
    .run(({ client, print }, name) =>
      print(
        client.removeAccount({ name }),
        changedText((removed) => `Removed the account ${removed.name}.`),
      ),
    ),

  command("account history", "List the sign-ins to the web page, and the changes that each person made")
    .option("--limit <n>", "number of most recent entries to show (default: 50)", numberFromOne)
    .list(({ client, print }, { limit }) =>
      print(client.activity({ limit }), (entries) => ({
        header: ["TIME", "ACCOUNT", "ACTION", "OUTCOME", "NODE"],
        rows: entries.map(({ at, account, action, subject, outcome, ending, node }) => [
          moment(at),
          account,
          `${action} ${subject}`.trim(),
          ending?.reason === undefined
            ? outcome
            : `${outcomeNames[ending.kind].toLowerCase()}: ${ending.reason}`,
          node,
        ]),
      })),
    ),
];

function changedText(sentence: (account: ChangedAccount) => string): (account: ChangedAccount) => string {
  return (account) => {
    const pending = account.pending_on.join(", ");
    const note = `The change has not reached ${pending} yet. It takes effect there when contact is restored.`;
    return [sentence(account), ...(pending === "" ? [] : [note])].map(line).join("");
  };
}
