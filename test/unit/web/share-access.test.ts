import { expect, it } from "vitest";
import type { Lists } from "#features/storage/share-volumes/rights.ts";
import {
  accessChange,
  type Entry,
  nobody,
  userChoice,
  withAllUsers,
  withEntries,
  withoutNeedlessDenials,
} from "#web/model/share-access.ts";

const kim = { name: "kim", groups: ["kids"] };
const users = [kim, { name: "lee" }];

it.each<[Partial<Lists>, string]>([
  [{}, "No access"],
  [{ users: ["@kids"] }, "Read and write (@kids)"],
  [{ allUsers: true }, "Read and write (all users)"],
  [{ allUsers: true, readOnlyUsers: ["@kids"] }, "Read only (@kids)"],
  [{ users: ["@kids"], readOnlyUsers: ["kim"] }, "Read only"],
  [{ users: ["@kids"], deniedUsers: ["kim"] }, "No access"],
])("shows the effective access under %j", (lists, label) => {
  const { value, options } = userChoice({ ...nobody, ...lists }, kim);
  expect(new Map(options).get(value)).toBe(label);
});

it.each<[Partial<Lists>, Record<string, Entry>, object]>([
  [{ users: ["@kids"] }, { kim: "none" }, { deny_users: ["kim"] }],
  [{}, { "@kids": "write", kim: "none" }, { add_users: ["@kids"], deny_users: ["kim"] }],
  [{ users: ["@kids"], deniedUsers: ["kim"] }, { kim: "inherit" }, { inherit_users: ["kim"] }],
  [{ users: ["@kids"], deniedUsers: ["kim"] }, { "@kids": "inherit" }, { remove_users: ["@kids"] }],
  [{ allUsers: true, readOnlyUsers: ["@kids"] }, { "@kids": "inherit" }, { inherit_users: ["@kids"] }],
])("changes %j by the choices %j", (lists, entries, request) => {
  const before = { ...nobody, ...lists };
  expect(accessChange(before, withEntries(before, new Map(Object.entries(entries))), users)).toEqual({
    ...{ add_users: [], add_read_only_users: [], remove_users: [] },
    ...request,
  });
});

it("keeps each user's access when a share stops admitting later users", () => {
  const open = { ...nobody, allUsers: true, readOnlyUsers: ["@kids"] };
  expect(withAllUsers(open, false, users)).toMatchObject({ ...open, allUsers: false, users: ["lee"] });
});

it("needs the format for denials only for a user whom a group admits", () => {
  const lists = { ...nobody, users: ["@kids"], deniedUsers: ["kim", "lee"] };
  expect(withoutNeedlessDenials(lists, users).deniedUsers).toEqual(["kim"]);
});
