// A share's lists name groups, whose members may differ from those in the backup.

import type { Account } from "#features/access/users/accounts.ts";
import { accessOf } from "#features/storage/share-volumes/rights.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { shellWord } from "#ids/shell-word.ts";

interface Users {
  readonly former: readonly Account[];
  readonly present: readonly Account[];
}

/**
 * Lists by name each former reader who could otherwise write. A missing user counts as a user without groups, because
 * the owner may add that user instead of restoring it.
 */
export function withFormerReaders(
  saved: ShareSettings,
  { former, present }: Users,
): { settings: ShareSettings; notes: string[] } {
  const readers = former
    .filter((user) => accessOf(saved, user) === "read")
    .map(({ name }) => name)
    .filter((name) => accessOf(saved, present.find((one) => one.name === name) ?? { name }) === "write");
  return {
    settings: { ...saved, readOnlyUsers: [...saved.readOnlyUsers, ...readers].sort() },
    notes: readers.map(
      (name) =>
        `The share now lists ${name} as read-only, because the groups that restricted ${name} in the backup no longer do. To allow writing, run \`microceph share set ${shellWord(saved.name)} --user ${shellWord(name)}\`.`,
    ),
  };
}

/** Names each present user whose access to the restored files by SMB differs from the backup. */
export function accessDifferences(
  saved: ShareSettings,
  served: ShareSettings,
  { former, present }: Users,
): string[] {
  const access = (share: ShareSettings, user: Account | undefined): string =>
    (share.smb && user && accessOf(share, user)) || "no";
  return present.flatMap((user) => {
    const [before, now] = [
      access(
        saved,
        former.find(({ name }) => name === user.name),
      ),
      access(served, user),
    ];
    return before === now ? [] : `${user.name} has ${now} access, but had ${before} access in the backup`;
  });
}

/** How to give an existing user the groups from the backup; null if the user has them. */
export function groupDifference(
  { name, groups: former = [] }: Account,
  { groups: present = [] }: Account,
): string | null {
  const options = [
    ...former.filter((group) => !present.includes(group)).map((group) => `--group ${group}`),
    ...present.filter((group) => !former.includes(group)).map((group) => `--remove-group ${group}`),
  ];
  if (options.length === 0) return null;
  return `its groups (${present.join(", ") || "none"}) differ from those in the backup (${former.join(", ") || "none"}). To restore the groups, run \`microceph user set ${shellWord(name)} ${options.join(" ")}\``;
}
