import { defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";
import type { Call } from "../../../node/call.ts";
import type { Feature } from "../../../node/feature.ts";
import { untilApplied } from "../smb/applied.ts";
import { accountEntry, accountsOf, usableAccounts } from "./accounts.ts";
import { type ChangedUser, type UserRow, userEndpoints } from "./contract.ts";
import { addUser, listUsers, removeUser, setPassword } from "./users.ts";

const idConflict = defineCondition<{ name: string }>({
  code: "USER_ID_CONFLICT",
  severity: "warning",
  problem: ({ name }) =>
    say`${name} cannot sign in, because another user was added at the same moment and got the same user ID`,
  advice: ({ name }) => say`to set the user's password again, ${run("setPassword", { name })}`,
});

async function confirmed(change: Promise<UserRow>, { cluster, signal }: Call): Promise<ChangedUser> {
  return { ...(await change), applied: await untilApplied(cluster, signal) };
}

/** The accounts with which people sign in to shares. */
export const feature: Feature<typeof userEndpoints> = {
  endpoints: userEndpoints,
  entries: [accountEntry],
  conditions: ({ cluster }) => {
    const accounts = accountsOf(cluster?.document.view().services ?? {});
    const usable = usableAccounts(accounts);
    return accounts.filter((one) => !usable.includes(one)).map(idConflict.raise);
  },
  handlers: {
    users: (_, { cluster }) => listUsers(cluster),
    addUser: (request, call) => confirmed(addUser(request, call), call),
    setUserPassword: (request, call) => confirmed(setPassword(request, call), call),
    removeUser: ({ name }, call) => confirmed(removeUser(name, call), call),
  },
};
