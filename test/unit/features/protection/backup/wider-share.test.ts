import { afterEach, expect, it, vi } from "vitest";
import * as partialCopies from "#features/protection/backup/restoring/partial-copies.ts";
import * as files from "#features/protection/backup/restoring/restore-files.ts";
import type { Restoring } from "#features/protection/backup/restoring/restoring.ts";
import { restoreShare } from "#features/protection/backup/sources/file-sources.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import * as subvolumes from "#features/storage/share-volumes/subvolumes.ts";
import * as space from "#features/storage/snapshots/restoring/restore-space.ts";
import { partial } from "#test/support/partial-member.ts";
import { alice, bob, sampleShare, servicesWith } from "../../access/shares/samples.ts";

afterEach(() => vi.restoreAllMocks());

const users = ["alice", "bob"];
const createdAt = "2026-03-01T00:00:00.000Z";

it.each<[string, Partial<Share>, Partial<Restoring>, string | undefined]>([
  ["a newer, wider share that has a file", { users, createdAt }, {}, "SHARE_EXPOSED"],
  ["a newer, wider share with --path", { users, createdAt }, { path: "a" }, "SHARE_EXPOSED"],
  ["another, wider share with --as", { users, name: "all" }, { path: "a", newName: "all" }, "SHARE_EXPOSED"],
  ["a newer share with the same users", { createdAt }, {}, undefined],
  ["the same share, which has been widened", { users }, {}, undefined],
])("guards a restore into %s", async (_, share, request, code) => {
  vi.spyOn(subvolumes, "readSubvolume").mockResolvedValue(partial({ usedBytes: 6148 }));
  vi.spyOn(space, "writableBytes").mockResolvedValue({});
  vi.spyOn(partialCopies, "trackingPartialCopy").mockImplementation((_, __, restore) => restore());
  const restoreFiles = vi.spyOn(files, "restoreFiles").mockResolvedValue("copy");
  const services = { ...servicesWith(sampleShare(share)), "user.alice": alice, "user.bob": bob };
  const restoring = partial<Restoring>({
    work: { cluster: { document: { view: () => ({ services }) } } },
    entry: { source: "share:photos", snapshot: "0a1b2c3d", at: "2026-02-01T00:00:00Z", bytes: 1 },
    isNamed: true,
    resumed: {},
    remember() {},
    ...request,
  });
  const definition = { kind: "share", settings: sampleShare() } as const;
  await restoreShare(definition, restoring, { accounts: [alice], isOwn: true });
  expect(restoreFiles.mock.calls.map(([, { refusal }]) => refusal?.code)).toEqual([code]);
});
