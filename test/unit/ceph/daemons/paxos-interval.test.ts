import { expect, it } from "vitest";
import { PaxosInterval } from "#ceph/daemons/mon/paxos-interval.ts";

function monitor() {
  const overrides = new Map<unknown, unknown>();
  const interval = new PaxosInterval(async ({ prefix, var: name, val }) => {
    if (prefix === "config set") overrides.set(name, val);
    else overrides.delete(name);
    return {};
  });
  return { interval, override: () => overrides.get("paxos_propose_interval") };
}

it("keeps the interval short until the last of two overlapping failures is over", async () => {
  const { interval, override } = monitor();
  const stop = new AbortController();
  const brokenLink = interval.shortenFor(3_600_000, stop.signal);
  await interval.shortenDuring(async () => {
    stop.abort();
    await brokenLink;
    expect(override()).toEqual(["0.1"]);
  });
  expect(override()).toBeUndefined();
});

it("restores the interval if the work fails", async () => {
  const { interval, override } = monitor();
  await expect(interval.shortenDuring(() => Promise.reject(new Error("lost")))).rejects.toThrow("lost");
  expect(override()).toBeUndefined();
});
