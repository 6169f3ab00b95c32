import { z } from "zod";
import { adminTimeoutMs, radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { s3UsersOf } from "#features/access/s3/s3-users.ts";
import { requireFormatFor } from "#features/access/shares/checks.ts";
import { accountEntry, accountsOf, passwordKey, uidFor } from "#features/access/users/accounts.ts";
import { accessOf, withDeniedUsers } from "#features/storage/share-volumes/rights.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import {
  findShare,
  idOfShare,
  shareEntry,
  sharesOf,
  shareWithId,
} from "#features/storage/share-volumes/stored-shares.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import type { CephWork } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import type { S3UserRecord, UserRecord } from "../catalog.ts";
import { groupDifference } from "./changed-groups.ts";
import { newOwnerText, s3KeysText, userAccessText } from "./restored-access.ts";
import type { Announce, Outcome } from "./restoring.ts";

const existing: Outcome = { skipped: "the user already exists", exists: true };

/**
 * Creates an SMB user with its former password. A user that exists keeps its password and its groups.
 * @param backedUpShares the settings of the shares in the same backup
 */
export async function restoreUser(
  { account, hash }: UserRecord,
  backedUpShares: readonly ShareSettings[],
  {
    cluster,
    ceph,
    signal,
  }: Pick<CephWork, "cluster" | "signal"> & { readonly ceph: Pick<CephWork["ceph"], "setSecret"> },
  announce: Announce,
): Promise<Outcome> {
  const { name } = account;
  const { document } = cluster;
  const source = `user:${name}`;
  const present = accountsOf(document.view().services).find((one) => one.name === name);
  if (present !== undefined) {
    const difference = groupDifference(account, present);
    return difference === null ? existing : { skipped: `the user was not changed, and ${difference}` };
  }
  // The hash is stored first, so that a gateway finds it as soon as it sees the account.
  await ceph.setSecret(passwordKey(name), hash, { deadlineMs: 30_000, signal });
  // The user's removal has also removed it from the lists, so it could write to a share that admits all users, or
  // one of its groups. A share may also no longer list the group that restricted the user.
  // A share may have been renamed since the backup, or restored under another ID.
  const candidates = backedUpShares.flatMap((former) =>
    [former, findShare(document.view().services, former.name) ?? former].map((one) => ({
      former,
      id: idOfShare(one),
    })),
  );
  for (const { former, id } of candidates) {
    const share = shareWithId(document.view().services, id);
    if (share === undefined || [...share.users, ...share.readOnlyUsers].includes(name)) continue;
    if (former.deniedUsers?.includes(name)) {
      const restricted = withDeniedUsers(share, [...(share.deniedUsers ?? []), name]);
      requireFormatFor(restricted, cluster);
      shareEntry.put(document, restricted);
    } else if (accessOf(former, account) === "read" && accessOf(share, account) === "write")
      shareEntry.put(document, { ...share, readOnlyUsers: [...share.readOnlyUsers, name].sort() });
  }
  const { services } = document.view();
  if (accountsOf(services).some((one) => one.name === name)) return existing;
  announce(source, userAccessText(account, sharesOf(services)));
  accountEntry.put(document, { ...account, uid: uidFor(name, [...accountsOf(services), account]) });
  return { to: source };
}

/** The display name of a user that `createOwner` has created. It lets a later restore add the user's former keys. */
const newOwnerName = "Owner of a restored bucket";

const s3Metadata = z.looseObject({
  data: z.looseObject({
    display_name: z.string().default(""),
    keys: z.array(z.looseObject({ access_key: z.string() })).default([]),
    swift_keys: z.array(z.looseObject({ user: z.string() })).default([]),
    subusers: z.array(z.looseObject({ id: z.string() })).default([]),
    caps: z.array(z.unknown()).default([]),
  }),
});
type S3Metadata = z.output<typeof s3Metadata>;

/**
 * Adds the former keys to a user that `createOwner` has created. Everything else stays as it is, because an application
 * may already use the new key, and the operator may have limited or suspended the user since.
 */
function withFormerKeys(present: S3Metadata, { data: former }: S3Metadata): S3Metadata {
  const union = <T>(old: readonly T[], current: readonly T[], id: keyof T): T[] => [
    ...old.filter((one) => !current.some((other) => other[id] === one[id])),
    ...current,
  ];
  const data = {
    ...present.data,
    display_name: former.display_name,
    keys: union(former.keys, present.data.keys, "access_key"),
    swift_keys: union(former.swift_keys, present.data.swift_keys, "user"),
    subusers: union(former.subusers, present.data.subusers, "id"),
  };
  return { ...present, data };
}

export async function hasS3User(name: string, work: CephWork): Promise<boolean> {
  return (await s3UsersOf(work).list()).some((one) => one.name === name);
}

/** Creates an S3 user with its former keys. A user that exists keeps its keys. It needs a gateway. */
export async function restoreS3User(
  { name, metadata }: S3UserRecord,
  work: CephWork,
  announce: Announce,
): Promise<Outcome> {
  const run = radosgwAdminOf(work);
  const source = `s3-user:${name}`;
  const former = s3Metadata.parse(metadata);
  const present = (await hasS3User(name, work))
    ? s3Metadata.parse(await run(["metadata", "get", `user:${name}`], adminTimeoutMs))
    : undefined;
  const isNewOwner = ({ data }: S3Metadata): boolean => data.display_name === newOwnerName;
  if (present !== undefined && (!isNewOwner(present) || isNewOwner(former))) return existing;
  const { keys, swift_keys, caps, admin } = former.data;
  const formerRights = caps.length > 0 || String(admin) === "true" ? "administrative" : "former";
  const accessKeys = keys.map(({ access_key }) => access_key);
  announce(source, s3KeysText(name, accessKeys, swift_keys.length, present ? "present" : formerRights));
  const merged = present === undefined ? metadata : withFormerKeys(present, former);
  await withTemporaryFile(pathsOf(work.cluster).run, JSON.stringify(merged), (file) =>
    run(["metadata", "put", `user:${name}`, `--infile=${file}`], adminTimeoutMs),
  );
  return { to: source };
}

/** Creates the removed owner of a bucket with a new key, and without its former keys and capabilities. */
export async function createOwner(name: string, work: CephWork, announce: Announce): Promise<void> {
  announce(`s3-user:${name}`, newOwnerText(name));
  await s3UsersOf(work).create(name, newOwnerName, false);
}
