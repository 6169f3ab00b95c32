import { describe, expect, it } from "vitest";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { Announcements } from "#test/soak/announcements.ts";
import { stayCalm } from "#test/soak/calm.ts";
import { drawFaults, faultNames } from "#test/soak/faults.ts";
import { contentOf, Ledger, longestGap } from "#test/soak/ledger.ts";
import { Random } from "#test/support/virtual-time.ts";
import { factsAfter, hostDead } from "../features/monitoring/incidents/scenario.ts";

describe("the soak's ledger", () => {
  /** Versions 1 and 2 of block 0 were acknowledged; 3 got no answer. */
  function written(): Ledger {
    const ledger = new Ledger();
    ledger.begin(0).acknowledged();
    ledger.begin(0).acknowledged();
    ledger.begin(0);
    return ledger;
  }

  it.each([2, 3])("takes version %i", (version) => {
    expect(written().judge(0, contentOf(0, version))).toBeNull();
  });

  it.each([
    ["a lost block", Buffer.alloc(0), "is gone"],
    ["a lost write", contentOf(0, 1), "has 1 again"],
    ["another block's content", contentOf(1, 2), "nobody wrote"],
    ["a torn write", contentOf(0, 2).fill(0, 2048), "nobody wrote"],
    ["a short block", contentOf(0, 2).subarray(0, 512), "nobody wrote"],
  ])("finds %s", (_name, read, said) => {
    expect(written().judge(0, read)).toContain(said);
  });

  it("holds Ceph to an unanswered write once it was read", () => {
    const ledger = written();
    ledger.judge(0, contentOf(0, 3));
    expect(ledger.judge(0, contentOf(0, 2))).toContain("has 2 again");
  });
});

it.each([
  [[1, 11, 12, 18, 30], 6],
  [[11], 9],
  [[], 10],
])("writes at %j leave %i without service between 10 and 20", (moments, gap) => {
  expect(longestGap(moments, 10, 20)).toBe(gap);
});

it("a seed gives the same faults again, and each kind before any comes twice", () => {
  const round = (seed: number) => drawFaults(new Random(seed), faultNames).take(faultNames.length).toArray();
  expect(round(1)).toEqual(round(1));
  expect(round(1)).not.toEqual(round(2));
  expect(new Set(round(1).map(({ name }) => name))).toEqual(new Set(faultNames));
});

it("a calm period counts each incident and each alert as one violation", async () => {
  const violations = await stayCalm({
    incidents: { list: async (node) => (node === "n1" ? [] : deriveIncidents(factsAfter(hostDead(3)))) },
    alerts: () => [{ path: "/", id: "1", title: "A disk has failed." }],
    minutes: 0,
    say: () => undefined,
  });
  expect(violations).toEqual([
    expect.stringContaining("n2 reports: Host n3 does not answer."),
    expect.stringContaining("an alert arrived: A disk has failed."),
  ]);
});

describe("the times that incidents announce", () => {
  const [down] = deriveIncidents(factsAfter(hostDead(3)));
  const saying = (automatic: string | null) => (down === undefined ? [] : [{ ...down, automatic }]);
  const takeover = (seconds: number) =>
    `Another member starts to take over the S3 gateway within ${seconds} seconds.`;
  const on =
    (...hosts: string[]) =>
    async () =>
      hosts;

  it("are broken once if the service stays, even if a later time is announced meanwhile", async () => {
    const announcements = new Announcements();
    expect(await announcements.observe(saying(takeover(30)), 0, on("n3"))).toEqual([]);
    expect(await announcements.observe(saying(takeover(10)), 29_000, on("n3"))).toEqual([]);
    expect(await announcements.observe(saying(takeover(10)), 31_000, on("n3"))).toEqual([takeover(30)]);
    expect(await announcements.observe(saying(takeover(10)), 60_000, on("n3"))).toEqual([]);
  });

  it("are broken if the sentence is withdrawn without the takeover", async () => {
    const announcements = new Announcements();
    await announcements.observe(saying(takeover(30)), 0, on("n3"));
    expect(await announcements.observe(saying(null), 31_000, on("n3"))).toEqual([takeover(30)]);
  });

  it.each([
    ["the service has moved", saying(null), "n1"],
    ["the host is back", [], "n3"],
  ])("are kept if %s", async (_name, later, host) => {
    const announcements = new Announcements();
    await announcements.observe(saying(takeover(30)), 0, on("n3"));
    expect(await announcements.observe(later, 31_000, on(host))).toEqual([]);
    expect(announcements.nextDueAt).toBeUndefined();
  });

  it("are broken if any other event is still announced", async () => {
    const announcements = new Announcements();
    const incidents = saying("Ceph starts to restore the missing copies within 1 minute.");
    await announcements.observe(incidents, 0, async () => null);
    expect(await announcements.observe(incidents, 61_000, async () => null)).toHaveLength(1);
  });
});
