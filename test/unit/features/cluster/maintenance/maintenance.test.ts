import { beforeEach, describe, expect, it, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { MaintenanceReport } from "#features/cluster/maintenance/contract.ts";
import { maintenanceJob } from "#features/cluster/maintenance/maintenance.ts";
import { beginOutage, endOutage, outageObstacles } from "#features/cluster/maintenance/planned-outage.ts";
import * as record from "#features/cluster/permits/record.ts";
import { RebootReturn } from "#features/cluster/shutdown/reboot-return.ts";
import type { Daemon } from "#node/daemon.ts";
import type { JobTools } from "#node/jobs.ts";
import * as leader from "#node/member/ask-leader.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import { rebootOwner } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partial } from "#test/support/partial-member.ts";
import { placementOf, snapshotOf, type TestPool } from "#test/support/placement.ts";
import { registeredKinds } from "../../../control/registered.ts";

const hosts = ["n1", "n2", "n3", "n4", "n5"];
const besideN2 = "n2 is in maintenance, and counts as off until the maintenance ends";
let members: string[];
let seats: string[];
let settings: Record<string, string>;
/** OSDs of which Ceph can spare one host's. */
let hasOsds: boolean;
/** Who has `noout`, as `ceph osd set-group` reads names: a number is an OSD. */
let flagged: Set<string>;
let pools: TestPool[];

function run(words: readonly string[]): object {
  const [first, verb, , ...names] = words;
  if (first === "mgr")
    return { available: true, active_name: "n1", standbys: members.slice(1).map((name) => ({ name })) };
  for (const name of names) {
    const target = /^\d+$/.test(name) ? `osd.${name}` : name;
    if (verb === "set-group") flagged.add(target);
    if (verb === "unset-group") flagged.delete(target);
  }
  const buckets = [...flagged].filter((name) => !name.startsWith("osd."));
  return {
    crush_node_flags: Object.fromEntries(buckets.map((name) => [name, ["noout"]])),
    osds: members.map((_, osd) => ({
      osd,
      state: flagged.has(`osd.${osd}`) ? ["exists", "noout"] : ["exists"],
    })),
  };
}

const ceph = {
  quorumStatus: async () => ({ quorum: seats, monMap: { monitors: seats.map((name) => ({ name })) } }),
  mdsStat: async () => ({ active: [], standby: members, fileSystems: [] }),
  awaitReport: async () => undefined,
  okToStop: async (osds: readonly number[]) => osds.length < 2,
  run: async (words: readonly string[]) => run(words),
} as unknown as CephCommands;

const cluster = {
  self: "n1",
  voters: () => seats,
  quorum: { reachesMajority: true },
  addressesOf: () => [],
  presence: { stateOf: () => "alive" },
  journal: {
    members: () => new Map(members.map((name) => [name, { handle: name, name }])),
    entries: () => [],
  },
  document: {
    view: () => ({
      services: {},
      ...{ settings, labels: {} },
      nodes: Object.fromEntries(
        members.map((name, osd) => [
          name,
          { name, updatedAt: "", osds: hasOsds ? [{ osd, uuid: `uuid-${osd}`, state: "stopped" }] : [] },
        ]),
      ),
    }),
    setSetting: (name: string, value: string | null) => {
      if (value === null) delete settings[name];
      else settings[name] = value;
    },
  },
  deps: {
    now: Date.now,
    cephNode: {
      kinds: registeredKinds,
      commands: ceph,
      placement: placementOf(() => snapshotOf({ hosts: { n2: [10], n3: [10] }, pools })),
    },
  },
  wake: () => undefined,
};
const daemon = { cluster, settled: async () => undefined, now: Date.now } as unknown as Daemon;
const tools = partial<JobTools>({
  signal: new AbortController().signal,
  report: () => undefined,
  memory: null,
  remember: () => undefined,
});

async function ask(node: string, status: string, said: object): Promise<MaintenanceReport> {
  const options = { set_noout: false, stop_osds: false, force: false, dry_run: false };
  const asked = { node, status, ...options, check_only: false, ignore_check: false, ...said };
  return (await maintenanceJob.run(daemon, asked, tools)) as unknown as MaintenanceReport;
}

async function set(
  node: string,
  status: "maintenance" | "non-maintenance",
  set_noout = false,
): Promise<string[]> {
  const report = await ask(node, status, { set_noout });
  return report.steps.map(({ error }) => error).filter((error) => error !== "");
}

beforeEach(() => {
  // Requests for permits are judged as usual, but no leader records them.
  vi.spyOn(leader, "catchUpWithLeader").mockResolvedValue(true);
  vi.spyOn(record, "recordOnLeader").mockResolvedValue();
  pools = [];
  members = hosts.slice(0, 3);
  seats = members;
  settings = {};
  hasOsds = false;
  flagged = new Set();
});

it("reports that a node is still off after its maintenance, and that a second end changes nothing", async () => {
  await set("n2", "maintenance");
  vi.spyOn(cluster.presence, "stateOf").mockReturnValue("dead");
  try {
    const ended = await ask("n2", "non-maintenance", {});
    expect([ended.done, ended.offline, ended.unchanged]).toEqual([true, true, undefined]);
  } finally {
    vi.mocked(cluster.presence.stateOf).mockRestore();
  }
  const again = await ask("n2", "non-maintenance", {});
  expect([again.done, again.offline, again.unchanged]).toEqual([true, undefined, true]);
});

it("data of the host alone stays where it is, also when the host's name is that of an OSD", async () => {
  members = ["2", "n1", "n3"];
  seats = members;
  hasOsds = true;
  for (const [node, target] of [
    ["2", "osd.0"],
    ["n3", "n3"],
  ] as const) {
    expect(await set(node, "maintenance", true)).toEqual([]);
    expect([...flagged]).toEqual([target]);
    expect(await set(node, "non-maintenance")).toEqual([]);
    expect([...flagged]).toEqual([]);
  }
});

it("a second host is not maintained where both away would leave no quorum, until the first is back", async () => {
  expect(await set("n2", "maintenance")).toEqual([]);
  expect(await set("n3", "maintenance")).toEqual([
    `without node 'n3', the cluster would have less than a majority of mon services and a majority of voters: ${besideN2}`,
  ]);
  expect(await set("n2", "non-maintenance")).toEqual([]);
  expect(await set("n3", "maintenance")).toEqual([]);
});

it("explains a refusal to the page without OSDs, and gives the terminal a command", async () => {
  const refusedStep = async (node: string) => (await ask(node, "maintenance", {})).steps.at(-1);
  seats = ["n1", "n2"];
  expect((await refusedStep("n2"))?.advice?.text).toMatch(
    /^The other nodes could not keep the cluster running without n2\./,
  );
  seats = members;
  vi.spyOn(ceph, "quorumStatus").mockRejectedValueOnce(new Error("timed out"));
  expect((await refusedStep("n2"))?.advice?.text).toMatch(/^The cluster could not check whether/);
  await set("n2", "maintenance");
  expect((await refusedStep("n3"))?.hint).toBe(
    "When n2 is running again, run: microceph cluster maintenance exit n2",
  );
});

it("a second host is maintained where five have seats, and where its disks can be spared beside the first one's", async () => {
  members = hosts;
  seats = hosts;
  expect(await set("n2", "maintenance")).toEqual([]);
  expect(await set("n3", "maintenance")).toEqual([]);
  hasOsds = true;
  expect(await set("n3", "non-maintenance")).toEqual([]);
  expect(await set("n3", "maintenance")).toEqual([
    `osds [2] cannot be safely stopped (Ceph reports that some data would be unavailable): ${besideN2}`,
  ]);
});

it("a dry run is refused as the command would be, shows the whole plan, and changes nothing", async () => {
  expect(await set("n2", "maintenance")).toEqual([]);
  const before = structuredClone(settings);
  const dry = { dry_run: true, set_noout: true };
  const refused = await ask("n3", "maintenance", dry);
  const forced = await ask("n3", "maintenance", { ...dry, force: true });
  expect([refused.done, forced.done]).toEqual([false, true]);
  expect(refused.steps).toEqual(forced.steps);
  expect(refused.steps.filter(({ error }) => error.includes(besideN2))).toHaveLength(1);
  expect(refused.steps.at(-1)?.name).toMatch(/^Fail over/);
  expect([settings, [...flagged]]).toEqual([before, []]);
});

it("keeps the owner's own noout flag if `exit` finds no maintenance", async () => {
  hasOsds = true;
  flagged.add("n2");
  expect(await set("n2", "non-maintenance")).toEqual([]);
  expect([...flagged]).toEqual(["n2"]);
});

it("starts an OSD that a simultaneous `enter` has stopped during the exit", async () => {
  hasOsds = true;
  await set("n2", "maintenance", true);
  const posted: string[] = [];
  const forward = async (_: string, { method, path }: { method: string; path: string }) => {
    if (method === "POST") posted.push(path);
    return { body: { type: "sync", metadata: { id: "job", state: "success", step: "" } } };
  };
  const report = (progress: number): void => {
    if (progress > 0) settings["maintenance.n2"] = JSON.stringify({ at: "", noout: true, stopped: [1] });
  };
  const request = { node: "n2", status: "non-maintenance", check_only: false, ignore_check: false };
  const member = { ...daemon, cluster: { ...cluster, forward } } as unknown as Daemon;
  await maintenanceJob.run(member, request, { ...tools, report });
  expect([posted, settings]).toEqual([["/1.0/disks/1/start"], {}]);
});

it("names the pool that would block, even where Ceph's own check agrees", async () => {
  hasOsds = true;
  pools = [{ name: "strict", size: 2, minSize: 2 }];
  const { done, steps, outlook } = await ask("n2", "maintenance", { dry_run: true });
  expect([done, steps[0]?.error]).toEqual([
    false,
    expect.stringContaining("pool strict would stop serving I/O"),
  ]);
  expect(outlook?.pools).toMatchObject([{ pool: "strict", below_min_size: 32 }]);
});

it("ends the maintenance of a failed member whose name a reinstalled host has", async () => {
  await set("n3", "maintenance");
  const reinstalled = {
    ...cluster,
    presence: { stateOf: (id: string) => (id === "n3" ? "failed" : "alive") },
    document: {
      ...cluster.document,
      view: () => ({ ...cluster.document.view(), labels: { n2: { name: "n3" } } }),
    },
  };
  expect(settings).not.toEqual({});
  const request = { node: "n3", status: "non-maintenance", check_only: false, ignore_check: false };
  await maintenanceJob.run({ ...daemon, cluster: reinstalled } as unknown as Daemon, request, tools);
  expect(settings).toEqual({});
});

describe("a planned outage", () => {
  const context = cluster as unknown as MemberContext;
  const named = (name: string): NamedMember => ({ id: name, name, handle: name, alive: true }) as NamedMember;
  const { signal } = tools;
  const state = (): string[] => [...Object.keys(settings), ...flagged];

  beforeEach(() => {
    hasOsds = true;
  });

  it("keeps a second host from being spared, and is ended only by its owner", async () => {
    expect(await outageObstacles(context, named("n3"), signal)).toEqual([]);
    await beginOutage(context, named("n2"), "rollout", signal);
    await beginOutage(context, named("n2"), "rollout", signal);
    expect(await outageObstacles(context, named("n3"), signal)).toHaveLength(2);
    await beginOutage(context, named("n2"), rebootOwner, signal);
    await endOutage(context, named("n2"), rebootOwner, signal);
    expect(state()).toEqual(["maintenance.n2", "n2"]);
    await endOutage(context, named("n2"), "rollout", signal);
    expect(state()).toEqual([]);
  });

  it("leaves the operator's maintenance and the operator's flag in place", async () => {
    await set("n2", "maintenance");
    flagged.add("n3");
    for (const member of [named("n2"), named("n3")]) {
      await beginOutage(context, member, "rollout", signal);
      await endOutage(context, member, "rollout", signal);
    }
    expect(state()).toEqual(["maintenance.n2", "n3"]);
  });

  it("of a host that was shut down ends after 15 minutes, so that the host is reported", async () => {
    await beginOutage(context, named("n2"), rebootOwner, signal);
    await beginOutage(context, named("n3"), "rollout", signal);
    const watch = new RebootReturn();
    const stateAfter = async (minutes: number): Promise<string[]> => {
      const deps = { ...cluster.deps, steadyNow: () => minutes * 60_000 };
      await watch.reconcile(
        { ...cluster, deps, cephView: { answers: true } } as unknown as MemberContext,
        signal,
      );
      return state();
    };
    expect([await stateAfter(0), await stateAfter(14)].map((all) => all.length)).toEqual([4, 4]);
    expect(await stateAfter(15)).toEqual(["maintenance.n3", "n3"]);
  });
});
