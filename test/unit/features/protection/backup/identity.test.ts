// Sources that disappear during a backup. The repository is real, and every source stores the same text.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import * as buckets from "#features/access/s3/find-bucket.ts";
import * as admin from "#features/access/s3/radosgw-admin.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import {
  type BackupSource,
  type Inventory,
  makeBackup,
  type Saving,
} from "#features/protection/backup/saving/make-backup.ts";
import { withIdentity } from "#features/protection/backup/sources/identity.ts";
import * as fileSystems from "#features/storage/file-systems/file-systems.ts";
import * as subvolumes from "#features/storage/share-volumes/subvolumes.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

const { signal } = new AbortController();
const cluster = partialMember({ document: { view: () => ({ services: {} }) } });
const work = partial<Parameters<typeof withIdentity>[0]>({ cluster, ceph: {}, signal });

afterEach(() => vi.restoreAllMocks());

it.each([
  ["share", true, null],
  ["share", false, { path: "/volumes/gone", usedBytes: 7 }],
  ["fs", false, null],
] as const)(
  "does not quote Ceph for a missing %s, which may count as deleted: %s",
  async (kind, mayBeDeleted, keptFiles) => {
    vi.spyOn(subvolumes, "readSubvolume").mockResolvedValue(keptFiles);
    vi.spyOn(fileSystems, "fileSystemsOf").mockResolvedValue([]);
    const source = partial<BackupSource>({
      source: `${kind}:Reçus été`,
      sourceId: "/volumes/gone",
      definition: { kind },
      save: () => Promise.reject(new Error("does not exist")),
    });
    await expect(withIdentity(work, source).save(partial<Saving>({}))).rejects.toMatchObject({
      message: expect.stringContaining("deleted"),
      data: { mayBeDeleted },
    });
  },
);

describe.skipIf(!isInstalled("restic"))(
  "a bucket that disappears during a backup",
  { timeout: 120_000 },
  () => {
    const name = "Reçus été";
    const source = `bucket:${name}`;
    const owner = { name: "Zoë", metadata: null };
    const limits = { versioning: false, quotaBytes: null, quotaObjects: null };
    const definition = { kind: "bucket", name, tenant: "", owner, ...limits } as const;
    const save: BackupSource["save"] = async ({ repository, restic, onMessage }) => {
      await repository.run({ argv: [...restic, "--stdin"] }, { input: "text", onMessage });
      return { path: "/stdin", samples: [] };
    };
    const listed = { source, sourceId: "first", definition, save };
    const missing = { ...listed, save: () => Promise.reject(new Error("NoSuchBucket")) };
    const { sourceId: _, ...withoutId } = missing;

    it.for<[string, BackupSource, Partial<Inventory>, boolean]>([
      ["is deleted before its turn", missing, {}, true],
      ["is deleted during its turn", listed, {}, true],
      ["is deleted before its ID was read", withoutId, {}, true],
      ["is replaced", missing, { sources: [{ ...listed, sourceId: "second" }] }, false],
      ["is renamed", missing, { sources: [{ ...listed, source: "bucket:Other" }] }, false],
      [
        "is renamed before its ID was read",
        withoutId,
        { sources: [{ ...listed, source: "bucket:Other" }] },
        false,
      ],
      [
        "is renamed, and then listed without its ID",
        missing,
        { sources: [{ ...withoutId, source: "bucket:Other" }] },
        false,
      ],
      ["cannot be listed", missing, { failures: [{ source: "bucket:*", error: "no answer" }] }, false],
    ])("keeps its last copy if it %s", async ([, disappearing, later, isDeleted]) => {
      using base = mkdtempDisposableSync(join(tmpdir(), "identity-"));
      const location = { kind: "directory", url: join(base.path, "repository") } as const;
      await createCheapRepository(location.url, "p");
      vi.spyOn(admin, "radosgwAdminOf").mockReturnValue(async () => []);
      vi.spyOn(buckets, "findBucket").mockResolvedValue(undefined);
      const listings = [{ sources: [listed] }, { sources: [withIdentity(work, disappearing)] }, later];
      const options = { location, secrets: { passphrase: "p" }, directory: join(base.path, "state"), signal };
      const backUp = () =>
        Repository.use(options, (repository) =>
          makeBackup({
            ...{ repository, host: "ours", clusterName: "home", keep: "1d", resumed: null, dueSince: null },
            ...{ layout: "single", stageBytes: 2 ** 30, now: Date.now, signal },
            inventory: async () => ({
              sources: [],
              users: [],
              s3Users: [],
              failures: [],
              ...listings.shift(),
            }),
            remember() {},
            onCatalog() {},
            report() {},
            async confirm() {},
          }),
        );
      const [first] = (await backUp()).catalog.entries;
      expect((await backUp()).catalog).toMatchObject({
        entries: [{ source, sourceId: "first", snapshot: first?.snapshot, removed: isDeleted }],
        failures: isDeleted ? [] : [{ source }],
      });
    });
  },
);
