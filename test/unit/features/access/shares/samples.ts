import type { DesiredServices } from "#control/services/daemon-kind.ts";
import type { Account } from "#features/access/users/accounts.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { shareKey } from "#test/support/entry-keys.ts";

const at = "2026-01-01T00:00:00.000Z";

/** An SMB share that only alice may use. */
export function sampleShare(changes: Partial<Share> = {}): Share {
  const name = changes.name ?? "photos";
  return {
    name,
    fs: "shares",
    smb: true,
    nfs: false,
    writer: "smb",
    allUsers: false,
    users: ["alice"],
    readOnlyUsers: [],
    clients: [],
    quotaBytes: null,
    timeMachine: false,
    path: `/volumes/microceph-shares/${shareId(name)}/0a1b`,
    createdAt: at,
    ...changes,
  };
}

export const alice: Account = { name: "alice", uid: 60_601, passwordSetAt: at };
export const bob: Account = { name: "bob", uid: 60_602, passwordSetAt: at };

export function servicesWith(...shares: Share[]): DesiredServices {
  return Object.fromEntries(shares.map((share) => [shareKey(share.name), share]));
}
