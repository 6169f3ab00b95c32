import { describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { endAllRaises, endDueRaises, raiseFullRatio } from "#features/storage/capacity/full-ratio.ts";
import { planRaise } from "#features/storage/capacity/full-ratio-plan.ts";

const now = Date.parse("2026-01-01T00:00:00Z");
const minutesLater = (count: number): number => now + count * 60_000;
const request = { until: new Date(minutesLater(15)).toISOString(), confirmed: false };

/** The monitors' ratio and key-value store. The caller dies instead of making the write after `writesLeft`. */
class Monitors {
  ratio = Math.fround(0.95);
  fill = 0.952;
  hasManager = true;
  writesLeft = Number.POSITIVE_INFINITY;
  beforeRatio: () => Promise<unknown> = async () => undefined;
  readonly keys = new Map<string, string>();
  readonly ceph = {
    mgrStat: async () => ({ available: this.hasManager }),
    osdDf: async () => [{ id: 1, sizeKiB: 1e6, availableKiB: 1e6 * (1 - this.fill) }],
    osdTree: async () => ({ osds: [{ id: 1, up: true, host: "n2" }] }),
    osdDump: async () => ({ fullRatio: this.ratio }),
    run: async ([, verb, key = "", value = ""]: string[]) => {
      if (verb === "dump") return Object.fromEntries(this.keys);
      if (this.writesLeft-- <= 0) throw new Error("killed");
      if (verb === "set") this.keys.set(key, value);
      else if (verb === "rm") this.keys.delete(key);
      else {
        await this.beforeRatio();
        this.ratio = Math.fround(Number(key));
      }
      return null;
    },
  } as unknown as CephCommands;

  get state(): [ratio: number, records: number] {
    return [Number(this.ratio.toFixed(4)), this.keys.size];
  }
}

describe("the size of a raise", () => {
  const plan = (fill: number, confirmed = false): number =>
    planRaise({ fullRatio: 0.95, raises: [], osds: [{ osd: 1, host: "n2", fill }] }, confirmed).raised;

  it("is one point above the fullest OSD, and stays below the failsafe ratio if that is enough", () => {
    expect([plan(0.9505), plan(0.966), plan(0.966, true)]).toEqual([0.961, 0.97, 0.97]);
  });

  it("needs confirmation above the failsafe ratio, and never releases the last percent", () => {
    expect(() => plan(0.9745)).toThrow("would have to exceed 97 %");
    expect([plan(0.9745, true), plan(0.985, true)]).toEqual([0.985, 0.99]);
    expect(() => plan(0.989, true)).toThrow("osd.1 on n2 is 98.9 % full; any further write");
  });

  it("is refused if no OSD is full or the usage is unknown", () => {
    expect(() => plan(0.9, true)).toThrow("no OSD is full");
    expect(() => planRaise({ fullRatio: 0.95, raises: [], osds: [] }, true)).toThrow("reported its usage");
  });
});

describe("a raised full ratio", () => {
  it("is restored when its time is over, also without a manager", async () => {
    const monitors = new Monitors();
    await raiseFullRatio(monitors.ceph, request, {});
    monitors.hasManager = false;
    await endDueRaises(monitors.ceph, minutesLater(14), {});
    expect(monitors.state).toEqual([0.962, 1]);
    await endDueRaises(monitors.ceph, minutesLater(15), {});
    expect(monitors.state).toEqual([0.95, 0]);
  });

  it("is restored early once enough is deleted, or if the clock was set back", async () => {
    for (const [fill, at] of [
      [0.93, now],
      [0.952, minutesLater(-600)],
    ] as const) {
      const monitors = new Monitors();
      await raiseFullRatio(monitors.ceph, request, {});
      monitors.fill = fill;
      await endDueRaises(monitors.ceph, at, {});
      expect(monitors.state, `fill ${fill}`).toEqual([0.95, 0]);
    }
  });

  it("does not creep upwards when repeated, and remembers the first ratio", async () => {
    const monitors = new Monitors();
    await raiseFullRatio(monitors.ceph, request, {});
    monitors.fill = 0.955;
    await raiseFullRatio(monitors.ceph, request, {});
    expect(monitors.state).toEqual([0.962, 1]);
    monitors.fill = 0.963;
    await raiseFullRatio(monitors.ceph, request, {});
    expect(monitors.state).toEqual([0.97, 1]);
    expect(await endAllRaises(monitors.ceph, {})).toEqual({ ratio: 0.95, changed: true });
    expect(await endAllRaises(monitors.ceph, {})).toEqual({ ratio: 0.95, changed: false });
  });

  it("keeps a ratio that the operator set in the meantime", async () => {
    const monitors = new Monitors();
    await raiseFullRatio(monitors.ceph, request, {});
    monitors.ratio = Math.fround(0.955);
    await endDueRaises(monitors.ceph, minutesLater(15), {});
    expect(monitors.state).toEqual([0.955, 0]);
  });

  it("is restored after a crash at any step of two raises and of the restoration", async () => {
    for (let writes = 0; writes <= 9; writes += 1) {
      const monitors = new Monitors();
      monitors.writesLeft = writes;
      const operations = async (): Promise<string> => {
        await raiseFullRatio(monitors.ceph, request, {});
        monitors.fill = 0.963;
        await raiseFullRatio(monitors.ceph, request, {});
        await endDueRaises(monitors.ceph, minutesLater(15), {});
        return "finished";
      };
      expect(await operations().catch(() => "killed")).toBe(writes < 9 ? "killed" : "finished");
      monitors.writesLeft = Number.POSITIVE_INFINITY;
      await endDueRaises(monitors.ceph, minutesLater(15), {});
      expect(monitors.state, `killed after ${writes} writes`).toEqual([0.95, 0]);
    }
  });

  it("keeps its record if another member cleans up just before the ratio is set", async () => {
    const monitors = new Monitors();
    monitors.beforeRatio = () => endAllRaises(monitors.ceph, {});
    await raiseFullRatio(monitors.ceph, request, {});
    expect(monitors.state).toEqual([0.962, 1]);
  });
});
