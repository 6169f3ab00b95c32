import { hash } from "node:crypto";
import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { shareName } from "#features/storage/share-volumes/names.ts";
import { groupName, userName } from "#features/storage/share-volumes/user-names.ts";
import { say, withCommand } from "#health/text.ts";
import { EntryKind } from "#state/document/entry-kind.ts";

/** Neither Debian nor systemd assigns the numbers in this range to a user, and an unprivileged container has them. */
const userIds = { first: 60_601, count: 500 } as const;

/** An account as the document stores it. The hash of its password is in the monitors' key store. */
export const account = z.object({
  name: userName,
  uid: z
    .int()
    .min(userIds.first)
    .lt(userIds.first + userIds.count),
  /** When the owner set the password (RFC 3339). */
  passwordSetAt: z.iso.datetime(),
  /** When the user replaced that password (RFC 3339). It needs `formatFor.ownPasswords`. */
  passwordChangedAt: z.iso.datetime().exactOptional(),
  /** RFC 3339. It distinguishes a user from an earlier one with the same name. Earlier versions did not record it. */
  createdAt: z.iso.datetime().exactOptional(),
  /** A group has no entry of its own. It exists as long as a user or a share names it. */
  groups: z.array(groupName).min(1).exactOptional(),
  /** The name with which the user's home folder was created. Read it with `homeOf`. */
  home: shareName.exactOptional(),
});
export type Account = z.output<typeof account>;

const groupPrefix = "membership in ";

export const accountEntry = new EntryKind<Account>({
  key: "user.",
  schema: account,
  merge: {
    split: ({ groups = [], ...others }: Account) => ({
      ...others,
      ...Object.fromEntries(groups.map((group) => [groupPrefix + group, true])),
    }),
    join: (fields) => {
      const isMembership = (field: string): boolean => field.startsWith(groupPrefix);
      const others = Object.entries(fields).filter(([field]) => !isMembership(field));
      const memberships = Object.keys(fields).filter(
        (field) => isMembership(field) && fields[field] === true,
      );
      const groups = memberships.map((field) => field.slice(groupPrefix.length));
      return withGroups(Object.fromEntries(others) as Account, groups);
    },
    explain: (field) => (field === "passwordSetAt" ? "that only the password that was set last works" : null),
  },
  title: ({ name }) => `the user ${name}`,
  idOf: ({ name }) => name,
});

/** An account without groups is stored without the field. */
export function withGroups({ groups: _, ...one }: Account, groups: readonly string[]): Account {
  return groups.length === 0 ? one : { ...one, groups: [...new Set(groups)].sort() };
}

/** The beginning of the keys of all passwords in the monitors' key store. */
export const passwordsPrefix = "microceph/users/";

/** Where the hash of a new user's password waits until a job adds the user (`pending-user.ts`). */
export function pendingPasswordKey(name: string): string {
  return `microceph/users/${name}/pending-nt-hash`;
}

/** Where the monitors' key store holds the hash of the password that the owner has set. */
export function passwordKey(name: string): string {
  return `microceph/users/${name}/nt-hash`;
}

/** Where the monitors' key store holds a password that the user has chosen (`passwords.ts`). */
export function ownPasswordKey(name: string): string {
  return `microceph/users/${name}/own-nt-hash`;
}

/** False if the owner or the user has changed the password between two states of an account. */
export function hasSamePassword(a: Account, b: Account): boolean {
  return a.passwordSetAt === b.passwordSetAt && a.passwordChangedAt === b.passwordChangedAt;
}

/** The account as if the owner had set its present password. */
export function withOwnersPassword({ passwordChangedAt, ...one }: Account): Account {
  return { ...one, passwordSetAt: passwordChangedAt ?? one.passwordSetAt };
}

/** The accounts in the document, sorted by name. */
export function accountsOf(services: DesiredServices): Account[] {
  return [...accountEntry.all(services).values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * The accounts that can sign in. Two accounts that were added on two members at the same time may have the same number.
 * A server would give each the other's rights, so neither can sign in until one of them gets a new number.
 */
export function usableAccounts(accounts: readonly Account[]): Account[] {
  const byUid = Map.groupBy(accounts, ({ uid }) => uid);
  return accounts.filter((one) => byUid.get(one.uid)?.every(({ name }) => name === one.name));
}

/**
 * The number for an account: the one that it has, unless another account has it too. A new number derives from the name,
 * so that accounts that two members add at the same time rarely collide. Throws USAGE if all numbers are in use.
 */
export function uidFor(name: string, accounts: readonly Account[]): number {
  const taken = new Set(accounts.flatMap((one) => (one.name === name ? [] : one.uid)));
  const current = accounts.find((one) => one.name === name)?.uid;
  if (current !== undefined && !taken.has(current)) return current;
  const start = hash("sha256", name, "buffer").readUInt32BE(0);
  for (let step = 0; step < userIds.count; step += 1) {
    const uid = userIds.first + ((start + step) % userIds.count);
    if (!taken.has(uid)) return uid;
  }
  throw new MicrocephError("USAGE", `a cluster can have at most ${userIds.count} users`, {
    hint: say`remove a user${withCommand("open", { words: ["user", "remove", "NAME"] })}`,
  });
}
