import { expect, it } from "vitest";
import { type DiskFacts, decide } from "#installer/decision.ts";
import { choose } from "#installer/dialogue.ts";
import { area, disk, installed } from "./disks.ts";

/** A countdown's time passes when no answer is left. */
async function typing(disks: DiskFacts[], ...answers: string[]) {
  const shown: string[] = [];
  const plan = await choose(decide(disks), {
    show: (...lines) => shown.push(...lines),
    read: async (timeoutMs) =>
      answers.shift() ?? (timeoutMs === undefined ? expect.unreachable("a question") : null),
  });
  expect(answers).toEqual([]);
  return { path: plan?.disk.path, shown: shown.join("\n") };
}

const used = disk("sda", 500, { areas: [area(null, "other")] });

it("takes a blank disk after the countdown, unless somebody presses Enter", async () => {
  const disks = [disk("sda", 100), disk("sdb", 200)];
  expect((await typing(disks)).path).toBe("/dev/sda");
  expect((await typing(disks, "", "")).path).toBeUndefined();
  expect((await typing(disks, "", "2", "erase")).path).toBe("/dev/sdb");
});

it.each(["", "y", "yes", "1"])("erases nothing after the answer %j", async (answer) => {
  const { path, shown } = await typing([used], "1", answer);
  expect(path).toBeUndefined();
  expect(shown).toContain("This erases EVERYTHING on /dev/sda (Model, 500 GB, serial number SDA).");
});

it.each(["0", "2", "-1", "1.0", "sda"])("chooses no disk for the number %j", async (answer) => {
  expect((await typing([used], answer)).path).toBeUndefined();
});

it("needs a second consent for a cluster's state", async () => {
  const disks = [disk("sda", 500, installed)];
  const refused = await typing(disks, "1", "erase", "erase");
  expect(refused.path).toBeUndefined();
  expect(refused.shown).toMatch(/\/dev\/sda3 is kept[\s\S]*\/dev\/sda2: a monitor/);
  expect((await typing(disks, " 1", "ERASE ", "erase  cluster state")).path).toBe("/dev/sda");
});

it("asks for no consent for a refused disk", async () => {
  const { path, shown } = await typing([disk("sda", 500, { areas: [area(null, "osd")] }), used], "1");
  expect(path).toBeUndefined();
  expect(shown).toContain("blkdiscard --zeroout --force /dev/sda");
});
