import { describe, expect, it } from "vitest";
import { type HostFacts, listAbsences } from "#features/cluster/permits/absences.ts";
import type { Scope } from "#features/cluster/permits/contract.ts";
import { judge, type StopRequest, textOf } from "#features/cluster/permits/judge.ts";
import { snapshotOf, type TestCluster } from "#test/support/placement.ts";

const osd = (id: number): Scope => ({ kind: "osd", osd: id });
const mon = (name: string): Scope => ({ kind: "mon", name });
const host = (peer: string): Scope => ({ kind: "host", peer });
const voter = (peer: string): Scope => ({ kind: "voter", peer });
const series: Scope = { kind: "series" };

interface Situation extends Partial<TestCluster>, Omit<StopRequest, "scope"> {
  /** The permits of a job on n3. */
  readonly held?: readonly Scope[];
  readonly n3?: Partial<HostFacts>;
  /** The OSDs that are up, but lack objects. */
  readonly behind?: readonly number[];
  readonly damaged?: readonly number[];
  readonly down?: readonly number[];
  readonly monitors?: readonly string[];
  readonly quorum?: readonly string[];
  readonly isOkToStop?: boolean | null;
}

/** Every host has two OSDs: n1 has osd.1 and osd.2, n2 has osd.3 and osd.4, and so on. */
async function refusal(scope: Scope, situation: Situation): Promise<string> {
  const { held = [], n3, down = [], racks, pools = [{ name: "data" }], isOkToStop = true } = situation;
  const names = racks ? Object.keys(racks) : ["n1", "n2", "n3"];
  const { monitors = ["n1", "n2", "n3"], quorum = monitors } = situation;
  const whole = await snapshotOf({
    hosts: Object.fromEntries(names.map((name) => [name, [10, 10]])),
    racks: racks ?? {},
    pools,
  });
  const lagging = whole.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) => ({
      ...group,
      ...(situation.damaged && { state: "active+clean+inconsistent", damaged: situation.damaged }),
      complete: group.complete.filter((id) => !situation.behind?.includes(id)),
    })),
  }));
  const snapshot = {
    ...whole,
    pools: lagging,
    osds: whole.osds.map((one) => ({ ...one, up: !down.includes(one.id) })),
  };
  const hosts = names.map(
    (name, index): HostFacts => ({
      ...{ id: name, name, handle: name, alive: true, maintainedBy: null },
      ...{ isVoter: monitors.includes(name), isStoppedVoter: false },
      ...{ osds: [2 * index + 1, 2 * index + 2], hungOsds: [] },
      ...(name === "n3" && n3),
    }),
  );
  const permits = held.map((one) => ({ holder: "j1", member: "n3", purpose: "another job", scope: one }));
  const daemons = { monitors, monitorsInQuorum: quorum, managers: names, metadataServers: names };
  const facts = { hosts, absences: listAbsences(hosts, permits), data: { snapshot, isOkToStop }, daemons };
  return textOf(judge({ ...situation, scope }, facts).obstacles);
}

const racked = {
  racks: { n1: "a", n2: "b", n3: "c", n4: "a" },
  pools: [{ name: "data", rule: "microceph_auto_rack" }],
};
const oneReplica = { pools: [{ name: "data" }, { name: "scratch", size: 1, minSize: 1 }] };
const maintained = { n3: { maintainedBy: "operator" } } as const;
const silent = { n3: { alive: false } };

describe("a permit", () => {
  it.each<[string, Scope, Situation]>([
    ["a host of a whole cluster", host("n1"), {}],
    ["an OSD beside another OSD of its host", osd(1), { held: [osd(2)] }],
    ["an OSD beside another host's monitor", osd(1), { held: [mon("n2")] }],
    ["an OSD of the host that is in maintenance", osd(5), maintained],
    ["a host beside another host of its rack", host("n1"), { ...racked, held: [host("n4")] }],
    ["an OSD that is down", osd(1), { down: [1], ...maintained }],
    ["a monitor that is out of quorum", mon("n1"), { quorum: ["n2", "n3"], ...maintained }],
    [
      "the only monitor, if that is accepted",
      mon("n1"),
      { monitors: ["n1"], accepts: "unavoidable", ...maintained },
    ],
    ["the only replica, if that is accepted", osd(1), { ...oneReplica, accepts: "unavoidable" }],
    ["an installation beside a maintenance", voter("n1"), { accepts: "any", ...maintained }],
    ["a rolling restart beside a silent member without one", series, silent],
    [
      "a forced rolling restart beside a silent holder",
      series,
      { held: [series], accepts: "any", ...silent },
    ],
  ])("is granted for %s", async (_, scope, situation) => {
    expect(await refusal(scope, situation)).toBe("");
  });

  it.each<[string, Scope, Situation, string]>([
    ["an OSD beside another host's OSD", osd(1), { held: [osd(3)] }, "another job is in progress"],
    ["an OSD that is being replaced", osd(1), { held: [osd(1)], down: [1] }, "stopping this daemon"],
    ["the last intact replica", osd(1), { damaged: [3, 4, 5, 6] }, "ceph pg repair"],
    [
      "an OSD of a pool with more replicas than hosts",
      osd(1),
      { pools: [{ name: "data", size: 6, minSize: 3 }], down: [3], accepts: "unavoidable" },
      "pool data would stop",
    ],
    ["an OSD beside a maintenance", osd(1), maintained, "n3 is in maintenance"],
    ["an OSD beside a silent member", osd(1), silent, "n3 does not answer"],
    ["an OSD beside a hung disk", osd(1), { n3: { hungOsds: [5] } }, "the disk of osd.5 hangs"],
    ["an OSD beside a failed disk", osd(1), { down: [3], accepts: "unavoidable" }, "pool data would stop"],
    [
      "an OSD beside one that has just returned",
      osd(1),
      { ...oneReplica, behind: [3], accepts: "unavoidable" },
      "pool data would stop",
    ],
    ["a host whose OSDs a blocked pool waits for", host("n1"), { down: [1, 2, 3] }, "pool data would stop"],
    ["an OSD while Ceph cannot tell", osd(1), { isOkToStop: null }, "Ceph cannot tell"],
    ["the only replica", osd(1), oneReplica, "pool scratch would stop"],
    ["a host beside a host of another rack", host("n2"), { ...racked, held: [host("n4")] }, "pool data"],
    ["a host beside a monitor's restart", host("n1"), { held: [mon("n2")] }, "majority of mon"],
    ["a host beside a voter's restart", host("n1"), { held: [voter("n2")] }, "majority of voters"],
    [
      "an accepted outage beside a maintenance",
      host("n1"),
      { accepts: "any", ...maintained },
      "n3 is in maintenance",
    ],
    [
      "a monitor beside a failed one",
      mon("n1"),
      { quorum: ["n1", "n2"], accepts: "unavoidable" },
      "no quorum",
    ],
    ["a voter beside a silent one", voter("n1"), silent, "n3 does not answer"],
    [
      "an installation beside a stopped voter",
      voter("n1"),
      { accepts: "any", n3: { isStoppedVoter: true } },
      "does not vote",
    ],
    [
      "a second rolling restart, even if forced",
      series,
      { held: [series], accepts: "any" },
      "already running",
    ],
    ["a rolling restart beside a silent holder", series, { held: [series], ...silent }, "jobs cancel j1"],
  ])("is refused for %s", async (_, scope, situation, reason) => {
    expect(await refusal(scope, situation)).toContain(reason);
  });
});
