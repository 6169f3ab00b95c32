import { describe, expect, it } from "vitest";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { clientConditions, clientRow } from "#features/access/connect/client-monitors.ts";
import { hostsOf, monitorList, wouldStrand } from "#features/access/connect/monitor-list.ts";

const ips = (hosts: readonly number[]): string[] => hosts.map((host) => `10.0.0.${host}`);
const monitorsOn = (hosts: readonly number[], v2Only = false) =>
  ips(hosts).map((ip) => ({ name: ip, addresses: monitorAddresses(ip, v2Only) }));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

describe("the monitor list for a client", () => {
  it("has today's monitors, then the members that could get one", () => {
    const list = monitorList({ monitors: monitorsOn([2, 3, 4]), candidates: ips([1, 2, 3, 4, 5]) });
    expect(list.map((endpoints) => hostsOf(endpoints)[0])).toEqual(ips([2, 3, 4, 1, 5]));
    expect(list[3]?.map(({ address }) => address)).toEqual(["10.0.0.1:3300", "10.0.0.1:6789"]);
  });

  it("has ten entries in a large cluster, and every monitor among them", () => {
    const list = monitorList({ monitors: monitorsOn([36, 37, 38, 39, 40]), candidates: ips(upTo(40)) });
    expect(list.map((endpoints) => hostsOf(endpoints)[0])).toEqual(ips([36, 37, 38, 39, 40, 1, 2, 3, 4, 5]));
  });

  it("names no msgr1 port if the monitors have none", () => {
    const list = monitorList({ monitors: monitorsOn([1], true), candidates: ["fd00::2"] });
    expect(list.flat().map(({ address }) => address)).toEqual(["10.0.0.1:3300", "[fd00::2]:3300"]);
  });
});

describe("taking the monitor from host 1", () => {
  it.each([
    { why: "the client knows only that monitor", known: [1], on: [1, 2, 3], all: 4, left: 3, strands: true },
    {
      why: "the client knows another monitor",
      known: [1, 2],
      on: [1, 2, 3],
      all: 4,
      left: 3,
      strands: false,
    },
    { why: "two members keep one monitor", known: [1, 2], on: [1, 2, 3], all: 3, left: 2, strands: true },
    {
      why: "the client knows every member",
      known: [1, 2, 3],
      on: [1, 2, 3],
      all: 3,
      left: 2,
      strands: false,
    },
    {
      why: "the only monitor moves to a known host",
      known: [1, 2],
      on: [1],
      all: 2,
      left: 1,
      strands: false,
    },
    { why: "the only monitor moves to a new host", known: [1], on: [1], all: 2, left: 2, strands: true },
    { why: "the client knows no monitor anyway", known: [9], on: [1, 2, 3], all: 4, left: 3, strands: false },
  ])("strands a client ($strands) when $why", ({ known, on, all, left, strands }) => {
    const facts = { monitors: monitorsOn(on), candidates: ips(upTo(all)) };
    expect(wouldStrand(ips(known), facts, { vacated: ips([1]), members: left })).toBe(strands);
  });

  it.each([2, 3, 4, 7, 40])("never strands a client with a new list, among %i members", (members) => {
    const facts = { monitors: monitorsOn(members < 3 ? [1] : [1, 2, 3]), candidates: ips(upTo(members)) };
    const known = monitorList(facts).flatMap(hostsOf);
    expect(wouldStrand(known, facts, { vacated: ips([1]), members: members - 1 })).toBe(false);
  });
});

describe("the warning about a client's monitors", () => {
  const storage = { fs: "files", folder: null, mount: "/mnt/files", pool: null, image: null };
  const warnings = (known: readonly number[], on: readonly number[]): string[] => {
    const record = { ...storage, name: "laptop", kind: "linux", addresses: ips(known) } as const;
    return clientConditions([clientRow(record, monitorsOn(on))]).map(({ text }) => text);
  };

  it("is absent while the client knows two monitors, or the only one", () => {
    expect([warnings([1, 2], [1, 2, 3]), warnings([1], [1]), warnings([1], [])]).toEqual([[], [], []]);
  });

  it("appears before the last known monitor is lost, and names the command", () => {
    expect(warnings([1, 4], [1, 2, 3])).toEqual([
      expect.stringMatching(/only 1 of the 3 monitors.*`microceph connect linux laptop`/),
    ]);
    expect(warnings([4], [1])).toEqual([expect.stringContaining("the address of any current monitor")]);
  });
});
