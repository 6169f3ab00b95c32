import { expect, it } from "vitest";
import { withSnapshot } from "#features/protection/backup/sources/source-snapshot.ts";
import { backupSnapshotName } from "#features/storage/share-volumes/previous-versions.ts";

const owner = {
  targetId: "ours",
  isTarget: (id: string) => id === "aaaaaaaaaaaa",
  log: { warn() {} },
  signal: new AbortController().signal,
};

function storeOf(names: Set<string>) {
  return {
    names: async () => [...names],
    create: async (name: string) => void names.add(name),
    remove: async (name: string) => void names.delete(name),
  };
}

it("removes its own snapshot and those of interrupted backups, but no others", async () => {
  const names = new Set(["backup-ours-1", "backup-other-1", "manual"]);
  expect(await withSnapshot(storeOf(names), owner, async (name) => names.has(name))).toBe(true);
  expect([...names]).toEqual(["backup-other-1", "manual"]);
});

it("removes what a backup to a removed target has left", async () => {
  const names = new Set(["backup-aaaaaaaaaaaa-000001", "backup-bbbbbbbbbbbb-000001"]);
  await withSnapshot(storeOf(names), owner, async () => undefined);
  expect([...names]).toEqual(["backup-aaaaaaaaaaaa-000001"]);
});

it("fails if the snapshot was removed while it was being read", async () => {
  const names = new Set<string>();
  await expect(withSnapshot(storeOf(names), owner, async () => names.clear())).rejects.toThrow("was removed");
});

it("gives its snapshot a name that Previous Versions and the search leave out", async () => {
  const name = await withSnapshot(
    storeOf(new Set()),
    { ...owner, targetId: "aaaaaaaaaaaa" },
    async (one) => one,
  );
  expect(name).toMatch(backupSnapshotName);
});

it("keeps the result of work that has verified the snapshot, although its own removal ended late", async () => {
  const names = new Set<string>();
  const result = withSnapshot(storeOf(names), owner, async (name, onVerified) => {
    onVerified(false);
    return names.delete(name);
  });
  expect(await result).toBe(true);
});
