import { expect, it, onTestFinished, vi } from "vitest";
import { watchVirtualIp } from "#features/access/ingress/reconcilers.ts";
import { partialMember } from "#test/support/partial-member.ts";

/** Runs three polls, five virtual seconds apart. The host gains the virtual IP before the last poll. */
async function writesOf(write: () => Promise<void>): Promise<Record<string, number>> {
  let polls = 0;
  const setPrecedence = vi.fn(write);
  const settleFacts = vi.fn(() => new Promise<void>(() => undefined));
  const ingress = { isHere: true, setPrecedence };
  const get = (): string[] => {
    polls += 1;
    ingress.isHere = polls < 3;
    return ingress.isHere ? [] : ["127.0.0.1"];
  };
  const member = partialMember({
    handle: "n1",
    journal: { members: () => new Map() },
    document: { view: () => ({ settings: {} }) },
    presence: { unreached: () => [] },
    reconcilers: { settleFacts },
    deps: {
      cephNode: { daemons: { of: () => ingress }, deps: { memory: { get } } },
      log: { warn: () => undefined },
      steadyNow: () => 5_000 * polls,
    },
  });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  await watchVirtualIp(member).run(stop.signal);
  return { priorities: setPrecedence.mock.calls.length, publications: settleFacts.mock.calls.length };
}

it("writes only changes, and does not wait for a write that hangs", async () => {
  expect(await writesOf(() => new Promise(() => undefined))).toEqual({ priorities: 1, publications: 2 });
});

it("repeats a failed write of the priority, and still publishes the address", async () => {
  expect(await writesOf(() => Promise.reject(new Error("EIO")))).toEqual({ priorities: 3, publications: 2 });
});
