import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { fitFacts } from "#state/document/fit-facts.ts";
import { facts, merge, type TestNode, TestNodes } from "./fixture.ts";

let nodes: TestNodes;
let one: TestNode;
let two: TestNode;

beforeEach(() => {
  nodes = new TestNodes();
  one = nodes.add();
  two = nodes.add();
});
afterEach(() => nodes.remove());

/** What another member knows after this was said. */
function heard(said: NodeFacts): NodeFacts | undefined {
  one.document.setFacts(fitFacts(said));
  merge(one, two);
  return two.document.view().nodes[one.self];
}

const many = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const disk = (index: number, available = false) => ({
  ...{ path: `/dev/disk/by-id/${index}`, available, reasons: ["x".repeat(600)] },
});
const osd = (index: number, length = 10) => ({ osd: index, path: "p".repeat(length), uuid: `uuid-${index}` });

describe("facts", () => {
  it("stay as they are where they fit", () => {
    expect(fitFacts(facts("n1"))).toEqual(facts("n1"));
  });

  it("are published although many services fail with long errors", () => {
    const failed = { problem: "p".repeat(600), lastError: null };
    const notAnswering = many(20, (i) => ({ service: `s${i}`, ...failed }));
    expect(heard(facts("n1", { notAnswering }))?.notAnswering).toHaveLength(16);
  });

  it("keep the failing disk of an OSD that spans many disks", () => {
    const device = { role: "data", model: "", serial: "", bytes: 1 } as const;
    const devices = many(12, (i) => ({ ...device, name: `sd${i}`, signs: i === 11 ? ["It fails."] : [] }));
    const [known] = heard(facts("n1", { osds: [{ ...osd(1), devices }] }))?.osds ?? [];
    expect(known?.devices?.map(({ name }) => name)).toContain("sd11");
  });

  it("of a host with hundreds of addresses count all the same", () => {
    const addresses = many(100, (i) => `10.0.${i}.1`);
    const known = heard(facts("n1", { addresses }));
    expect(known?.addresses).toEqual(addresses.slice(0, 64));
    expect(known).toMatchObject({ osds: facts("n1").osds, leftOut: { addresses: 36 } });
  });

  it("of a host with hundreds of disks keep those that an OSD could be made of", () => {
    const disks = [...many(200, (i) => disk(i)), disk(200, true)];
    const known = heard(facts("n1", { disks }));
    const listed = known?.disks as (typeof disks)[number][];
    expect(listed.at(-1)).toEqual(disk(200, true));
    expect(listed.length).toBeGreaterThan(80);
    expect(known?.leftOut).toEqual({ disks: 201 - listed.length });
  });

  it.each<[string, Partial<NodeFacts>]>([
    ["OSDs", { osds: many(600, (i) => osd(i)) }],
    ["OSDs with long paths", { osds: many(500, (i) => osd(i, 500)) }],
    ["services", { services: many(200, (i) => `mds.${i}`) }],
  ])("of a host with too many %s are heard", (_what, more) => {
    const known = heard(facts("n1", more));
    expect(known?.osds.length).toBeGreaterThan(0);
    expect(known?.leftOut).toBeDefined();
  });
});
