// A restore into another share must not give anybody more access to the files than the share in the backup did.
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Account } from "#features/access/users/accounts.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { admitsNobody, commonClients } from "#features/storage/share-volumes/common-clients.ts";
import { canWrite, inheritedAccess, smbAccessOf, squashOf } from "#features/storage/share-volumes/rights.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { shellWord } from "#ids/shell-word.ts";

interface Gain {
  readonly who: string;
  /** The options of `share set` that end the gain; null if there are none. */
  readonly options: readonly string[] | null;
}

/**
 * The error for a restore into another share that gives more access than the saved share; undefined if it does not.
 * Only the message of a source's error reaches the user, so it contains the remedies.
 */
export function widerShareError(
  saved: ShareSettings,
  share: ShareSettings,
  present: readonly Account[],
): MicrocephError | undefined {
  const gains = [
    userGain(saved, share, present),
    clientGain("smb", saved, share),
    nfsGain(saved, share),
  ].filter((gain) => gain !== null);
  if (gains.length === 0) return undefined;
  // No button: a restore's result has only the message of a source's error.
  const change = gains.every(({ options }) => options !== null)
    ? `, or run \`microceph share set ${shellWord(share.name)} ${gains.flatMap(({ options }) => options).join(" ")}\` and repeat the restore`
    : "";
  return new MicrocephError(
    "SHARE_EXPOSED",
    `the present share ${share.name} would give these users or clients more access to the files than the share in the backup does: ${gains.map(({ who }) => who).join(", ")}. Restore this share with --as and an unused name${change}. The present files are kept`,
  );
}

function userGain(saved: ShareSettings, share: ShareSettings, present: readonly Account[]): Gain | null {
  const rank = (settings: ShareSettings, user: Account): number =>
    [null, "read", "write"].indexOf(smbAccessOf(settings, user));
  const laterRank = (settings: ShareSettings): number =>
    settings.smb && settings.allUsers ? 1 + Number(canWrite(settings, "smb")) : 0;
  const gaining = present.filter((user) => rank(share, user) > rank(saved, user)).map(({ name }) => name);
  const laterUsersGain = laterRank(share) > laterRank(saved);
  if (gaining.length === 0 && !laterUsersGain) return null;
  const narrowed = { ...share, allUsers: share.allUsers && !laterUsersGain };
  const options = present.flatMap((user) => {
    const allowed = Math.min(rank(saved, user), rank(share, user));
    if (rank(narrowed, user) === allowed) return [];
    const removal = inheritedAccess(narrowed, user) === null ? "--remove-user" : "--deny";
    return `${[removal, "--read-only", "--user"][allowed]} ${shellWord(user.name)}`;
  });
  if (laterUsersGain) {
    options.unshift("--all-users false");
    gaining.push("all users who are added later");
  }
  return { who: gaining.join(", "), options };
}

/** The clients that only the present share admits by a protocol that both shares offer. */
function clientGain(protocol: "smb" | "nfs", saved: ShareSettings, share: ShareSettings): Gain | null {
  const [former, clients] = [clientListsOf(saved)[protocol], clientListsOf(share)[protocol]];
  if (!saved[protocol] || !share[protocol] || former.length === 0 || admitsNobody(clients)) return null;
  const common = commonClients(former, clients);
  const gaining = clients.filter((client) => !common.includes(client));
  if (clients.length > 0 && gaining.length === 0) return null;
  return {
    who: `${protocol.toUpperCase()} clients ${gaining.length === 0 ? "at any address" : `at ${gaining.join(", ")}`}`,
    options: admitsNobody(common) ? null : common.map((client) => `--${protocol}-client ${client}`),
  };
}

/** NFS has no users, so its clients gain by the list, by the right to write, or by no longer being bound by file modes. */
function nfsGain(saved: ShareSettings, share: ShareSettings): Gain | null {
  if (!share.nfs) return null;
  const obeysModes = (one: ShareSettings): boolean => one.writer === "nfs" && squashOf(one) === "root";
  const hasMoreRights =
    !saved.nfs ||
    (canWrite(share, "nfs") && !canWrite(saved, "nfs")) ||
    (obeysModes(saved) && !obeysModes(share));
  const gain = hasMoreRights ? { who: "NFS clients", options: null } : clientGain("nfs", saved, share);
  return gain?.options === null && share.smb ? { ...gain, options: ["--nfs false"] } : gain;
}
