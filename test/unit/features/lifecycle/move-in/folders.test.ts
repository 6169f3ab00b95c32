import {
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  fenceOsd,
  type Homes,
  handOver,
  mirrorOsd,
  returnOsd,
  storeObstacle,
  unfenceOsd,
} from "#features/lifecycle/move-in/folders.ts";
import { CrashableProcess, watchFiles } from "#test/support/crashable-process.ts";

beforeAll(() => watchFiles());

/** Whether the work had more steps than these, and was killed after them. */
function isKilled(steps: number, work: () => Promise<void>): Promise<boolean> {
  const process = new CrashableProcess("microcephd");
  process.killAtStep = steps + 1;
  return new Promise((resolve, reject) => {
    process.onDeath(() => resolve(true));
    process.run(work).then(() => resolve(false), reject);
  });
}

const root = mkdtempSync(join(tmpdir(), "move-in-"));
afterAll(() => rmSync(root, { recursive: true }));
const read = (home: string, name: string): string => readFileSync(join(home, name), "utf8");

function homesWith(...files: string[]): Homes {
  const folder = mkdtempSync(join(root, "host-"));
  const homes = { theirs: join(folder, "theirs"), ours: join(folder, "ours") };
  mkdirSync(homes.theirs);
  for (const name of files) writeFileSync(join(homes.theirs, name), "old");
  return homes;
}

describe("a monitor's store", () => {
  it.each(["on", "back"])("is the newest one, in one place, when a killed move goes %s", async (way) => {
    let steps = 0;
    for (let killed = true; killed; steps += 1) {
      const { theirs, ours } = homesWith("store");
      killed = await isKilled(steps, () => handOver(theirs, ours));
      const live = [theirs, ours].filter((home) => existsSync(home));
      expect(live.length, `step ${steps}`).toBeLessThan(2);
      for (const home of live) writeFileSync(join(home, "store"), "new");
      const [from, to] = way === "on" ? [theirs, ours] : [ours, theirs];
      await handOver(from, to);
      expect([existsSync(from), read(to, "store")], `step ${steps}`).toEqual([
        false,
        live.length ? "new" : "old",
      ]);
    }
    expect(steps).toBeGreaterThan(3);
  });

  it.skipIf(process.getuid?.() !== 0)(
    "belongs to root after an unprivileged daemon has used it",
    async () => {
      const { theirs, ours } = homesWith("store");
      await handOver(theirs, ours);
      chownSync(join(ours, "store"), 65_534, 65_534);
      await handOver(ours, theirs);
      expect(lstatSync(join(theirs, "store"))).toMatchObject({ uid: 0, gid: 0 });
    },
  );

  it("replaces no other", async () => {
    const { theirs, ours } = homesWith("store");
    mkdirSync(ours);
    await expect(handOver(theirs, ours)).rejects.toMatchObject({ code: "MOVE_REFUSED" });
  });
});

describe("an OSD on a loop file", () => {
  function osd(...more: string[]): Homes {
    const homes = homesWith("osd-backing.img", "ready", "keyring", ...more);
    symlinkSync(join(homes.theirs, "osd-backing.img"), join(homes.theirs, "block"));
    return homes;
  }
  async function moveIn(homes: Homes): Promise<void> {
    await mirrorOsd(homes);
    await fenceOsd(homes.theirs);
    await unfenceOsd(homes.ours);
  }

  it.each(["theirs", "ours"] as const)(
    "is %s with all writes, wherever a round trip is killed",
    async (side) => {
      for (let steps = 0, killed = true; killed; steps += 1) {
        const homes = osd();
        const startable = () => [homes.theirs, homes.ours].filter((home) => existsSync(join(home, "ready")));
        let content = "old";
        killed = await isKilled(steps, async () => {
          await moveIn(homes);
          content = "new";
          writeFileSync(join(homes.ours, "block"), content);
          await returnOsd(homes);
        });
        expect(startable().length, `step ${steps}`).toBeLessThan(2);
        await (side === "ours" ? moveIn(homes) : returnOsd(homes));
        expect([startable(), read(homes[side], "block")], `step ${steps}`).toEqual([[homes[side]], content]);
      }
    },
  );

  it("is not given back to a restored copy of its file", async () => {
    const homes = osd();
    await moveIn(homes);
    rmSync(join(homes.theirs, "osd-backing.img"));
    writeFileSync(join(homes.theirs, "osd-backing.img"), "older");
    await expect(returnOsd(homes)).rejects.toMatchObject({ code: "MOVE_REFUSED" });
    expect(read(homes.ours, "block")).toBe("old");
  });

  it("does not move with a part that would be copied or stay locked", async () => {
    expect(await storeObstacle(osd())).toBeNull();
    expect(await storeObstacle(osd("block.db"))).toContain("block.db");
    expect(await storeObstacle(osd("unencrypted.wal"))).toContain("encrypted");
  });
});
