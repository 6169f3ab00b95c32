import { expect, it } from "vitest";
import { laterUsers, withoutGrantsTo } from "#features/protection/backup/restoring/later-users.ts";
import { alice, sampleShare } from "../../access/shares/samples.ts";

const savedAt = "2026-06-01T00:00:00Z";
const former = { ...alice, createdAt: "2026-01-01T00:00:00.000Z" };
const later = { ...alice, createdAt: "2026-07-01T00:00:00.000Z" };

it.each([
  ["the same user", [former], [former], true, []],
  ["a user from an earlier version", [alice], [alice], true, []],
  ["a user who was added after the backup", [later], [former], true, [later]],
  ["a later user who can be restored from the same backup", [], [later], true, [later]],
  ["the former user, restored from an older backup", [former], [later], true, []],
  ["a user who was added again in a rebuilt cluster", [later], [former], false, []],
  ["a later user of the lost cluster", [later], [later], false, [later]],
])("tells later users from those that a share has listed: %s", (_, present, accounts, isOwn, expected) => {
  expect(laterUsers(savedAt, present, { accounts, isOwn })).toEqual(expected);
});

it.each([
  ["users", "--user alice"],
  ["readOnlyUsers", "--read-only alice"],
])("removes a later user from %s, and names the command that lists the user again", (list, option) => {
  const closed = { ...sampleShare(), allUsers: false, users: [], readOnlyUsers: [] };
  expect(withoutGrantsTo([later], { ...closed, [list]: ["alice", "bob"] })).toEqual({
    settings: { ...closed, [list]: ["bob"] },
    notes: [expect.stringContaining(`microceph share set photos ${option}`)],
  });
});

it.each([
  { allUsers: true, users: [] },
  { allUsers: false, users: ["@family"] },
])("keeps a read-only entry without which the user could write (%j)", (lists) => {
  const settings = { ...sampleShare(), ...lists, readOnlyUsers: ["alice"] };
  expect(withoutGrantsTo([{ ...later, groups: ["family"] }], settings)).toEqual({ settings, notes: [] });
});
