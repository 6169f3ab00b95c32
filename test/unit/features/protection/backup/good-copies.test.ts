// Restores from a repository whose newest copy was read after a mass change.
import { beforeEach, expect, it } from "vitest";
import type { RestoreSelection } from "#features/protection/backup/contract.ts";
import { heldBackups } from "#features/protection/backup/saving/held-copies.ts";
import { makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { type MassChange, massChangeEntry } from "#features/storage/share-volumes/change-holds.ts";
import { dayMs, ModelCluster } from "./model-cluster.ts";
import { ModelDisk } from "./model-disk.ts";

const clock = { now: Date.parse("2027-01-06T02:00:00Z") };
let disk: ModelDisk;
let ids: string[];
let lost: ModelCluster;

/** The third of four backups has the damage, and only the fourth knows of the hold. */
async function attack(details: Partial<MassChange> = {}): Promise<void> {
  const { files } = lost.create("share:a", {});
  const holds: MassChange[] = [];
  const before = new Date(clock.now + 2.5 * dayMs).toISOString();
  const change = { share: "a", path: "lost/1", before, snapshot: null, isHeld: true, isShareWide: true };
  for (const urgent of ["old", "good", "encrypted", "encrypted"]) {
    lost.pass(dayMs);
    files.urgent = urgent;
    if (ids.length === 3) holds.push({ ...change, losses: [], ...details });
    const { id } = await disk.use((one) => makeBackup({ ...lost.work(one, "7d"), readHolds: () => holds }));
    ids.push(id);
  }
}

async function rebuild(selection: Partial<RestoreSelection>): Promise<[string, string]> {
  const cluster = new ModelCluster("new", clock);
  const [restored] = await cluster.restore(disk, { sources: [], ...selection });
  return [JSON.parse(restored?.text ?? "").urgent, cluster.notes.join()];
}

beforeEach(async () => {
  [disk, ids, lost] = [await ModelDisk.create("memory", clock), [], new ModelCluster("lost", clock)];
});

const commandFor = (reading: number): unknown =>
  expect.stringContaining(`--backup ${lost.readings[reading]?.snapshot}\``);

it("rebuilds from the held copy, and names the later one", async () => {
  await attack();
  expect(await rebuild({})).toEqual(["good", commandFor(3)]);
  expect(await rebuild({ id: ids[2] })).toEqual(["good", commandFor(2)]);
  expect(await rebuild({ id: ids[0] })).toEqual(["old", ""]);
  const held = await disk.use(async (one) => heldBackups(one, await one.snapshots(), "new", []));
  expect([...held.keys()]).toEqual([ids[1]]);
});

it("restores a copy that the owner has named, and points to the held one", async () => {
  await attack();
  expect(await rebuild({ sources: ["share:a"], id: ids[3] })).toEqual(["encrypted", commandFor(1)]);
});

it("keeps the later work after the loss of one folder, and points to the held copy", async () => {
  await attack({ isShareWide: false });
  expect(await rebuild({})).toEqual(["encrypted", commandFor(1)]);
});

it("only points to the held copy of a share that was removed during a suspected change", async () => {
  await attack({ removedWhile: "changing" });
  expect(await rebuild({})).toEqual(["encrypted", commandFor(1)]);
});

it.each([
  [
    "was read after the owner's restore",
    () => ({ restoredAt: new Date(clock.now + 3.5 * dayMs).toISOString() }),
  ],
  ["belongs to another share with that name", () => ({ path: "lost/0" })],
])("does not suspect a copy that %s", async (_, details) => {
  await attack(details());
  expect(await rebuild({})).toEqual(["encrypted", ""]);
});

it("suspects the later copies until a restore has replaced the share's own files", async () => {
  await attack();
  const before = lost.readings[1]?.at ?? "";
  const change = { share: "a", path: "lost/1", before, snapshot: null, isHeld: true, isShareWide: true };
  lost.services["mass-change.a.1"] = { ...change, losses: [] };
  const files = lost.sources.get("share:a")?.files ?? {};
  const restoreAndBackUp = async (): Promise<void> => {
    await lost.restore(disk, { sources: ["share:a"] });
    lost.pass(dayMs);
    const readHolds = () => [...massChangeEntry.all(lost.services).values()];
    await disk.use((one) => makeBackup({ ...lost.work(one, "30d"), readHolds }));
  };
  await restoreAndBackUp();
  expect(await rebuild({})).toEqual(["good", commandFor(4)]);
  for (const name of Object.keys(files)) delete files[name];
  await restoreAndBackUp();
  expect(await rebuild({})).toEqual(["good", ""]);
});
