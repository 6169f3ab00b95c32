import { expect, it, vi } from "vitest";
import { brokenLinksPlanner } from "#control/services/broken-links.ts";
import { handle, type PeerId } from "#ids/ids.ts";
import { registeredKinds } from "../registered.ts";
import { daemonEntry } from "./daemon-entry.ts";

const { signal } = new AbortController();
const hosts = ["n1", "n2", "n3"];
const gateway = {
  type: "nfs",
  handle: "n1",
  cluster: "share",
  port: 2049,
  bind: null,
  minVersion: 1,
  rank: 0,
};

/** Promotes the standby that started last and is not frozen, as Ceph does. A failed daemon is back at once. */
class MetadataServers {
  readonly failed: string[] = [];
  readonly evicted: string[] = [];
  readonly frozen = new Set<string>();
  active: string;
  standbys: string[];
  state = "active";
  /** The command that fails, as when the leader dies. */
  refused = "";

  constructor(active: string, standbys: string[]) {
    this.active = active;
    this.standbys = standbys;
  }

  async mdsStat() {
    const inState = (...states: string[]): string[] => (states.includes(this.state) ? [this.active] : []);
    return {
      active: [this.active],
      standby: this.standbys,
      takingOver: inState("replay", "reconnect"),
      waiting: inState("reconnect"),
    };
  }

  async run([prefix, verb, name = "", value, ...filters]: readonly string[]) {
    if (prefix === "tell") this.evicted.push(`${verb} ${filters.join(" ")}`);
    if (verb === this.refused) throw new Error(`mds ${verb} timed out`);
    if (verb === "freeze") this.frozen[value === "true" ? "add" : "delete"](name);
    if (verb === "fail") {
      this.failed.push(name);
      const successor = this.standbys.findLast((one) => !this.frozen.has(one)) ?? name;
      if (name === this.active) this.active = successor;
      this.standbys = [...this.standbys.filter((one) => one !== name && one !== this.active), name];
    }
    const standbys = this.standbys.map((one) => ({ name: one, flags: Number(this.frozen.has(one)) }));
    return { fsmap: { standbys } };
  }
}

/** The planner of a leader on n1, which also has the gateway. */
function leader(
  unreached: Record<string, string[]>,
  servers: MetadataServers,
  { holder = "n1", entry = daemonEntry(2, gateway), now = (): number => 0 } = {},
) {
  const handOver = vi.fn();
  const plan = brokenLinksPlanner({
    self: "n1" as PeerId,
    isUnreachable: () => false,
    handOver,
    kinds: registeredKinds,
    entries: () => [entry],
    members: () =>
      hosts.map((name) => ({
        peer: name as PeerId,
        handle: handle(name),
        virtualIps: name === holder ? [{ address: "192.0.2.10", since: "" }] : [],
        unreached: unreached[name],
      })),
    ceph: () => servers,
    later: () => undefined,
    now,
  });
  const passes = async (count: number, epoch = 1): Promise<void> => {
    for (let pass = 0; pass < count; pass += 1) await plan(signal, epoch);
  };
  return { passes, handOver };
}

it.each([
  [{ n1: ["n2"] }, ["n1", "n3"]],
  [{ n1: ["n2"] }, ["n3", "n1"]],
  [{ n2: ["n1"] }, ["n3", "n1"]],
])(
  "moves the metadata server to the third host in one step: %j, standbys %j",
  async (unreached, standbys) => {
    const servers = new MetadataServers("n2", standbys);
    await leader(unreached, servers).passes(3);
    expect(servers).toMatchObject({ active: "n3", failed: ["n2"], frozen: new Set() });
  },
);

it("moves a metadata server at most three times in a row", async () => {
  const servers = new MetadataServers("n2", ["n1", "n3"]);
  const { passes } = leader({ n1: ["n2"] }, servers);
  for (let round = 0; round < 5; round += 1) {
    Object.assign(servers, { active: "n2", standbys: ["n1", "n3"] });
    await passes(1);
  }
  expect(servers.failed).toHaveLength(3);
});

it("unfreezes the standby that another leader has left frozen, even after the link is repaired", async () => {
  const servers = new MetadataServers("n2", ["n3", "n1"]);
  const successor = leader({}, servers);
  await successor.passes(1, 1);
  servers.refused = "fail";
  await expect(leader({ n1: ["n2"] }, servers).passes(1, 2)).rejects.toThrow("timed out");
  expect(servers.frozen).toEqual(new Set(["n1"]));
  await successor.passes(1, 3);
  expect(servers.frozen).toEqual(new Set());
});

it("unfreezes a standby whose freeze has taken effect late", async () => {
  const servers = new MetadataServers("n2", ["n3", "n1"]);
  const now = vi.fn(() => 0);
  const { passes } = leader({}, servers, { now });
  await passes(1);
  servers.frozen.add("n1");
  now.mockReturnValue(60_000);
  await passes(1);
  expect(servers.frozen).toEqual(new Set());
});

it.each([
  ["replay", "n2"],
  ["reconnect", "n3"],
])(
  "ends a takeover that it has not caused only if the server waits for clients: %s",
  async (state, active) => {
    const servers = Object.assign(new MetadataServers("n2", ["n3"]), { state });
    await leader({ n1: ["n2"] }, servers).passes(2);
    expect(servers.active).toBe(active);
  },
);

const abandoned = "mds.n3 client_metadata.microceph=helper reconnecting=true";

it.each([
  ["is repaired at once", [], [], [abandoned]],
  ["stays broken", ["n2"], ["n2"], [abandoned]],
  ["also cuts off the successor", ["n2", "n3"], ["n2", "n3"], []],
  ["also cuts off the successor for a while", ["n2", "n3"], [], []],
])(
  "evicts only abandoned sessions for which the successor waits, if the link %s",
  async (_, first, later, evicted) => {
    const servers = new MetadataServers("n2", ["n1", "n3"]);
    const unreached = { n1: ["n2"] };
    const now = vi.fn(() => 0);
    const { passes } = leader(unreached, servers, { now });
    await passes(1);
    servers.state = "reconnect";
    await passes(1);
    unreached.n1 = first;
    now.mockReturnValue(19_000);
    await passes(1);
    expect(servers.evicted).toEqual([]);
    unreached.n1 = later;
    now.mockReturnValue(20_000);
    await passes(2);
    expect(servers).toMatchObject({ active: "n3", evicted });
  },
);

it("hands the lease over once if the leader cannot reach the new holder of the virtual IP", async () => {
  const { passes, handOver } = leader({ n1: ["n2"] }, new MetadataServers("n3", []), { holder: "n2" });
  await passes(2);
  expect(handOver).toHaveBeenCalledOnce();
});

it("hands the lease over if it has already decided to deploy a gateway beyond the broken link", async () => {
  const entry = daemonEntry(2, { ...gateway, handle: "n2" }, { state: "open", agent: "n2" as PeerId });
  const { passes, handOver } = leader({ n1: ["n2"] }, new MetadataServers("n3", []), { holder: "n2", entry });
  await passes(1);
  expect(handOver).toHaveBeenCalledOnce();
});

it.each([
  ["no link is broken", {}, "n2", ["n1", "n3"]],
  ["the link does not concern the gateway", { n3: ["n2"] }, "n2", ["n1", "n3"]],
  ["it runs on the third host", { n1: ["n2"] }, "n3", ["n1", "n2"]],
  ["the third host has no standby", { n1: ["n2"] }, "n2", ["n1"]],
])("leaves the metadata server alone if %s", async (_, unreached, active, standby) => {
  const servers = new MetadataServers(active, standby);
  await leader(unreached, servers).passes(1);
  expect(servers).toMatchObject({ failed: [], frozen: new Set() });
});
