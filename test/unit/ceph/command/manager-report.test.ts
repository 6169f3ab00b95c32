import { expect, it, onTestFinished, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { awaitReport, longTickPrefix } from "#ceph/command/manager-report.ts";

/** Waits with these successive answers of Ceph, and returns the versions that were not needed. */
async function unread(marked: string, versions: number[], epochs = [1, 1]): Promise<number[]> {
  const ceph = {
    run: async ([first]: readonly string[]) =>
      first === "pg" ? { pg_map: { version: versions.shift() } } : { [`${longTickPrefix}${marked}`]: "1" },
    mgrStat: async () => ({ available: true, activeName: "n1" }),
    osdStat: async () => ({ epoch: epochs.shift() }),
  };
  await awaitReport(ceph as unknown as CephCommands);
  return versions;
}

it("does not ask a manager whose tick is not long", async () => {
  expect(await unread("n2", [7])).toEqual([7]);
});

it("waits for the next report", async () => {
  expect(await unread("n1", [7, 7, 8, 9])).toEqual([9]);
});

it("does not take a new OSD map for a report", async () => {
  expect(await unread("n1", [7, 8, 8, 9, 10], [1, 2, 2, 2])).toEqual([10]);
});

it("gives up after three long ticks, also while the OSD map keeps changing", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const rising = (): number[] => Array.from({ length: 1000 }, (_, index) => index);
  const refused = expect(unread("n1", rising(), rising())).rejects.toMatchObject({
    code: "DEADLINE_EXCEEDED",
  });
  await vi.advanceTimersByTimeAsync(30_000);
  await refused;
});
