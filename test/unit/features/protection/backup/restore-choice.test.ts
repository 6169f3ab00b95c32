import { expect, it } from "vitest";
import { entry } from "#features/protection/backup/catalog.ts";
import { backupsToRestore } from "#features/protection/backup/restoring/restore-choice.ts";
import { namesakeNotes } from "#features/protection/backup/restoring/restore-notes.ts";
import { selectEntries } from "#features/protection/backup/restoring/restore-selection.ts";

const at = "2026-03-01T00:00:00.000Z";
function catalogOf(sizes: Record<string, number>) {
  const entries = Object.entries(sizes).map(([source, bytes]) =>
    entry.parse({
      ...{ source, bytes, at, snapshot: "0123abcd", path: "/files", samples: [], removed: false },
      definition: source === "cluster" ? { kind: source } : { kind: "fs", name: "any" },
    }),
  );
  return { v: 1, cluster: "home", at, users: [], s3Users: [], entries, failures: [] };
}
const catalogs: Record<string, ReturnType<typeof catalogOf>> = {
  lost: catalogOf({ cluster: 9, "fs:restored": 1000, "fs:unfilled": 1000, "fs:failed": 1000 }),
  own: catalogOf({ cluster: 9, "fs:restored": 900, "fs:unfilled": 200, "fs:new": 5 }),
};
const snapshots = ["lost", "own"].map((id, time) => ({ id, host: id, time, tags: ["catalog"] }));
const repository = { read: async ([, id = ""]: readonly string[]) => JSON.stringify(catalogs[id]) };
const choose = async (source: string, id?: string): Promise<string> =>
  (await backupsToRestore(repository, snapshots, { id, sources: [source] }, "own"))[0].id;

it.each(["fs:failed", "fs:*", "cluster"])(
  "leaves the choice to the user if only the lost cluster's backup has all of %s",
  async (source) => {
    await expect(choose(source)).rejects.toThrow(/choose one with --backup.*lost \(lost/);
    expect([await choose(source, "lost"), await choose(source, "own")]).toEqual(["lost", "own"]);
  },
);

it.each(["fs:restored", "fs:unfilled", "fs:new"])(
  "restores %s from the rebuilt cluster's own backup",
  async (source) => {
    expect(await choose(source)).toBe("own");
  },
);

it("names the lost cluster's copy when it restores the rebuilt cluster's source with that name", async () => {
  const all = [...snapshots, { id: "0123abcd", host: "lost", time: 0, tags: [] }];
  const backups = await backupsToRestore(repository, all, { sources: ["fs:unfilled"] }, "own");
  const chosen = selectEntries(backups[0].catalog, { sources: ["fs:unfilled"] });
  expect(namesakeNotes(chosen, backups, all, "usb")).toEqual([
    expect.stringMatching(/another cluster's.*restore fs:unfilled --from usb --backup 0123abcd/),
  ]);
});

it("has no step about the cluster's keys when the user has confirmed the restore of the settings", () => {
  const selected = (confirmed: boolean) =>
    selectEntries(catalogOf({ cluster: 9 }), { sources: ["cluster"], confirmed });
  expect([selected(true).length, selected(false).length]).toEqual([0, 1]);
});
