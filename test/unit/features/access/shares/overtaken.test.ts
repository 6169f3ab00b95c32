import { expect, it } from "vitest";
import { refuseOvertaken } from "#features/access/shares/overtaken.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sampleShare } from "./samples.ts";

const apply = (meanwhile: Partial<Share>, change: Partial<Share>) => () =>
  refuseOvertaken(sampleShare(), sampleShare(meanwhile), sampleShare({ ...meanwhile, ...change }));

it.each<[string, Partial<Share>, Partial<Share>]>([
  ["another client list", { clients: ["10.0.0.1"] }, { clients: ["10.0.0.2"] }],
  ["the removal of a user whom it names", { users: [] }, { users: ["alice"] }],
  ["the removal of a user, if it admits all users", { users: [] }, { allUsers: true }],
  ["a new share with the same name", { createdAt: "2026-02-01T00:00:00.000Z" }, { quotaBytes: 1 }],
])("a change that has waited does not undo %s", (_, meanwhile, change) =>
  expect(apply(meanwhile, change)).toThrow("was changed by another command"),
);

it("a change applies beside a change of another option, and again after a crash", () => {
  expect(apply({ quotaBytes: 1 }, { clients: ["10.0.0.2"] })).not.toThrow();
  expect(apply({ clients: ["10.0.0.2"] }, { clients: ["10.0.0.2"] })).not.toThrow();
});
