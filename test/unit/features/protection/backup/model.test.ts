// BACKUP_SEED replays a year, and BACKUP_SEEDS sets the number of years in memory.
import { describe, expect, it } from "vitest";
import { makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { isInstalled } from "#process/is-installed.ts";
import { Random } from "#test/support/virtual-time.ts";
import { contentsOf, dayMs, hourMs, ModelCluster } from "./model-cluster.ts";
import { type Clock, ModelDisk } from "./model-disk.ts";
import { ModelOwner } from "./model-owner.ts";

/** With this seed, each kind of restore and `forget` find a source to act on, even in the short year with restic. */
const firstSeed = Number(process.env.BACKUP_SEED ?? 7);
const seeds = Array.from({ length: Number(process.env.BACKUP_SEEDS ?? 8) }, (_, index) => firstSeed + index);
const names = ["fs:a", "fs:b"];

interface World {
  readonly clock: Clock;
  readonly disk: ModelDisk;
  readonly owner: ModelOwner;
  readonly cluster: ModelCluster;
}

async function createWorld(kind: "restic" | "memory"): Promise<World> {
  const clock = { now: Date.parse("2025-01-06T02:00:00Z") };
  const disk = await ModelDisk.create(kind, clock);
  const owner = new ModelOwner(clock, disk, await ModelDisk.create(kind, clock));
  owner.cluster.create("fs:a");
  await owner.nights(1);
  return { clock, disk, owner, cluster: owner.cluster };
}

function eventsIn({ clock, owner, cluster }: World, random: Random): ((name: string) => unknown)[] {
  const restoreAfterLoss = (name: string, path?: string): Promise<void> => {
    cluster.sources.delete(name);
    return owner.restore(name, path);
  };
  const toggle = (set: Set<string>, name: string): unknown => (set.size > 0 ? set.clear() : set.add(name));
  const frequent: ((name: string) => unknown)[] = [
    (name) => cluster.create(name),
    (name) => toggle(cluster.excluded, name),
    (name) => toggle(cluster.failing, name),
    (name) => restoreAfterLoss(name, "urgent"),
    async () => {
      for (const name of names) await owner.restore(name);
    },
    () => owner.swapDisks(),
  ];
  return [
    ...frequent,
    ...frequent,
    (name) => cluster.sources.delete(name),
    (name) => cluster.rename(name, name === "fs:a" ? "fs:b" : "fs:a"),
    (name) => restoreAfterLoss(name),
    (name) => {
      cluster.create(name).stages = 3;
    },
    (name) => {
      owner.holds = [{ source: name, before: new Date(clock.now).toISOString() }];
    },
    (name) => owner.retry().then(() => owner.forget(name)),
    () => owner.crash(random.whole(1, 5)),
    async () => owner.backUp({ resumed: await owner.crash(random.whole(1, 5)) }),
    async () => {
      await owner.retry();
      await owner.damageCatalog();
      await owner.retry();
    },
  ];
}

/** Each event happens once in each round, in a random order. */
async function liveOneYear(kind: "restic" | "memory", seed: number, rounds: number): Promise<void> {
  const random = new Random(seed);
  const world = await createWorld(kind);
  const { clock, disk, owner, cluster } = world;
  const neighbour = new ModelCluster("neighbour", clock);
  neighbour.create("fs:a");
  const { id } = await disk.use((repository) => makeBackup(neighbour.work(repository, "1d")));
  owner.keep = ["7d,4w,12mo", "2w", "1d", "3d,2w,4mo"][seed % 4] ?? "";
  cluster.create("fs:b");
  const events = Array.from({ length: rounds }, () => eventsIn(world, random)).flat();
  const [start, count] = [clock.now, events.length];
  for (let step = 1; step <= count; step++) {
    cluster.hasRunTags = step < count / 3;
    const event = random.pick(events);
    events.splice(events.indexOf(event), 1);
    await event(random.pick(names));
    const endsStretch = step % 7 === 0;
    if (!endsStretch && random.chance(1 / 3)) continue;
    cluster.create("fs:nightly");
    cluster.pass(random.pick([5, 24, 24, 30, 100]) * hourMs);
    await owner.backUp();
    if (!endsStretch) continue;
    await owner.restoreAll();
    cluster.pass(Math.max(0, start + Math.round((365 * step) / count) * dayMs - clock.now));
  }
  cluster.failing.clear();
  owner.swapDisks();
  await owner.nights(1);
  await owner.restoreAll();
  await owner.expectNoLeftovers();
  const restored = await cluster.tryRestore(disk, { id, sources: ["fs:a"] });
  expect(restored.map(contentsOf)).toEqual(neighbour.readings.map(contentsOf));
}

describe("every promised copy is restorable with its true date", { timeout: 600_000 }, () => {
  it.skipIf(!isInstalled("restic"))(`in a year with restic, seed ${firstSeed}`, () =>
    liveOneYear("restic", firstSeed, 1),
  );

  it.each(seeds)("in a busier year in memory, seed %i", (seed) => liveOneYear("memory", seed, 3));

  it("while the upload of another source takes weeks", async () => {
    const { owner, cluster } = await createWorld("memory");
    owner.keep = "7d";
    cluster.create("fs:films").stages = 5;
    await owner.nights(2);
    await owner.restoreAll();
  });

  it("if a renamed source is deleted after its former name was restored", async () => {
    const { owner, cluster } = await createWorld("memory");
    cluster.rename("fs:a", "fs:b");
    await owner.restore("fs:a");
    await owner.nights(1);
    cluster.sources.delete("fs:b");
    await owner.expectNoLeftovers();
  });

  it("if a completed partial restore is replaced before it has a whole copy", async () => {
    const { owner, cluster } = await createWorld("memory");
    cluster.sources.delete("fs:a");
    await owner.restore("fs:a", "urgent");
    await owner.nights(1);
    await owner.restore("fs:a");
    cluster.failing.add("fs:a");
    await owner.nights(1);
    cluster.failing.clear();
    cluster.create("fs:a");
    await owner.expectNoLeftovers();
  });

  it("if the only catalog of a deleted source cannot be read for one night", async () => {
    const { owner, cluster } = await createWorld("memory");
    cluster.create("fs:a");
    await owner.damageCatalog();
    await owner.expectNoLeftovers();
  });
});
