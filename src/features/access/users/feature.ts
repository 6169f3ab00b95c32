import { isDeepStrictEqual } from "node:util";
import { unchangedIf } from "#api/contract/outcome.ts";
import { createHomesJob, hasHomeFolders } from "#features/access/shares/home-folders.ts";
import { readOnlyReason, untilApplied, untilLoaded } from "#features/access/smb/applied.ts";
import { defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import { formatFor } from "#version/formats.ts";
import { accountEntry, accountsOf, passwordKey, usableAccounts } from "./accounts.ts";
import { type ChangedUser, type UserRow, userEndpoints } from "./contract.ts";
import { createUser, performStep } from "./creation.ts";
import {
  changeGroups,
  changeOwnPassword,
  listUsers,
  otherShares,
  removeUser,
  setPassword,
  userNamed,
} from "./users.ts";

const idConflict = defineCondition<{ name: string }>({
  code: "USER_ID_CONFLICT",
  severity: "warning",
  problem: ({ name }) =>
    say`${name} cannot sign in, because another user was added at the same moment and got the same user ID`,
  advice: ({ name }) => say`to set the user's password again, ${run("setPassword", { name })}`,
});

async function confirmed(
  change: UserRow | Promise<UserRow>,
  { cluster, signal }: Call,
): Promise<ChangedUser> {
  return { ...asServed(await change, cluster), applied: await untilApplied(cluster, signal) };
}

async function confirmedPassword(change: Promise<UserRow>, { cluster, signal }: Call): Promise<ChangedUser> {
  const user = asServed(await change, cluster);
  const loaded = await untilLoaded(cluster, signal);
  return { ...user, applied: loaded !== null, sessions_ended: loaded !== null && !loaded.keepsSessions };
}

/** A gateway that is read-only lets no user write, whatever the shares allow. */
function asServed(user: UserRow, cluster: Call["cluster"]): UserRow {
  if (readOnlyReason(cluster) === undefined) return user;
  return { ...user, shares: user.shares?.map(({ name }) => ({ name, access: "read" })) };
}

/** The accounts with which people sign in to shares. */
export const feature: Feature<typeof userEndpoints> = {
  endpoints: userEndpoints,
  entries: [accountEntry],
  holdsData: ({ document }) => accountEntry.all(document.view().services).size > 0,
  conditions: ({ cluster }) => {
    const accounts = accountsOf(cluster?.document.view().services ?? {});
    const usable = new Set(usableAccounts(accounts));
    return accounts.filter((one) => !usable.has(one)).map(idConflict.raise);
  },
  monitorRecords: (services) =>
    accountsOf(services).map(({ name, passwordSetAt, passwordChangedAt }) => ({
      // A user's own password counts only together with this record.
      name: passwordKey(name),
      version: `${passwordSetAt}${passwordChangedAt ?? ""}`,
      title: say`the password of ${name}, who cannot sign in once the SMB gateway moves`,
      advice: say`to set the password again, ${run("setPassword", { name })}`,
    })),
  handlers: {
    users: (_, { cluster }) => listUsers(cluster).map((user) => asServed(user, cluster)),
    addUser: async (request, call) => {
      await createUser({ kind: "add", ...request }, call);
      const user = userNamed(call.cluster, request.name);
      const job = hasHomeFolders(call.cluster)
        ? call.join(createHomesJob, { users: [user.name] })
        : undefined;
      const others = otherShares(call.cluster, user);
      return { ...(await confirmed(user, call)), other_shares: others, ...(job && { home_job: job.id }) };
    },
    createUserOnLeader: async ({ step, heads }, call) => {
      await performStep(step, heads, call);
      return {};
    },
    setUserGroups: async ({ name, add_groups: added, remove_groups: removed }, call) => {
      const { groups } = userNamed(call.cluster, name);
      const user = await confirmed(changeGroups(call.cluster, name, added, removed), call);
      return { ...user, ...unchangedIf(isDeepStrictEqual(user.groups, groups)) };
    },
    changeUserPassword: (request, call) => {
      requireFormat(formatOf(call.cluster), formatFor.ownPasswords, "a user's own change of password");
      return confirmedPassword(changeOwnPassword(request, call), call);
    },
    setUserPassword: (request, call) => confirmedPassword(setPassword(request, call), call),
    removeUser: ({ name }, call) => confirmed(removeUser(name, call), call),
  },
};
