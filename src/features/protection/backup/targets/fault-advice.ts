// What to do about each fault of a backup target. Errors, incidents and the target's card all show this advice.
import { mayRun, run, say, type Text, worded } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { BackupTarget, Fault } from "../contract.ts";
import { readingsOf, type SftpAddress, sftpAddressOf, sftpUrlOf } from "./sftp-address.ts";

export type FaultKind = keyof typeof steps | "host-key" | "credentials";

/** `name` is undefined while the target is being added, and during a restore from a URL. */
export type Place = Pick<BackupTarget, "kind" | "url"> & { readonly name?: string | undefined };

/** No punctuation may become a part of a key that the owner copies. */
const delimited = (key: string): string => `\`${key}\``;

const orAnotherKey = ({ name, kind }: Place): Text =>
  name === undefined || kind !== "s3"
    ? say``
    : say`. To use another key instead, ${mayRun("setBackupCredentials", { name })}`;

const freeSpace = ({ kind }: Place): Text =>
  ({
    directory: say`free some space on the backup disk`,
    sftp: say`free some space on the server`,
    s3: say`raise the quota, or free some space on the server`,
  })[kind];

const steps = {
  offline: () => say`check that the server is switched on and connected, and that its service is running`,
  hung: () => say`on the server, check the disk that holds the backups, or restart the server`,
  "no-sftp": ({ url }) => say`on the server, turn SFTP on for the user ${sftpAddressOf(url).user}`,
  "key-refused": ({ url }, key) =>
    say`on the server, add this line to the file ~/.ssh/authorized_keys of the user ${sftpAddressOf(url).user}: ${delimited(key)}`,
  forbidden: ({ url }) =>
    say`on the server, let the user ${sftpAddressOf(url).user} read and write the folder, and check that user's quota and that the disk is not read-only`,
  denied: (place) =>
    say`on the server, check that the key is valid, and that it may list, read, write and delete in the bucket${orAnotherKey(place)}`,
  undeletable: (place) =>
    say`on the server, allow the cluster to delete files in the backup target${orAnotherKey(place)}`,
  archived: () =>
    say`at the provider, remove the rule that archives the bucket's objects, and move the archived objects back to a storage class that can be read at once`,
  "download-limit": () => say`raise that limit, or wait until the provider resets it`,
  certificate: () =>
    say`use the host name that the certificate lists, and renew the certificate if it has expired. If it is self-signed or from a private CA, copy it to /usr/local/share/ca-certificates/NAME.crt on every {member|node}, and ${mayRun("updateAuthorities")}`,
  clock: () => say`correct the clock of the server, or of the {member|node} that runs the backups`,
  missing: ({ name, kind, url }) =>
    name === undefined
      ? say`check the address, and that the backups are still on the server`
      : say`put the backups back in their place on the server. If they are lost, ${worded(
          // No repository is created at an ambiguous address.
          readingsOf(url) === null
            ? say`create a new repository: ${mayRun("addBackupTargetAgain", { name, kind, url })}`
            : say`${mayRun("removeBackupTarget", { name })}, and add the target again`,
          say`remove the backup target, and add it again`,
        )}`,
  full: (place) =>
    place.name === undefined
      ? freeSpace(place)
      : say`${freeSpace(place)}, or add a larger backup target. To keep fewer backups instead, ${worded(
          say`${mayRun("confirmKeep", { name: place.name, keep: "RULE" })}. To delete the backups of a deleted or excluded source, ${mayRun("forgetBackups", { name: place.name })}`,
          say`use ${"“How many to keep”"} on the target's card`,
        )}`,
  "no-space-for-lock": (place) =>
    say`${freeSpace(place)}. Until then, the cluster cannot even delete old backups, because a deletion needs a few MiB`,
} as const satisfies Record<string, (place: Place, key: string) => Text>;

/**
 * Returns null for a fault that only a later version knows.
 * @param retry how to repeat what has failed, such as "try again"
 */
export function faultAdvice({ kind, key = "" }: Fault, place: Place, retry: Text): Text | null {
  const { name } = place;
  if (kind === "host-key" && name !== undefined)
    return say`if you did not reinstall or replace the server, another machine may be posing as it. On the server, ${mayRun("listHostKeys")}. If it shows ${key}, ${run("acceptHostKey", { name, key })}`;
  if (kind === "credentials")
    return name === undefined
      ? say`check the access key, the secret key and the region. Then ${retry}`
      : say`get a valid key from the provider, and ${run("setBackupCredentials", { name })}`;
  if (!Object.hasOwn(steps, kind)) return null;
  const step: (place: Place, key: string) => Text = steps[kind as keyof typeof steps];
  return say`${step(place, key)}. Then ${retry}`;
}

/** Both spellings of an ambiguous SFTP address; null for any other URL. */
export function spellingAdvice(url: string): Text | null {
  const readings = readingsOf(url);
  if (readings === null) return null;
  const spell = (address: SftpAddress): string =>
    `${address.path}${address.path.startsWith("/") ? "" : " in the user's home directory"} on port ${address.port}, write ${shellWord(sftpUrlOf(address))}`;
  return say`for the directory ${spell(readings.usual)}, and for the directory ${spell(readings.restic)}`;
}
