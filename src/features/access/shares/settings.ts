import { MicrocephError } from "#errors/microceph-error.ts";
import { defaultRecycleSeconds } from "#features/storage/share-volumes/bin-defaults.ts";
import {
  afterBinGrace,
  binLifetimeOf,
  withBinLifetime,
} from "#features/storage/share-volumes/bin-lifetime.ts";
import { clientListsOf, withClientLists } from "#features/storage/share-volumes/client-lists.ts";
import {
  canWrite,
  type Squash,
  squashOf,
  type Writer,
  withDeniedUsers,
  withWriter,
  writerOf,
} from "#features/storage/share-volumes/rights.ts";
import type { ClientLists, ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { say, withCommand } from "#health/text.ts";
import { requestRule } from "#state/document/grace-period.ts";
import type { CreateShareRequest, SetShareRequest } from "./contract.ts";

/** What decides the settings that a request for a new share omits. */
export interface Circumstances {
  readonly fs: string;
  /** The names of the users who exist. */
  readonly users: readonly string[];
  /** The share of this name, if the request is a repetition. */
  readonly existing?: ShareSettings | undefined;
  /** The time of the recycle bin of a removed share with this name. */
  readonly formerBinSeconds?: number | undefined;
}

/** False if the request leaves it to the default who gets access. */
export function namesUsers({ users, read_only_users: readers, all_users: all }: CreateShareRequest): boolean {
  return all === true || users.length + readers.length > 0;
}

type UserLists = Pick<ShareSettings, "allUsers" | "users" | "readOnlyUsers" | "deniedUsers">;

/** A repeated request gets the lists of the existing share, so that it neither fails nor admits the users added since. */
function newUserLists(request: CreateShareRequest, { users, existing }: Circumstances): UserLists {
  const { all_users: allUsers, denied_users: denied = [], new_user: newUser } = request;
  if (namesUsers(request)) {
    const named = { users: sorted(request.users), readOnlyUsers: sorted(request.read_only_users) };
    return withDeniedUsers<UserLists>({ allUsers: allUsers ?? false, ...named }, denied);
  }
  const admitted = (names: readonly string[]): string[] =>
    sorted([...names, ...(newUser ? [newUser.name] : [])]).filter((name) => !denied.includes(name));
  const lists = {
    allUsers: allUsers ?? existing?.allUsers ?? false,
    users: existing?.allUsers ? existing.users : admitted(existing?.users ?? users),
    readOnlyUsers: existing?.readOnlyUsers ?? [],
  };
  return withDeniedUsers<UserLists>(lists, [...denied, ...(existing?.deniedUsers ?? [])]);
}

function defaultBinSeconds(
  request: CreateShareRequest,
  { existing, formerBinSeconds }: Circumstances,
): number | undefined {
  if (existing !== undefined) return afterBinGrace(existing).recycleSeconds;
  return formerBinSeconds ?? request.default_recycle_seconds ?? defaultRecycleSeconds;
}

/** The settings of a new share. Throws USAGE. */
export function newSettings(request: CreateShareRequest, circumstances: Circumstances): ShareSettings {
  const { name, nfs, users, read_only_users: readOnlyUsers, denied_users: denied = [] } = request;
  const smb = request.smb || !nfs;
  const writer = request.writer ?? (smb ? "smb" : "nfs");
  checkWriter({ ...request, writer }, { smb, nfs }, writer);
  if (nfs && (request.nfs_clients ?? request.clients).length === 0) throw clientsRequired();
  refuseRepeated(users, readOnlyUsers, denied);
  if (!smb && (namesUsers(request) || denied.length > 0)) throw usersRequireSmb();
  const mayHaveBin = smb && writer !== "nfs" && !request.time_machine;
  const defaultSeconds = mayHaveBin ? defaultBinSeconds(request, circumstances) : undefined;
  const { recycle_seconds: recycleSeconds = defaultSeconds } = request;
  const base: ShareSettings = {
    name,
    fs: circumstances.fs,
    smb,
    nfs,
    writer: "smb",
    ...newUserLists(request, smb ? circumstances : { ...circumstances, users: [] }),
    clients: [],
    quotaBytes: request.quota_bytes ?? null,
    timeMachine: request.time_machine,
    ...(recycleSeconds != null && { recycleSeconds }),
  };
  const settings = checked(withWriter(base, writer, request.squash ?? "root"), request);
  return withClientLists<ShareSettings>(settings, changedLists({ smb: [], nfs: [] }, request, settings));
}

/** The settings of a share after a change. Applying a change twice gives the same result. Throws USAGE. */
export function changedSettings<Settings extends ShareSettings>(
  before: Settings,
  change: SetShareRequest,
): Settings {
  const { add_users: writers, add_read_only_users: readers, remove_users: removed } = change;
  const { smb = before.smb, nfs = before.nfs } = change;
  // Version 0.4.0 stored `allUsers` for every share without SMB, although nobody had chosen it.
  const allUsers = change.all_users ?? (before.allUsers && (before.smb || !smb));
  const { deny_users: denied = [], inherit_users: inheriting = [] } = change;
  refuseRepeated(writers, readers, removed, denied, inheriting);
  if (!smb && writers.length + readers.length > 0) throw usersRequireSmb();
  // Removing a user must never give access, so it does not lift a denial.
  const stillDenied = (before.deniedUsers ?? []).filter(
    (name) => ![...writers, ...readers, ...inheriting].includes(name),
  );
  const stillAdmitted = allUsers ? removed.filter((name) => !stillDenied.includes(name)) : [];
  if (stillAdmitted.length > 0) {
    throw usage(
      `${stillAdmitted.join(", ")} would still have access, because the share is open to all users: shut a user out with --deny, or add --all-users false, and --user for each user who keeps access`,
    );
  }
  const lists = clientListsOf(before);
  if (nfs && !before.nfs && lists.nfs.length === 0 && (change.nfs_clients ?? change.clients) === undefined)
    throw clientsRequired();
  const named = [...writers, ...readers, ...removed, ...denied, ...inheriting];
  const others = (names: readonly string[]): string[] => names.filter((name) => !named.includes(name));
  const writer = change.writer ?? writerOf(before);
  checkWriter(change, { smb, nfs }, writer);
  const changed = {
    ...withWriter(
      withDeniedUsers(before, [...stillDenied, ...denied]),
      writer,
      change.squash ?? squashAfter(before, writer),
    ),
    smb,
    nfs,
    allUsers,
    users: sorted([...others(before.users), ...writers]),
    readOnlyUsers: sorted([...others(before.readOnlyUsers), ...readers]),
    quotaBytes: change.quota_bytes === undefined ? before.quotaBytes : change.quota_bytes,
    timeMachine: change.time_machine ?? before.timeMachine,
  };
  if (change.expect_mass_changes === false) delete changed.expectsMassChanges;
  else if (change.expect_mass_changes) changed.expectsMassChanges = true;
  if (change.recycle_seconds === null) delete changed.recycleSeconds;
  else if (change.recycle_seconds !== undefined) changed.recycleSeconds = change.recycle_seconds;
  const settings = checked(changed, change);
  // NFS must not inherit a list that was chosen for SMB and is being replaced.
  const dropsNfsList = !before.nfs && !nfs && change.smb_clients && before.clientsByProtocol === undefined;
  return withClientLists(
    settings,
    changedLists(dropsNfsList ? { ...lists, nfs: [] } : lists, change, settings),
  );
}

/** Like `changedSettings`, but a shorter time for the recycle bin gets a grace period unless it is confirmed. */
export function changedWithGrace<Settings extends ShareSettings>(
  before: Settings,
  change: SetShareRequest,
  now: number,
): Settings {
  const { consent, recycle_seconds: seconds, ...others } = change;
  // A consent to another change must not delete files as a side effect.
  const rivals =
    seconds === undefined ? Object.values(others).flat() : [others.writer, others.squash, others.erasure];
  const isConfirmed = consent === true && rivals.every((value) => value === undefined);
  if (isConfirmed || seconds === null) return changedSettings(afterBinGrace(before), change);
  const settings = changedSettings(before, change);
  if (seconds === undefined) return settings;
  return withBinLifetime(settings, requestRule(binLifetimeOf(before), seconds, now, Math.max));
}

/** The list for one protocol takes precedence over the list for both. Throws USAGE. */
function changedLists(
  before: ClientLists,
  { clients, smb_clients: smb, nfs_clients: nfs }: Pick<SetShareRequest, `${"" | "smb_" | "nfs_"}clients`>,
  offered: Pick<ShareSettings, "smb" | "nfs">,
): ClientLists {
  if (smb !== undefined && !offered.smb)
    throw usage("--smb-client requires a share that is offered by SMB; turn SMB on with --smb");
  if (nfs !== undefined && !offered.nfs)
    throw usage("--nfs-client requires a share that is offered by NFS; turn NFS on with --nfs");
  return { smb: clientList(smb ?? clients ?? before.smb), nfs: clientList(nfs ?? clients ?? before.nfs) };
}

/** NFS clients can change the files of SMB clients only by acting as the owner of those files. */
function squashAfter(before: ShareSettings, writer: Writer): Squash {
  if (writer === writerOf(before)) return squashOf(before);
  return writer === "nfs" ? "all" : "root";
}

function checkWriter(
  request: Pick<SetShareRequest, "writer" | "squash">,
  { smb, nfs }: Pick<ShareSettings, "smb" | "nfs">,
  writer: Writer,
): void {
  if (request.writer !== undefined && !{ smb, nfs, both: smb && nfs }[writer])
    throw usage(`--writer ${writer} requires ${writer === "both" ? "--smb and --nfs" : `--${writer}`}`);
  if (request.squash === undefined) return;
  if (!nfs) throw usage("--squash requires a share that is offered by NFS; turn NFS on with --nfs");
  if (writer === "both" && request.squash !== "all")
    throw usage(
      "--writer both allows only --squash all, because SMB clients can change only files of one owner",
    );
}

function checked<Settings extends ShareSettings>(
  settings: Settings,
  { recycle_seconds: recycleSeconds }: Pick<SetShareRequest, "recycle_seconds">,
): Settings {
  const { smb, nfs, timeMachine } = settings;
  if (!smb && !nfs)
    throw new MicrocephError("USAGE", "a share needs SMB or NFS", {
      hint: say`to stop offering the share, remove it${withCommand("open", { words: ["share", "remove", "NAME"] })}`,
    });
  if (timeMachine && !(smb && writerOf(settings) === "smb"))
    throw usage("--time-machine requires a share that can be written through SMB, and not through NFS");
  if (timeMachine && settings.recycleSeconds !== undefined)
    throw usage(
      "a share for Time Machine cannot have a recycle bin, because Time Machine deletes files to free space; add --recycle-bin none",
    );
  if (recycleSeconds != null && !(smb && canWrite(settings, "smb")))
    throw usage("--recycle-bin requires a share that can be written through SMB");
  return settings;
}

function clientsRequired(): MicrocephError {
  return usage(
    "NFS has no passwords, so it requires a list of clients: add --nfs-client NETWORK, or --nfs-client '*' to allow all clients",
  );
}

function usersRequireSmb(): MicrocephError {
  return usage("users apply only to SMB, which this share does not offer; restrict NFS with --nfs-client");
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
