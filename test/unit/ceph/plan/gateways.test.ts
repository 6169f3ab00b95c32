import { describe, expect, it } from "vitest";
import { type GatewayFacts, type GatewayHost, planGateways } from "#ceph/plan/gateways.ts";
import { handle, type PeerId, peerId } from "#ids/ids.ts";

const peer = (n: number): PeerId => peerId(`12D3KooW${"abcdefghij"[n]?.repeat(44)}`);

function host(n: number, change: Partial<GatewayHost> = {}): GatewayHost {
  return {
    ...{ peer: peer(n), handle: handle(`n${n}`), zone: null, alive: true, leaving: false, lost: false },
    refusals: 0,
    ...change,
  };
}

const placed = (n: number, port = 80, open = false): GatewayFacts["placed"][number] => ({
  handle: handle(`n${n}`),
  settings: `${port}`,
  open,
});
const spec = (change: Partial<NonNullable<GatewayFacts["spec"]>>): GatewayFacts["spec"] => ({
  ...{ settings: "80", targets: [], count: 0 },
  ...change,
});

function plan(facts: Partial<GatewayFacts>): { place: string[]; remove: string[]; reasons: string } {
  const { place, remove, reasons } = planGateways({
    ...{ spec: null, hosts: [host(1), host(2), host(3)], placed: [] },
    ...facts,
  });
  return {
    place: place.map((one) => one.handle),
    remove: remove.map((one) => one.handle),
    reasons: reasons.join("; "),
  };
}

describe("gateways", () => {
  it("prefer hosts with free memory, but do not move to them", () => {
    const hosts = [host(1, { memoryShortfall: 900 }), host(2, { memoryShortfall: 100 }), host(3)];
    expect(plan({ hosts, spec: spec({ count: 2 }) }).place).toEqual(["n3", "n2"]);
    expect(plan({ hosts, spec: spec({ count: 1 }), placed: [placed(1)] })).toMatchObject({
      place: [],
      remove: [],
    });
  });

  it("go where they were asked for, and nowhere else", () => {
    expect(plan({ spec: spec({ targets: [peer(2)] }) })).toMatchObject({ place: ["n2"], remove: [] });
    expect(plan({ spec: spec({ targets: [peer(2)] }), placed: [placed(2)] })).toMatchObject({ place: [] });
  });

  it("are as many as wanted, targets counted", () => {
    expect(plan({ spec: spec({ count: 2 }) }).place).toEqual(["n1", "n2"]);
    expect(plan({ spec: spec({ count: 2, targets: [peer(3)] }) }).place).toEqual(["n3", "n1"]);
    const few = plan({ spec: spec({ count: 5 }) });
    expect(few.place).toEqual(["n1", "n2", "n3"]);
    expect(few.reasons).toContain("2 instances cannot be placed");
  });

  it("are spread over zones, and come last where they were refused", () => {
    const hosts = [host(1, { zone: "a" }), host(2, { zone: "a" }), host(3, { zone: "b" })];
    expect(plan({ hosts, spec: spec({ count: 2 }) }).place).toEqual(["n1", "n3"]);
    expect(plan({ hosts: [host(1, { refusals: 1 }), host(2)], spec: spec({ count: 1 }) }).place).toEqual([
      "n2",
    ]);
  });

  it("are only in the zone that was asked for, where nobody names them", () => {
    const hosts = [host(1, { zone: "a" }), host(2, { zone: "b" }), host(3)];
    expect(plan({ hosts, spec: spec({ count: 2, zone: "b" }) })).toMatchObject({
      ...{
        place: ["n2"],
        reasons: expect.stringContaining(
          "the service is set to run on 2 members in zone b, and the cluster chose n2",
        ),
      },
    });
    expect(plan({ hosts, spec: spec({ count: 2, zone: "b", targets: [peer(3)] }) }).place).toEqual([
      "n3",
      "n2",
    ]);
    // One that stands elsewhere goes once the others serve.
    const elsewhere = { hosts, spec: spec({ count: 1, zone: "b" }) };
    expect(plan({ ...elsewhere, placed: [placed(1)] })).toMatchObject({ place: ["n2"], remove: [] });
    expect(plan({ ...elsewhere, placed: [placed(1), placed(2)] })).toMatchObject({
      place: [],
      remove: ["n1"],
    });
  });

  it("stay where they are while their host is away for a while", () => {
    const hosts = [host(1, { alive: false }), host(2), host(3)];
    expect(plan({ hosts, spec: spec({ count: 1 }), placed: [placed(1)] })).toMatchObject({
      place: [],
      remove: [],
    });
  });

  it("stay on a host that has just returned, while the service lacks another instance", () => {
    const returned = host(3, { lost: true });
    const facts = { spec: spec({ count: 2 }), placed: [placed(1), placed(2), placed(3)] };
    expect(plan({ ...facts, hosts: [host(1), host(2, { alive: false }), returned] }).remove).toEqual([]);
    const lost = host(2, { alive: false, lost: true });
    expect(plan({ ...facts, hosts: [host(1), lost, returned] }).remove).toEqual(["n2"]);
    expect(plan({ ...facts, hosts: [host(1), host(2), returned] }).remove).toEqual(["n3"]);
  });

  it("are placed elsewhere when it is lost, and only then taken off it", () => {
    const hosts = [host(1, { alive: false, lost: true }), host(2), host(3)];
    const asked = { hosts, spec: spec({ count: 1 }) };
    expect(plan({ ...asked, placed: [placed(1)] })).toMatchObject({ place: ["n2"], remove: [] });
    expect(plan({ ...asked, placed: [placed(1), placed(2, 80, true)] })).toMatchObject({
      place: [],
      remove: [],
    });
    expect(plan({ ...asked, placed: [placed(1), placed(2)] })).toMatchObject({ place: [], remove: ["n1"] });
  });

  it("are taken off it first where no two may be one, unless nobody could have it", () => {
    const lost = host(1, { alive: false, lost: true });
    const asked = { spec: spec({ count: 1, offFirst: true }), placed: [placed(1)] };
    expect(plan({ ...asked, hosts: [lost, host(2)] })).toMatchObject({ place: ["n2"], remove: ["n1"] });
    expect(plan({ ...asked, hosts: [lost, host(2, { alive: false })] })).toMatchObject({
      ...{ place: [], remove: [] },
    });
  });

  it("that were asked for by name wait for their host", () => {
    const hosts = [host(1, { alive: false, lost: true }), host(2)];
    expect(plan({ hosts, spec: spec({ targets: [peer(1)] }), placed: [placed(1)] })).toMatchObject({
      ...{ place: [], remove: [] },
    });
  });

  it("leave a member that leaves once another has one", () => {
    const hosts = [host(1, { leaving: true }), host(2)];
    expect(plan({ hosts, spec: spec({ count: 1 }), placed: [placed(1)] })).toMatchObject({
      place: ["n2"],
      remove: [],
    });
    expect(plan({ hosts, spec: spec({ count: 1 }), placed: [placed(1), placed(2)] }).remove).toEqual(["n1"]);
  });

  it("change their port one at a time", () => {
    const asked = { spec: spec({ count: 2, settings: "8080" }) };
    expect(plan({ ...asked, placed: [placed(1), placed(2)] }).place).toEqual(["n1"]);
    expect(plan({ ...asked, placed: [placed(1, 8080, true), placed(2)] }).place).toEqual([]);
    expect(plan({ ...asked, placed: [placed(1, 8080), placed(2)] }).place).toEqual(["n2"]);
    const hosts = [host(1, { alive: false }), host(2)];
    expect(plan({ ...asked, hosts, placed: [placed(1, 8080, true), placed(2)] }).place).toEqual(["n2"]);
  });

  it("all go when none is wanted", () => {
    expect(plan({ placed: [placed(1), placed(3)] })).toMatchObject({ place: [], remove: ["n1", "n3"] });
  });
});

describe("a gateway whose host hands over", () => {
  const away = { maintained: true, isHandingOver: true };
  const hosts = [host(1, away), host(2), host(3)];

  it("is replaced first and removed afterwards", () => {
    const one = { hosts, spec: spec({ count: 1 }) };
    expect(plan({ ...one, placed: [placed(1)] })).toMatchObject({ place: ["n2"], remove: [] });
    expect(plan({ ...one, placed: [placed(1), placed(2, 80, true)] })).toMatchObject({
      place: [],
      remove: [],
    });
    expect(plan({ ...one, placed: [placed(1), placed(2)] })).toMatchObject({ place: [], remove: ["n1"] });
  });

  it("moves beside another gateway only if it has clients of its own", () => {
    const two = { hosts, placed: [placed(1), placed(2)] };
    expect(plan({ ...two, spec: spec({ count: 2 }) })).toMatchObject({ place: [], remove: [] });
    expect(plan({ ...two, spec: spec({ count: 2, offFirst: true }) })).toMatchObject({
      place: ["n3"],
      remove: ["n1"],
    });
  });

  it("stays if the other hosts are in maintenance or have refused it", () => {
    const unfit = [host(1, away), host(2, away), host(3, { refusals: 1 })];
    const facts = { hosts: unfit, spec: spec({ count: 1, offFirst: true }), placed: [placed(1)] };
    expect(plan(facts)).toMatchObject({ place: [], remove: [] });
  });
});
