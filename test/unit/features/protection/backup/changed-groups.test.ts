import { expect, it } from "vitest";
import { setShareRequest } from "#features/access/shares/contract.ts";
import { changedSettings } from "#features/access/shares/settings.ts";
import {
  accessDifferences,
  withFormerReaders,
} from "#features/protection/backup/restoring/changed-groups.ts";
import { restoreUser } from "#features/protection/backup/restoring/restore-users.ts";
import { widerShareError } from "#features/protection/backup/restoring/wider-share.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { alice, bob, sampleShare, servicesWith } from "../../access/shares/samples.ts";

const child = { ...alice, groups: ["kids"] };
const adult = { ...alice, groups: ["adults"] };
const closed = sampleShare({ users: ["@adults"], readOnlyUsers: ["@kids"] });
const open = { ...closed, allUsers: true };

it.each([
  ["was added again without groups", open, [alice], ["alice"]],
  ["may be added later", open, [], ["alice"]],
  ["has joined a group that writes", closed, [adult], ["alice"]],
  ["has the same groups", open, [child], []],
  ["has lost all access", closed, [alice], []],
  ["would be added without access", closed, [], []],
])("gives no more access to a former reader who %s", (_, share, present, listed) => {
  expect(withFormerReaders(share, { former: [child, bob], present })).toEqual({
    settings: { ...share, readOnlyUsers: ["@kids", ...listed] },
    notes: listed.map(() => expect.stringContaining("microceph share set photos --user alice")),
  });
});

it("names each user whose access differs from the backup", () => {
  const former = [child, bob];
  expect(accessDifferences(closed, closed, { former, present: former })).toEqual([]);
  expect(accessDifferences(closed, open, { former, present: former })).toEqual([
    "bob has write access, but had no access in the backup",
  ]);
  expect(accessDifferences(closed, closed, { former, present: [alice] })).toEqual([
    "alice has no access, but had read access in the backup",
  ]);
});

it.each([
  [{ users: ["alice", "bob"] }, "bob", "--remove-user bob", { remove_users: ["bob"] }],
  [{ users: ["carol"] }, "carol", "--read-only carol", { add_read_only_users: ["carol"] }],
  [{ users: ["@guests"] }, "bob", "--deny bob", { deny_users: ["bob"] }],
  [
    { users: [], allUsers: true },
    "bob, carol, all users who are added later",
    "--all-users false --user alice --read-only carol",
    { all_users: false, add_users: ["alice"], add_read_only_users: ["carol"] },
  ],
])("names the change that makes the wider share %j fit for a restore", (lists, gaining, options, change) => {
  const present = [adult, { ...bob, groups: ["guests"] }, { ...child, name: "carol" }];
  const share = sampleShare(lists);
  const message = widerShareError(closed, share, present)?.message;
  expect(message).toContain(`backup does: ${gaining}.`);
  expect(message).toContain(`\`microceph share set photos ${options}\``);
  expect(
    widerShareError(closed, changedSettings(share, setShareRequest.parse(change)), present),
  ).toBeUndefined();
});

const [lan, host, other] = ["192.0.2.0/24", "192.0.2.7", "198.51.100.7"];
const nfsOnly: Partial<Share> = { smb: false, nfs: true, writer: "nfs", users: [], clients: [host] };

it.each<[Partial<Share>, Partial<Share>, string, object]>([
  [{}, { nfs: true, clients: [lan] }, "--nfs false", { nfs: false }],
  [{ clients: [host] }, {}, `--smb-client ${host}`, { smb_clients: [host] }],
  [{ clients: [lan] }, { clients: [host, other] }, `--smb-client ${host}`, { smb_clients: [host] }],
  [nfsOnly, { ...nfsOnly, clients: [lan] }, `--nfs-client ${host}`, { nfs_clients: [host] }],
  [{ nfs: true }, { nfs: true, isMixed: true }, "--nfs false", { nfs: false }],
  [nfsOnly, { ...nfsOnly, smb: true, squash: "none" }, "--nfs false", { nfs: false }],
  [{ nfs: true, writer: "nfs" }, {}, "--read-only alice", { add_read_only_users: ["alice"] }],
])("refuses to restore %j into %j until it is changed with %s", (before, now, options, change) => {
  const [saved, share] = [sampleShare(before), sampleShare(now)];
  expect(widerShareError(saved, share, [alice])?.message).toContain(
    `microceph share set photos ${options}\``,
  );
  const changed = changedSettings(share, setShareRequest.parse(change));
  expect(widerShareError(saved, changed, [alice])).toBeUndefined();
});

it.each<[Partial<Share>, Partial<Share>]>([
  [{}, nfsOnly],
  [{ clients: [host] }, { clients: [other] }],
  [nfsOnly, { ...nfsOnly, squash: "all" }],
  [nfsOnly, { ...nfsOnly, clients: [other] }],
])("offers only another name for a restore of %j into %j", (before, now) => {
  const message = widerShareError(sampleShare(before), sampleShare(now), [alice])?.message;
  expect(message).toContain("--as");
  expect(message).not.toContain("share set");
});

it.each<[Partial<Share>, Partial<Share>]>([
  [{ clients: [lan] }, { clients: [host] }],
  [
    { nfs: true, isMixed: true },
    { nfs: true, clients: [lan] },
  ],
  [{ ...nfsOnly, squash: "none" }, nfsOnly],
  [nfsOnly, nfsOnly],
])("restores %j into %j, which gives no more access", (before, now) =>
  expect(widerShareError(sampleShare(before), sampleShare(now), [alice])).toBeUndefined(),
);

it("shuts a restored user out again, whose denial had ended with the user's removal", async () => {
  const services = { ...servicesWith(closed) };
  const cluster = partialMember({
    document: {
      view: () => ({ services }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
    journal: { entries: () => [] },
    deps: { store: { requiredFormat: () => 7 } },
  });
  const work = { cluster, ceph: { setSecret: async () => undefined }, signal: new AbortController().signal };
  const denying = { ...closed, deniedUsers: ["alice"] };
  await restoreUser({ account: adult, hash: "" }, [denying], work, () => undefined);
  expect(sharesOf(services)).toEqual([denying]);
});

it("names the command that restores the groups of an existing user", async () => {
  const cluster = partialMember({ document: { view: () => ({ services: { "user.alice": adult } }) } });
  const work = {
    cluster,
    ceph: { setSecret: () => expect.unreachable() },
    signal: new AbortController().signal,
  };
  expect(await restoreUser({ account: child, hash: "" }, [], work, () => expect.unreachable())).toEqual({
    skipped: expect.stringContaining("`microceph user set alice --group kids --remove-group adults`"),
  });
});
