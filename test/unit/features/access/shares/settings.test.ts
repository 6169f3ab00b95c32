import { expect, it } from "vitest";
import { createShareRequest, setShareRequest } from "#features/access/shares/contract.ts";
import { type Circumstances, changedSettings, newSettings } from "#features/access/shares/settings.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { shareName } from "#features/storage/share-volumes/names.ts";
import { type Share, shareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { serviceName } from "#state/document/entry-schemas.ts";
import { shareKey } from "#test/support/entry-keys.ts";
import { sampleShare } from "./samples.ts";

const created = (request: object, circumstances: Partial<Circumstances> = {}) =>
  newSettings(createShareRequest.parse({ name: "a", ...request }), {
    fs: "shares",
    users: ["alice", "bob"],
    ...circumstances,
  });
const changed = (before: Partial<Share>, change: object): Share =>
  changedSettings(sampleShare(before), setShareRequest.parse(change));

it.each([
  "100%U",
  "a]",
  "a\n[global]",
  "a\\",
  "a;b",
  "Glo bal",
  "homes",
  "IPC$",
  "a ",
  "a  b",
  "..",
  "-a",
  "",
])("rejects the share name %j", (name) => expect(shareName.safeParse(name).success).toBe(false));

it("gives names the same ID only if clients cannot tell them apart", () => {
  expect(shareId("Photos")).toBe("photos");
  expect(shareId(shareName.parse("BU\u0308RO"))).toBe(shareId("büro"));
  const names = ["büro", "bäro", "b-ro", "b ro", "写真", "音楽", "ß".repeat(60)];
  expect(new Set(names.map(shareId)).size).toBe(names.length);
  for (const name of names) expect(serviceName.safeParse(shareKey(name)).success, name).toBe(true);
});

const carol = { name: "carol", password: "long enough" };

it.each<[object, string[], Partial<Share>]>([
  [{}, ["alice", "bob"], { users: ["alice", "bob"] }],
  [{}, [], { users: [] }],
  [{ time_machine: true }, ["alice"], { users: ["alice"] }],
  [{ new_user: carol }, [], { users: ["carol"] }],
  [{ denied_users: ["bob"] }, ["alice", "bob"], { users: ["alice"], deniedUsers: ["bob"] }],
  [{ nfs: true, clients: ["*"] }, ["alice"], { users: [] }],
  [{ all_users: true }, ["alice"], { allUsers: true, users: [] }],
])("admits later users only on request: %j with the users %j", (request, users, lists) =>
  expect(created(request, { users })).toMatchObject({ allUsers: false, readOnlyUsers: [], ...lists }),
);

it.each<Partial<Share>>([
  { users: ["alice"], recycleSeconds: 600 },
  { users: [] },
  { allUsers: true, users: [] },
  { users: ["@family"], readOnlyUsers: ["alice"], deniedUsers: ["bob"] },
])("repeats the creation of %j without changing its users or its recycle bin", (settings) => {
  const existing = shareSettings.parse(sampleShare({ name: "a", ...settings }));
  expect(created({}, { existing, formerBinSeconds: 60 })).toStrictEqual(existing);
});

it.each<[Partial<Share>, object, Partial<Share>]>([
  [{}, { deny_users: ["alice"] }, { users: [], deniedUsers: ["alice"] }],
  [{ deniedUsers: ["bob"] }, { add_read_only_users: ["bob"] }, { readOnlyUsers: ["bob"] }],
  [{ deniedUsers: ["bob"] }, { inherit_users: ["alice", "bob"] }, { users: [] }],
  [
    { deniedUsers: ["bob"] },
    { all_users: true, remove_users: ["bob"] },
    { allUsers: true, deniedUsers: ["bob"] },
  ],
  [{ deniedUsers: ["bob"] }, { add_users: ["@all"] }, { users: ["@all", "alice"], deniedUsers: ["bob"] }],
])("lifts a denial only on request: %j changed by %j", (before, change, after) =>
  expect(changed(before, change)).toStrictEqual(sampleShare(after)),
);

it("offers a new share by SMB, unless only NFS is chosen", () => {
  expect(created({})).toMatchObject({ smb: true, nfs: false, writer: "smb" });
  expect(created({ read_only_users: ["Bob"] })).toMatchObject({ allUsers: false, readOnlyUsers: ["bob"] });
  expect(created({ nfs: true, clients: ["*"] })).toMatchObject({ smb: false, writer: "nfs", clients: [] });
});

it.each([
  [{ nfs: true }, "requires a list of clients"],
  [{ nfs: true, clients: ["*"], users: ["alice"] }, "users apply only to SMB"],
  [{ nfs: true, clients: ["*"], time_machine: true }, "--time-machine requires"],
  [{ writer: "nfs" }, "requires --nfs"],
  [{ users: ["bob"], denied_users: ["bob"] }, "two options that contradict each other"],
  [{ users: ["bob"], read_only_users: ["bob"] }, "two options that contradict each other"],
])("refuses to create %j", (request, message) => expect(() => created(request)).toThrow(message));

it("moves a user between the lists, and keeps the other settings", () => {
  expect(changed({ users: ["alice", "bob"], quotaBytes: 1 }, { add_read_only_users: ["bob"] })).toEqual(
    sampleShare({ users: ["alice"], readOnlyUsers: ["bob"], quotaBytes: 1 }),
  );
});

it("does not open a share to everybody when its last user is removed", () => {
  expect(changed({}, { remove_users: ["alice"] })).toMatchObject({ allUsers: false, users: [] });
});

it.each([
  [{}, { nfs: true }, "requires a list of clients"],
  [{}, { smb: false }, "needs SMB or NFS"],
  [{ allUsers: true, readOnlyUsers: ["bob"] }, { remove_users: ["bob"] }, "would still have access"],
])("refuses to change %j with %j", (before, change, message) =>
  expect(() => changed(before, change)).toThrow(message),
);

const lan = "192.0.2.0/24";
const server = "192.0.2.7";

it("stores one list for both protocols only in `clients`", () => {
  const both = changed({ clients: [lan] }, { nfs: true });
  expect(both).toEqual(sampleShare({ nfs: true, clients: [lan] }));
  const separate = changed(both, { nfs_clients: [server] });
  expect(clientListsOf(separate)).toEqual({ smb: [lan], nfs: [server] });
  expect(changed(separate, { clients: [lan] })).toEqual(both);
});

it.each([
  [["*"], [server], [server]],
  [[lan], ["*"], [lan]],
  [
    [lan, "2001:db8::1"],
    [server, "198.51.100.1", "2001:db8::/32"],
    [server, "2001:db8::1"],
  ],
  [[lan], ["198.51.100.1"], ["100::1"]],
  [["0.0.0.0/0"], ["::/0"], ["100::1"]],
])("stores in `clients` only the clients that both %j and %j admit", (smb, nfs, common) => {
  expect(created({ smb: true, nfs: true, smb_clients: smb, nfs_clients: nfs }).clients).toEqual(common);
});

it("never lets NFS inherit a list that is for SMB", () => {
  const restricted = changed({ clients: [server] }, { smb_clients: [lan] });
  expect(() => changed(restricted, { nfs: true })).toThrow("requires a list of clients");
  expect(restricted.clients).toEqual(["100::1"]);
});

it("refuses a list for a protocol that the share does not offer", () => {
  expect(() => created({ nfs_clients: [server] })).toThrow("--nfs-client requires");
  expect(() => created({ nfs: true, clients: [lan], smb_clients: [lan] })).toThrow("--smb-client requires");
});

it.each([
  [{}, 600],
  [{ recycle_seconds: 120 }, 120],
  [{ default_recycle_seconds: 120 }, 600],
  [{ recycle_seconds: null }, undefined],
  [{ time_machine: true }, undefined],
  [{ nfs: true, clients: ["*"] }, undefined],
])("gives a share that is created again with %j the recycle bin %s", (request, seconds) => {
  expect(created(request, { formerBinSeconds: 600 }).recycleSeconds).toBe(seconds);
});

it("uses the default time for a share that takes over no recycle bin", () => {
  expect(created({}).recycleSeconds).toBe(7 * 86_400);
  expect(created({ default_recycle_seconds: 120 }).recycleSeconds).toBe(120);
});

it("keeps all users when SMB is turned on only if the request says so", () => {
  // Version 0.4.0 stored this for every share without SMB.
  const nfsOnly: Partial<Share> = { smb: false, nfs: true, writer: "nfs", allUsers: true, users: [] };
  expect(changed(nfsOnly, { smb: true, add_users: ["bob"] })).toMatchObject({
    allUsers: false,
    users: ["bob"],
  });
  expect(changed(nfsOnly, { smb: true }).allUsers).toBe(false);
  expect(changed(nfsOnly, { smb: true, all_users: true }).allUsers).toBe(true);
  expect(changed({ allUsers: true }, { smb: true }).allUsers).toBe(true);
});

it("says that a group cannot be denied, instead of how to spell a name", () => {
  for (const { error } of [
    createShareRequest.safeParse({ name: "a", denied_users: ["@family"] }),
    setShareRequest.safeParse({ deny_users: ["@family"] }),
  ])
    expect(error?.issues).toMatchObject([{ message: expect.stringContaining("a group cannot be denied") }]);
});
