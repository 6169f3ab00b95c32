import { expect, it, onTestFinished, vi } from "vitest";
import { unlessStalled } from "#features/protection/backup/sources/stalled-files.ts";

const healthy = { pgid: "2.0", state: "active+clean", server: "up:active", bytes: 0 };

it.each<[string, boolean, (minute: number) => Partial<typeof healthy>]>([
  ["an inactive data pool", true, () => ({ state: "undersized+peered" })],
  ["a stale metadata pool", true, () => ({ pgid: "1.0", state: "stale+active+clean" })],
  ["unfound objects", true, () => ({ state: "active+recovery_unfound" })],
  ["no active metadata server", true, () => ({ server: "up:replay" })],
  ["a degraded pool", false, () => ({ state: "active+undersized+degraded" })],
  ["an outage of another pool", false, () => ({ pgid: "3.0", state: "down" })],
  ["an invalid answer", false, () => ({ pgid: "" })],
  ["repeated short outages", false, (minute) => (minute % 8 === 0 ? {} : { state: "down" })],
  ["slow progress in an outage", false, (minute) => ({ state: "down", bytes: Math.floor(minute / 8) })],
])("aborts an hour's backup with %s: %s", async (_, isAborted, factsAt) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let facts = healthy;
  const run = async ([subject]: readonly string[]) => {
    if (subject === "pg") return { pg_stats: [{ ...facts, acting: [] }] };
    const info = { a: { gid: 1, name: "a", rank: 0, state: facts.server } };
    const mdsmap = { fs_name: "shares", metadata_pool: 1, data_pools: [2], in: [0], info };
    return { standbys: [], filesystems: [{ id: 1, mdsmap }] };
  };
  await unlessStalled({ ceph: { run }, fs: "shares" }, { onMessage() {} }, async (onMessage, signal) => {
    for (let minute = 0; minute < 60; minute += 1) {
      facts = { ...healthy, ...factsAt(minute) };
      onMessage({ message_type: "status", seconds_elapsed: 60 * minute, bytes_done: facts.bytes });
      await vi.advanceTimersByTimeAsync(60_000);
    }
    expect(signal.aborted).toBe(isAborted);
    return { path: "/files", samples: [] };
  });
  expect(vi.getTimerCount()).toBe(0);
});
