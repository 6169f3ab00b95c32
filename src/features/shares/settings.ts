import { MicrocephError } from "../../errors/microceph-error.ts";
import type { CreateShareRequest, SetShareRequest } from "./contract.ts";
import type { ShareSettings } from "./stored-shares.ts";

const defaultFileSystem = "shares";

/**
 * The file system for a new share: the one that all other shares use, or the only one, or a new one. Each further file
 * system occupies a metadata server that would otherwise be a standby. Throws USAGE if the choice is not obvious.
 */
export function chooseFileSystem(
  existing: readonly string[],
  shares: readonly Pick<ShareSettings, "fs">[],
): string {
  const used = [...new Set(shares.map(({ fs }) => fs))];
  const candidates = used.length > 0 ? used : existing;
  if (candidates.length === 0 || candidates.includes(defaultFileSystem)) return defaultFileSystem;
  if (candidates.length === 1 && candidates[0] !== undefined) return candidates[0];
  throw usage(`the cluster has the file systems ${existing.join(", ")}; choose one with --fs`);
}

/** The settings of a new share. Throws USAGE. */
export function newSettings(request: CreateShareRequest, fs: string): ShareSettings {
  const { name, nfs, users, read_only_users: readOnlyUsers } = request;
  const smb = request.smb || !nfs;
  const writer = request.writer ?? (smb ? "smb" : "nfs");
  if (!{ smb, nfs }[writer]) throw usage(`--writer ${writer} requires --${writer}`);
  if (nfs && request.clients.length === 0) throw clientsRequired();
  refuseRepeated(users, readOnlyUsers);
  if (!smb) refuseUsersForNfs([...users, ...readOnlyUsers]);
  return checked({
    name,
    fs,
    smb,
    nfs,
    writer,
    allUsers: users.length + readOnlyUsers.length === 0,
    users: sorted(users),
    readOnlyUsers: sorted(readOnlyUsers),
    clients: clientList(request.clients),
    quotaBytes: request.quota_bytes ?? null,
    timeMachine: request.time_machine,
  });
}

/** The settings of a share after a change. Applying a change twice gives the same result. Throws USAGE. */
export function changedSettings<Settings extends ShareSettings>(
  before: Settings,
  change: SetShareRequest,
): Settings {
  const { add_users: writers, add_read_only_users: readers, remove_users: removed } = change;
  const { smb = before.smb, nfs = before.nfs, all_users: allUsers = before.allUsers } = change;
  refuseRepeated(writers, readers, removed);
  if (!smb) refuseUsersForNfs([...writers, ...readers]);
  if (allUsers && removed.length > 0) {
    throw usage(
      `${removed.join(", ")} would still have access, because the share is open to all users: add --all-users false, and add --user for each user who keeps access`,
    );
  }
  if (nfs && !before.nfs && before.clients.length === 0 && change.clients === undefined)
    throw clientsRequired();
  const named = [...writers, ...readers, ...removed];
  const others = (names: readonly string[]): string[] => names.filter((name) => !named.includes(name));
  return checked({
    ...before,
    smb,
    nfs,
    allUsers,
    users: sorted([...others(before.users), ...writers]),
    readOnlyUsers: sorted([...others(before.readOnlyUsers), ...readers]),
    clients: clientList(change.clients ?? before.clients),
    quotaBytes: change.quota_bytes === undefined ? before.quotaBytes : change.quota_bytes,
    timeMachine: change.time_machine ?? before.timeMachine,
  });
}

function checked<Settings extends ShareSettings>(settings: Settings): Settings {
  const { smb, nfs, writer, timeMachine } = settings;
  if (!smb && !nfs)
    throw usage("a share needs SMB or NFS; to stop offering the share, run `microceph share remove NAME`");
  if (timeMachine && !(smb && writer === "smb"))
    throw usage("--time-machine requires a share that can be written through SMB");
  return settings;
}

function clientsRequired(): MicrocephError {
  return usage(
    "NFS has no passwords, so it requires a list of clients: add --client NETWORK, or --client '*' to allow all clients",
  );
}

function refuseUsersForNfs(names: readonly string[]): void {
  if (names.length > 0)
    throw usage("users apply only to SMB, which this share does not offer; restrict NFS with --client");
}

function refuseRepeated(...lists: readonly (readonly string[])[]): void {
  const all = lists.flatMap(sorted);
  const repeated = all.find((name, index) => all.indexOf(name) !== index);
  if (repeated !== undefined)
    throw usage(`the user ${repeated} appears in two options that contradict each other`);
}

function clientList(clients: readonly string[]): string[] {
  return clients.includes("*") ? [] : sorted(clients);
}

function sorted(items: readonly string[]): string[] {
  return [...new Set(items)].sort();
}

function usage(message: string): MicrocephError {
  return new MicrocephError("USAGE", message);
}
