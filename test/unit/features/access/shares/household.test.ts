import { expect, it } from "vitest";
import { setShareRequest } from "#features/access/shares/contract.ts";
import { homeName } from "#features/access/shares/home-folders.ts";
import { changedSettings } from "#features/access/shares/settings.ts";
import { servedShares } from "#features/access/smb/served.ts";
import { accessOf } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sampleShare, servicesWith } from "./samples.ts";

it.each<[Partial<Share>, string | null]>([
  [{ users: ["@family"] }, "write"],
  [{ users: ["@parents"] }, null],
  [{ users: ["@family"], readOnlyUsers: ["kim"] }, "read"],
  [{ users: ["@family"], readOnlyUsers: ["@kids"] }, "write"],
  [{ users: ["kim"], readOnlyUsers: ["@kids"] }, "write"],
  [{ allUsers: true, readOnlyUsers: ["@kids"] }, "read"],
  [{ users: ["family"] }, null],
  [{ users: ["@family"], deniedUsers: ["kim"] }, null],
  [{ allUsers: true, deniedUsers: ["kim"] }, null],
])("gives a member of two groups the right access to %j", (lists, access) =>
  expect(accessOf(sampleShare(lists), { name: "kim", groups: ["family", "kids"] })).toBe(access),
);

it("does not serve a share whose only group is empty", () =>
  expect(servedShares([sampleShare({ users: ["@family"] })], [{ name: "alice" }])).toEqual([]));

it.each<Partial<Share>>([{ users: [] }, { allUsers: true, users: [], deniedUsers: ["alice"] }])(
  "does not serve %j, because Samba reads an empty list as everybody",
  (lists) => expect(servedShares([sampleShare(lists)], [{ name: "alice" }])).toEqual([]),
);

it.each<[string, Partial<Share>[], string[], string]>([
  ["alice", [], [], "alice"],
  ["alice", [], ["alice"], "alice-2"],
  ["alice", [{ name: "alice", users: [] }], ["alice", "alice-2"], "alice-3"],
  ["alice", [{ name: "Alice" }], ["alice"], "Alice"],
  ["alice", [{ name: "alice", allUsers: true }], ["alice"], "alice-2"],
  ["alice", [{ name: "alice", nfs: true }], ["alice"], "alice-2"],
  ["homes", [], [], "homes-2"],
])(
  "names the home folder of %s beside the shares %j and the directories %j",
  (user, shares, directories, name) => {
    const document = { view: () => ({ services: servicesWith(...shares.map(sampleShare)) }) };
    expect(homeName(user, { document } as never, directories)).toBe(name);
  },
);

const changed = (before: Partial<Share>, change: object): Share =>
  changedSettings(sampleShare({ nfs: true, ...before }), setShareRequest.parse(change));

it.each<[Partial<Share>, object, Partial<Share>]>([
  [{}, { writer: "both" }, { writer: "smb", isMixed: true }],
  [{}, { writer: "nfs" }, { writer: "nfs", squash: "all" }],
  [{ isMixed: true }, { writer: "nfs", squash: "none" }, { writer: "nfs", squash: "none" }],
  [{ writer: "nfs", squash: "none" }, { writer: "smb" }, { writer: "smb" }],
  [{ writer: "nfs", squash: "none" }, { time_machine: false }, { writer: "nfs", squash: "none" }],
  [{ recycleSeconds: 60 }, { recycle_seconds: null }, {}],
])("changes %j by %j, and a repetition changes nothing more", (before, change, after) => {
  expect(changed(before, change)).toStrictEqual(sampleShare({ nfs: true, ...after }));
  expect(changed(after, change)).toStrictEqual(changed(before, change));
});

it.each<[Partial<Share>, object, string]>([
  [{ nfs: false }, { writer: "both" }, "requires --smb and --nfs"],
  [{ isMixed: true }, { squash: "none" }, "only --squash all"],
  [{ timeMachine: true }, { writer: "both" }, "not through NFS"],
  [{ timeMachine: true }, { recycle_seconds: 60 }, "cannot have a recycle bin"],
  [{ writer: "nfs" }, { recycle_seconds: 60 }, "written through SMB"],
])("refuses to change %j by %j", (before, change, reason) =>
  expect(() => changed(before, change)).toThrow(reason),
);
