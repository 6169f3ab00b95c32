// A share lists its users by name, and the name of a removed user can be given to another person.

import type { Account } from "#features/access/users/accounts.ts";
import { accessOf } from "#features/storage/share-volumes/rights.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { shellWord } from "#ids/shell-word.ts";

export interface BackedUpUsers {
  readonly accounts: readonly Account[];
  /** Whether this cluster has made the backup. */
  readonly isOwn: boolean;
}

/**
 * The users that were added after a share was saved. A backup can contain such users, because it repeats the last copy
 * of a removed share. The present users of another cluster do not count: the owner of a rebuilt cluster may add the
 * same people again before the restore.
 * @param savedAt RFC 3339
 */
export function laterUsers(savedAt: string, present: readonly Account[], backup: BackedUpUsers): Account[] {
  const byName = new Map(
    [...backup.accounts, ...(backup.isOwn ? present : [])].map((one) => [one.name, one]),
  );
  return [...byName.values()].filter(
    ({ createdAt }) => createdAt !== undefined && Date.parse(createdAt) > Date.parse(savedAt),
  );
}

/** Removes the entries that would give these users more access than they have anyway, and says how to grant it. */
export function withoutGrantsTo(
  users: readonly Account[],
  saved: ShareSettings,
): { settings: ShareSettings; notes: string[] } {
  let settings = saved;
  const notes: string[] = [];
  for (const user of users) {
    const others = (names: readonly string[]): string[] => names.filter((name) => name !== user.name);
    const unlisted = {
      ...settings,
      users: others(settings.users),
      readOnlyUsers: others(settings.readOnlyUsers),
    };
    const [granted, otherwise] = [accessOf(settings, user), accessOf(unlisted, user)];
    if (granted === otherwise || otherwise === "write") continue;
    settings = unlisted;
    const option = granted === "write" ? "--user" : "--read-only";
    const command = `microceph share set ${shellWord(saved.name)} ${option} ${shellWord(user.name)}`;
    notes.push(
      `The share no longer lists ${user.name}, because that user was added after the share was backed up. If this is the same person as the former ${user.name}, run \`${command}\`.`,
    );
  }
  return { settings, notes };
}
