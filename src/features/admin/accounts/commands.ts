import { type CliCommand, command } from "../../../cli/command.ts";
import { numberFromOne } from "../../../cli/option-values.ts";
import { line, moment } from "../../../cli/render/words.ts";
import { passwordOption, readPassword } from "../../access/users/commands.ts";
import type { AuthorityReport, ChangedAccount } from "../page-server/contract.ts";

const roles = ["administrator", "viewer"] as const;
const pemLine = /^(?:-----[A-Z ]+-----|[A-Za-z0-9+/=]+)$/;

export const accountCommands: CliCommand[] = [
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
    .preset(
      "--role <role>",
      "role of the account; a viewer cannot see secrets or change anything",
      roles,
      "administrator",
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
    .formerly("account reset")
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
        rows: entries.map(({ at, account, action, subject, outcome, node }) => [
          moment(at),
          account,
          `${action} ${subject}`.trim(),
          outcome,
          node,
        ]),
      })),
    ),

  command(
    "certificate authority",
    "Print the certificate that makes browsers trust the web page, and S3 clients trust the gateways of `enable rgw --https`; the first run creates the cluster's certificate authority",
  )
    .option(
      "--replace",
      "create a new certificate authority for the cluster's current names and networks; every device must then install the new certificate",
    )
    .run(async ({ client, print, tell }, { replace }) => {
      const authority = await (replace ? client.replacePageAuthority() : client.createPageAuthority());
      // The text is split first, because printing removes line breaks from the daemon's strings.
      const lines = authority.certificate.split("\n").filter((one) => pemLine.test(one));
      await print(
        lines,
        (clean) => clean.map(line).join(""),
        () => authority,
      );
      tell(authority, authorityText);
    }),
];

function changedText(sentence: (account: ChangedAccount) => string): (account: ChangedAccount) => string {
  return (account) => {
    const pending = account.pending_on.join(", ");
    const note = `The change has not reached ${pending} yet. It takes effect there when contact is restored.`;
    return [sentence(account), ...(pending === "" ? [] : [note])].map(line).join("");
  };
}

function authorityText({ sha256, names, networks, uncovered }: AuthorityReport): string {
  const missing = `The certificate authority does not cover ${uncovered.join(", ")}. To create one that does, run \`microceph certificate authority --replace\`.`;
  return [
    `SHA-256 fingerprint: ${sha256}`,
    `The certificate authority is valid only for ${[...names, ...networks].join(", ")}.`,
    ...(uncovered.length === 0 ? [] : [missing]),
  ]
    .map(line)
    .join("");
}
