import { z } from "zod";
import { withKeyFile } from "../../../ceph/command/rbd.ts";
import type { CephWork } from "../../../node/define-job.ts";
import { adminTimeoutMs, radosgwAdminOf } from "../../access/s3/radosgw-admin.ts";
import { s3UsersOf } from "../../access/s3/s3-users.ts";
import type { ShareSettings } from "../../storage/share-volumes/share-schema.ts";
import { findShare, shareEntry, sharesOf } from "../../storage/share-volumes/stored-shares.ts";
import { accountEntry, accountsOf, passwordKey, uidFor } from "../../access/users/accounts.ts";
import type { S3UserRecord, UserRecord } from "./catalog.ts";
import { newOwnerText, s3KeysText, userAccessText } from "./restored-access.ts";
import type { Announce, Outcome } from "./restoring.ts";

const existing: Outcome = { skipped: "the user already exists" };

/**
 * Creates an SMB user with its former password. A user that exists keeps its password.
 * @param backedUpShares the settings of the shares in the same backup
 */
export async function restoreUser(
  { account, hash }: UserRecord,
  backedUpShares: readonly ShareSettings[],
  { cluster: { document }, ceph, signal }: CephWork,
  announce: Announce,
): Promise<Outcome> {
  const { name } = account;
  const source = `user:${name}`;
  if (accountsOf(document.view().services).some((one) => one.name === name)) return existing;
  // The hash is stored first, so that a gateway finds it as soon as it sees the account.
  await ceph.setSecret(passwordKey(name), hash, { deadlineMs: 30_000, signal });
  // The user's removal has also removed it from the lists, so it could write to a share that admits all users.
  for (const former of backedUpShares.filter(({ readOnlyUsers }) => readOnlyUsers.includes(name))) {
    const share = findShare(document.view().services, former.name);
    if (share?.allUsers && ![...share.users, ...share.readOnlyUsers].includes(name))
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
    swift_keys: z.array(z.unknown()).default([]),
  }),
});
type S3Metadata = z.output<typeof s3Metadata>;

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
  const formerKeys = former.data.keys.map(({ access_key }) => access_key);
  // An application may already use the key that the new owner was given.
  const keys = [
    ...former.data.keys,
    ...(present?.data.keys ?? []).filter(({ access_key }) => !formerKeys.includes(access_key)),
  ];
  const swiftKeys = [...former.data.swift_keys, ...(present?.data.swift_keys ?? [])];
  const merged = { ...(present ?? former), data: { ...former.data, keys, swift_keys: swiftKeys } };
  announce(source, s3KeysText(name, formerKeys, former.data.swift_keys.length));
  await withKeyFile(work.cluster.deps.cephNode.deps.paths, JSON.stringify(merged), (file) =>
    run(["metadata", "put", `user:${name}`, `--infile=${file}`], adminTimeoutMs),
  );
  return { to: source };
}

/** Creates the removed owner of a bucket with a new key, and without its former keys and capabilities. */
export async function createOwner(name: string, work: CephWork, announce: Announce): Promise<void> {
  announce(`s3-user:${name}`, newOwnerText(name));
  await s3UsersOf(work).create(name, newOwnerName, false);
}
