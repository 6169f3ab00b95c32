// A home folder is an ordinary share that admits one user (docs/design/shares.md#groups-and-home-folders).

import { z } from "zod";
import { unchangedFlag } from "#api/contract/shape.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { type Account, accountEntry, accountsOf } from "#features/access/users/accounts.ts";
import { homeFoldersEntry, homeOf } from "#features/access/users/homes.ts";
import { defaultRecycleSeconds } from "#features/storage/share-volumes/bin-defaults.ts";
import { shareName } from "#features/storage/share-volumes/names.ts";
import { findShare, isIdInUse, shareId, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { type CephWork, defineJob, type Remembers } from "#node/define-job.ts";
import type { ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { specOf } from "#node/services/placed-report.ts";
import { allKeptFiles, checkCreation } from "./checks.ts";
import { type CreatedHomes, createShareRequest, shareEndpoints } from "./contract.ts";
import { runCreation } from "./jobs.ts";

export function hasHomeFolders(cluster: ReadsDocument): boolean {
  return homeFoldersEntry.get(cluster.document.view().services)?.isEnabled === true;
}

/** The accounts that should have a home folder, but have none. */
export function withoutHome(cluster: ReadsDocument): Account[] {
  const accounts = hasHomeFolders(cluster) ? accountsOf(cluster.document.view().services) : [];
  const shares = sharesOf(cluster.document.view().services);
  return accounts.filter((account) => homeOf(account, shares) === undefined);
}

/**
 * The user's own name, or else that name with a number. A share is taken over only if it admits nobody but this user.
 * The files of a removed share are never taken over, because they may belong to an earlier user with the same name.
 * The folder's ID always follows from the result, because that is how the account finds the folder after a rename.
 * @param directories the IDs of the removed shares that have files, and the IDs that follow from their names
 */
export function homeName(user: string, cluster: ReadsDocument, directories: readonly string[]): string {
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? user : `${user}-${number}`;
    if (!shareName.safeParse(name).success) continue;
    const { services } = cluster.document.view();
    const share = findShare(services, name);
    if (share === undefined && !directories.includes(shareId(name)) && !isIdInUse(services, shareId(name)))
      return name;
    if (share?.id !== undefined) continue;
    const isPrivate = share?.smb && !share.nfs && !share.allUsers && share.readOnlyUsers.length === 0;
    if (isPrivate && !share.timeMachine && share.users.join() === user) return share.name;
  }
}

const homeMemory = z.object({ user: z.string(), passwordSetAt: z.string(), share: z.string() });

async function createHome(
  { name: user, passwordSetAt }: Account,
  work: CephWork & Remembers<z.infer<typeof homeMemory>>,
): Promise<string> {
  const { cluster } = work;
  const kept = await allKeptFiles(work);
  // The directory of an interrupted attempt is empty as long as no share has served it.
  const earlier = work.memory;
  const own =
    earlier?.user === user && earlier.passwordSetAt === passwordSetAt ? shareId(earlier.share) : null;
  const name = homeName(
    user,
    cluster,
    kept
      .flatMap((one) => (one.name === null ? [one.id] : [one.id, shareId(one.name)]))
      .filter((id) => id !== own),
  );
  work.remember({ user, passwordSetAt, share: name });
  const request = createShareRequest.parse({ name, users: [user], recycle_seconds: defaultRecycleSeconds });
  const existing = findShare(cluster.document.view().services, name);
  // If SMB shares exist but no SMB gateway does, the owner has disabled the gateway. Adding a user must not enable it.
  const isFirst = !sharesOf(cluster.document.view().services).some((one) => one.smb && one.name !== name);
  const enabled = { smb: isFirst || specOf(cluster, smbKind) !== null, nfs: false };
  await runCreation(existing ?? { ...(await checkCreation(request, work)), isHome: true }, work, enabled);
  const account = accountEntry.get(cluster.document.view().services, user);
  if (account !== undefined) accountEntry.put(cluster.document, { ...account, home: name });
  return name;
}

/** These jobs run one at a time. Otherwise, one job would treat another job's unfinished directory as a removed share. */
const turns = new Exclusive();

export const createHomesJob = defineJob({
  kind: "share.create-homes",
  request: z.object({ users: z.array(z.string()), unchanged: unchangedFlag }),
  result: shareEndpoints.setHomeFolders.result,
  memory: homeMemory,
  needs: "ceph",
  run: async ({ users, unchanged }, work): Promise<CreatedHomes> => {
    const homes: CreatedHomes["homes"][number][] = [];
    for (const user of users) {
      await turns.run([user], async () => {
        const account = withoutHome(work.cluster).find(({ name }) => name === user);
        if (account !== undefined) homes.push({ user, share: await createHome(account, work) });
      });
    }
    return { homes, ...(unchanged && { unchanged }) };
  },
});

const homeMissing = defineCondition<{ name: string }>({
  code: "HOME_FOLDER_MISSING",
  severity: "info",
  delayMs: 600_000,
  problem: ({ name }) => say`${name} has no home folder`,
  advice: say`to create the missing home folders, ${run("createHomeFolders")}`,
});

export function homeConditions(cluster: ReadsDocument, now: () => number): Condition[] {
  // A home folder that the owner has removed is not a problem.
  return withoutHome(cluster)
    .filter(({ home }) => home === undefined)
    .flatMap((one) => homeMissing.raiseAfter(now() - Date.parse(one.passwordSetAt), one));
}

export function savedHomeFolders({ services }: SavedConfiguration, cluster: WritesDocument): SavedSetting[] {
  const saved = homeFoldersEntry.get(services);
  const isUnset = (): boolean => homeFoldersEntry.get(cluster.document.view().services) === undefined;
  if (!saved?.isEnabled || !isUnset()) return [];
  const restore = async (): Promise<null> => {
    if (isUnset()) homeFoldersEntry.put(cluster.document, saved);
    return null;
  };
  return [
    { source: "home-folders", title: "the creation of a home folder for each new user", after: "*", restore },
  ];
}
