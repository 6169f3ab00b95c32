import { describe, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { scheduledName } from "#features/storage/snapshots/scheduling/retention.ts";
import { dueSnapshot, runSlot, type Schedule } from "#features/storage/snapshots/scheduling/slots.ts";

const time = (clock: string): number => Date.parse(`2026-03-04T${clock}Z`);
const at = (clock: string): string => scheduledName(time(clock));
const image: Schedule = { keep: { h: 2 }, notBefore: 0, isRunByCeph: false };
const share: Schedule = { ...image, isRunByCeph: true };
const signal = new AbortController().signal;

function storeWith(initial: readonly string[], protectedName?: string) {
  const names = new Set(initial);
  return {
    names: async () => [...names].sort(),
    create: async (name: string) => void names.add(name),
    remove: async (name: string) => {
      if (name === protectedName) throw new MicrocephError("SNAPSHOT_IN_USE", "protected");
      names.delete(name);
    },
  };
}

describe("the snapshot that is due", () => {
  it.each<[string, Schedule, string[], string, string | null]>([
    ["is named after its slot for an image", image, [at("09:00")], "10:37", at("10:00")],
    ["is not taken twice", image, [at("10:00")], "10:37", null],
    ["is not taken by a leader whose clock is behind", image, [at("10:00")], "09:59", null],
    ["is taken despite one from the far future", image, [at("23:00")], "10:37", at("10:00")],
    [
      "is not made up for if its slot began too early",
      { ...image, notBefore: time("10:05") },
      [],
      "10:37",
      null,
    ],
    ["is left to Ceph at the start of a slot", share, [at("09:00")], "10:00:20", null],
    ["is taken by the leader if Ceph missed it", share, [at("09:00")], "10:01", at("10:01")],
    ["is not taken again if Ceph was late", share, [at("10:00:07")], "10:01", null],
  ])("%s", (_, schedule, names, clock, expected) => {
    expect(dueSnapshot(schedule, names, time(clock))).toBe(expected);
  });
});

describe("a slot", () => {
  const run = (store: ReturnType<typeof storeWith>, schedule: Schedule, clock: string, mayPrune = true) =>
    runSlot(store, schedule, { now: time(clock), mayPrune: () => mayPrune, signal });

  it("gets one snapshot from two leaders that run at once", async () => {
    const store = storeWith([at("08:00"), at("09:00"), "mine"]);
    await Promise.all([run(store, image, "10:00:03"), run(store, image, "10:00:09")]);
    expect(await store.names()).toEqual(["mine", at("09:00"), at("10:00")]);
  });

  it("removes nothing while pruning is held, or if the new snapshot fails", async () => {
    const old = [at("07:00"), at("08:00"), at("09:00")];
    const store = storeWith(old);
    await expect(
      run({ ...store, create: () => Promise.reject(new Error("full")) }, image, "10:00"),
    ).rejects.toThrow("full");
    await run(store, image, "10:00", false);
    expect(await store.names()).toEqual([...old, at("10:00")]);
  });

  it("passes over a protected snapshot, and does not let future ones displace the new one", async () => {
    const store = storeWith([at("07:00"), at("08:00"), at("09:00"), at("22:00"), at("23:00")], at("08:00"));
    await run(store, image, "10:00");
    expect(await store.names()).toEqual(["08:00", "09:00", "10:00", "22:00", "23:00"].map(at));
  });

  it("frees a place when Ceph's limit is reached", async () => {
    const store = storeWith(["07:00", "08:00", "09:00"].map(at));
    const create = async (name: string): Promise<void> => {
      if ((await store.names()).length >= 3) throw new MicrocephError("SNAPSHOT_LIMIT", "too many");
      await store.create(name);
    };
    await runSlot({ ...store, create }, share, { now: time("10:01"), mayPrune: () => true, signal });
    expect(await store.names()).toEqual([at("09:00"), at("10:01")]);
  });

  it("leaves pruning to Ceph while Ceph takes the snapshots", async () => {
    const names = ["07:00", "08:00", "09:00", "10:00"].map(at);
    const store = storeWith(names);
    await run(store, share, "10:01");
    expect(await store.names()).toEqual(names);
  });
});
