import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { type AdminDeps, maxAccounts } from "./account-admin.ts";
import { pageSecrets } from "./collection.ts";
import type { Account, SharedState } from "./state.ts";

export interface SavedAccountDeps extends Pick<AdminDeps, "replica"> {
  /** Prepares the page for the cluster's first account. */
  readonly beforeFirst: () => Promise<void>;
  /** Records a restored account in the history. */
  readonly record: (account: { name: string; role: string }) => void;
}

/** The accounts of another cluster's backup that this cluster lacks. */
export async function savedAccounts(
  saved: SavedConfiguration,
  { replica, beforeFirst, record }: SavedAccountDeps,
): Promise<SavedSetting[]> {
  const { accounts } = pageSecrets.schema.parse(saved.secrets[pageSecrets.name] ?? {});
  const present = await replica.current();
  return accounts.flatMap((account): SavedSetting | [] => {
    if (present.accounts.some(({ id }) => id === account.id)) return [];
    const { name } = account;
    const role = account.role.value;
    const source = `account:${name}`;
    const skipped = obstacleTo(account, present);
    if (skipped !== null) return { source, skipped };
    const credentials = account.totpSecret.value === null ? "password" : "password and two-step sign-in";
    return {
      source,
      title: `the web page's account ${name} (${role})`,
      access: `The account can sign in to the web page as ${role}, with its former ${credentials}. \`microceph ui\` turns the page on.`,
      restore: async () => {
        if ((await replica.current()).accounts.length === 0) await beforeFirst();
        const obstacle = obstacleTo(account, replica.state);
        if (obstacle !== null) return obstacle;
        // The account keeps its ID, so a repeated restore cannot undo its removal or the reset of its password.
        await replica.change({ accounts: [account] });
        record({ name, role });
        return null;
      },
    };
  });
}

function obstacleTo({ id, name }: Account, { accounts, removed }: SharedState): string | null {
  if (accounts.some((one) => one.name === name)) return "an account has this name, and was not changed";
  if (removed.includes(id)) return "the account was removed from this cluster, and stays removed";
  return accounts.length < maxAccounts ? null : `a cluster can have at most ${maxAccounts} accounts`;
}
