import { MicrocephError } from "#errors/microceph-error.ts";
import type { ClientRecord } from "#features/access/connect/records.ts";
import { narrowCommand } from "#features/access/connect/share-access.ts";
import { servedShares } from "#features/access/smb/served.ts";
import type { Account } from "#features/access/users/accounts.ts";
import { wasHomeOf } from "#features/access/users/homes.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { accessOf, canWrite, isGroup } from "#features/storage/share-volumes/rights.ts";
import type { Share, ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { counted } from "#ids/counted.ts";
import { jsonIn } from "#ids/json.ts";
import { shellWord } from "#ids/shell-word.ts";

// A backup has the passwords, keys and lists of its own time, which may have been revoked since. These texts say who gets
// access through a restore.

const listed = (label: string, names: readonly string[]): string[] =>
  names.length === 0 ? [] : [`${label} ${names.join(", ")}`];
const addresses = (clients: readonly string[]): string => clients.join(", ") || "any address";

/**
 * Throws SHARE_EXPOSED if a key got the share's whole file system only because that file system had no shares. Only
 * the message of a source's error reaches the user, so it contains the remedies.
 */
export function refuseUnchosenKeys(
  { name, fs }: Pick<ShareSettings, "name" | "fs">,
  reaching: readonly Pick<ClientRecord, "name" | "kind" | "chosen">[],
): void {
  const clients = reaching.filter(({ chosen }) => !chosen);
  const [first] = clients;
  if (first === undefined) return;
  throw new MicrocephError(
    "SHARE_EXPOSED",
    `these clients could read and change the share ${name} without a password, because their keys reach the whole file system ${fs}: ${clients.map((one) => one.name).join(", ")}. To give a client a separate folder instead of its present files, run a command such as \`${narrowCommand(first)}\`. If you trust a client, run that command with \`--fs ${fs}\` instead of --narrow`,
  );
}

/**
 * @param accounts the names of the users that exist
 * @param keys the names of the clients whose keys reach the share's whole file system
 */
export function shareAccessText(
  share: ShareSettings,
  accounts: readonly string[],
  keys: readonly string[] = [],
): string {
  const { smb, nfs, allUsers, users, readOnlyUsers, deniedUsers = [] } = share;
  const clients = clientListsOf(share);
  const rights = (protocol: "smb" | "nfs"): string => (canWrite(share, protocol) ? "read and write" : "read");
  const grants = [
    ...listed(
      `${rights("smb")} for`,
      allUsers ? [`all${readOnlyUsers.length + deniedUsers.length > 0 ? " other" : ""} users`] : users,
    ),
    ...listed("read only for", readOnlyUsers),
    ...listed("no access for", deniedUsers),
  ];
  const missing = [...users, ...readOnlyUsers].filter(
    (name) => smb && !isGroup(name) && !accounts.includes(name),
  );
  const remedy = `microceph backup restore ${missing.map((name) => shellWord(`user:${name}`)).join(" ")}`;
  return [
    ...(smb ? [`By SMB from ${addresses(clients.smb)}: ${grants.join("; ") || "no user has access"}.`] : []),
    ...(smb && [...users, ...readOnlyUsers].some(isGroup)
      ? ["Each group has its present members, which `microceph user list` shows."]
      : []),
    ...(nfs
      ? [
          `By NFS from ${addresses(clients.nfs)}: ${rights("nfs")}, without a password${share.squash === "none" ? ", and also as root" : ""}.`,
        ]
      : []),
    ...listed("With their Ceph keys, these clients can read and write without a password:", keys).map(
      (text) => `${text}.`,
    ),
    ...listed("These users do not exist, and cannot sign in:", missing).map(
      (text) => `${text}. To restore them with their passwords, run \`${remedy}\` with the same --from.`,
    ),
  ].join(" ");
}

/** @param shares the shares that exist when the user is restored */
export function userAccessText(account: Account, shares: readonly Share[]): string {
  const served = servedShares(
    shares.filter(({ smb }) => smb),
    [account],
  );
  const where = (list: "writers" | "readers"): string[] =>
    served.flatMap((share) => (share[list].length > 0 ? share.name : []));
  const access = [
    `The user can sign in with the password that was set on ${account.passwordSetAt.slice(0, 10)}`,
    ...listed("can write to", where("writers")),
    ...listed("can read", where("readers")),
  ].join(", and ");
  // The access is not granted here, because the share may hold the files of a later user with the same name.
  const home = shares.find((share) => wasHomeOf(account, share));
  if (home === undefined || accessOf(home, account) !== null) return `${access}.`;
  const command = `microceph share set ${shellWord(home.name)} --user ${shellWord(account.name)}`;
  return `${access}. The user's former home folder no longer admits them. To change that, run \`${command}\`.`;
}

/** @param directories each directory with its former owner and mode */
export function permissionsText(directories: readonly string[]): string {
  return `These existing directories got their owner, mode and ACL from the backup: ${directories.join(", ")}.`;
}

/** @param rights `present` if the keys join an existing user, and `administrative` if they get back more than access to data */
export function s3KeysText(
  user: string,
  accessKeys: readonly string[],
  swiftKeys: number,
  rights: "former" | "administrative" | "present",
): string {
  const keys = [...accessKeys, ...(swiftKeys > 0 ? [counted(swiftKeys, "Swift key")] : [])];
  const notes = {
    former: "",
    administrative: " The user has its administrative capabilities again.",
    present:
      " The user keeps its present capabilities, quotas and suspension, instead of those in the backup.",
  };
  return keys.length === 0
    ? `The backup has no keys of the S3 user ${user}.${notes[rights]}`
    : `These keys of the S3 user ${user} work again: ${keys.join(", ")}.${notes[rights]}`;
}

export function bucketPolicyText(policy: string): string {
  return `The bucket has the policy from the backup, which can admit other users or anyone: ${JSON.stringify(jsonIn(policy) ?? policy)}`;
}

export function newOwnerText(user: string): string {
  return `The bucket's owner ${user} had been removed, and was created again with a new key, which \`microceph s3 user key ${shellWord(user)}\` shows. The former keys do not work. To restore them too, run \`microceph backup restore ${shellWord(`s3-user:${user}`)}\` with a backup that contains the user.`;
}
