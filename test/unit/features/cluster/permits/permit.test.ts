import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { permitConditions } from "#features/cluster/permits/conditions.ts";
import { permitEndpoints, type Scope } from "#features/cluster/permits/contract.ts";
import { restartWhenDue } from "#features/cluster/permits/own-restart.ts";
import { Permit } from "#features/cluster/permits/permit.ts";
import { record } from "#features/cluster/permits/record.ts";
import { releaseAfterJobs, revokePermits } from "#features/cluster/permits/release-unused.ts";
import type { Json } from "#ids/json.ts";
import * as programVersions from "#node/installation/program-versions.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";

const { signal } = new AbortController();
const call = { deadlineMs: 1_000, signal };

/** Three voters with one journal, which n1 writes one record at a time. */
function clusterOf() {
  const names = ["n1", "n2", "n3"];
  const world = {
    entries: [] as { id: string; kind: string; body: Json; state: string; handed: boolean }[],
    members: names,
    voters: names,
    silent: [] as string[],
    jobs: [] as string[],
    settings: {} as Record<string, string>,
    hasQuorum: true,
    etcdAnswers: true,
    installedEtcd: "3.6.11",
    discardedChanges: 0,
    restarted: [] as string[],
  };
  vi.spyOn(programVersions, "etcdVersion").mockImplementation(async () => world.installedEtcd);
  let writes: Promise<unknown> = Promise.resolve();
  const write = <T>(change: () => T): Promise<T> => {
    const written = writes.then(() => nextTurn()).then(change);
    writes = written;
    return written;
  };
  const change = (id: string, to: object) =>
    write(() => {
      world.entries = world.entries.map((one) => (one.id === id ? { ...one, ...to } : one));
    });
  const answer = async ({ method, body }: { method: string; body: unknown }) => {
    if (method === "POST") await record(member("n1"), permitEndpoints.recordPermit.body.parse(body));
    return { body: { type: "sync", metadata: world.jobs.map((id) => ({ id, state: "running" })) } };
  };
  let clock = 0;
  const member = (self: string): MemberContext =>
    partialMember({
      self,
      handle: self,
      voters: () => world.voters,
      presence: { stateOf: (peer) => (world.silent.includes(peer) ? "failed" : "alive") },
      quorum: {
        reachesMajority: world.hasQuorum,
        report: () => ({ ok: world.hasQuorum, holder: world.hasQuorum ? "n1" : null }),
      },
      journal: {
        entries: () => world.entries,
        openEntries: () => world.entries.filter(({ state }) => state === "open"),
        members: () => new Map(world.members.map((name) => [name, { name, handle: name }])),
      },
      journalSync: { reach: async () => undefined },
      document: {
        view: () => ({ settings: world.settings, labels: {}, nodes: {}, removals: {} }),
        replica: { discardedChanges: world.restarted.includes(self) ? 0 : world.discardedChanges },
      },
      voter: {
        votes: true,
        readLease: async () => {
          if (!world.etcdAnswers) throw new Error("etcd does not answer");
          return {};
        },
        etcdVersion: world.restarted.includes(self) ? "3.6.11" : "3.5.30",
        decide: ({ kind, body }) =>
          write(() => {
            const entry = { id: `e${world.entries.length}`, kind, body, state: "open", handed: false };
            world.entries = [...world.entries, entry];
            return entry;
          }),
        handed: (id) => change(id, { handed: true }),
        close: (id, state) => change(id, { state }),
      },
      forward: (_, request) => answer(request),
      deps: {
        inject: answer,
        versions: { etcd: "3.5.30" },
        now: () => 0,
        steadyNow: () => (clock += 1_000),
        events: { next: () => nextTurn() },
        restartIfIdle: () => world.restarted.push(self),
      },
    });
  const permit = (name: string, scope: Scope = { kind: "series" }): Permit =>
    new Permit(member(name), { holder: `job-${name}`, member: name, purpose: `the job on ${name}`, scope });
  const gets = async (name: string, scope?: Scope): Promise<boolean> =>
    (await permit(name, scope).attempt({}, call)).length === 0;
  return { world, member, permit, gets };
}

it("grants exactly one of three simultaneous requests", async () => {
  const { world, gets, permit } = clusterOf();
  const granted = await Promise.all(world.members.map((peer) => gets(peer, { kind: "voter", peer })));
  expect(granted.filter(Boolean)).toHaveLength(1);
  expect(world.members.map((peer) => permit(peer, { kind: "voter", peer }).isHeld)).toEqual(granted);
});

it("gives a resumed holder its permit again without a second entry", async () => {
  const { world, gets } = clusterOf();
  expect([await gets("n2"), await gets("n2"), world.entries.length]).toEqual([true, true, 1]);
});

it("serves waiting rolling restarts in order, shows them, and skips one whose member is silent", async () => {
  const { world, gets, permit, member } = clusterOf();
  await gets("n1");
  for (const name of ["n3", "n2"]) await permit(name).queue(signal);
  expect(permitConditions(member("n2")).map(({ text }) => text)).toEqual([
    "the job on n1 holds the permit to restart daemons one at a time",
    "the job on n3 waits for the permit to restart daemons one at a time",
    "the job on n2 waits for the permit to restart daemons one at a time",
  ]);
  await permit("n1").release(signal);
  expect(await gets("n2")).toBe(false);
  world.silent = ["n3"];
  expect(await gets("n2")).toBe(true);
  world.silent = [];
  expect([await gets("n3"), await gets("n2")]).toEqual([false, true]);
});

it("keeps a silent holder's permit until it is revoked, and then stops the holder", async () => {
  const { world, gets, permit, member } = clusterOf();
  await gets("n3");
  await expect(revokePermits(member("n2"), "job-n3", signal)).rejects.toMatchObject({ code: "NOT_FOUND" });
  world.silent = ["n3"];
  expect(await gets("n2")).toBe(false);
  await revokePermits(member("n2"), "job-n3", signal);
  expect(await gets("n2")).toBe(true);
  await expect(permit("n3").confirm(signal)).rejects.toMatchObject({ code: "CANCELLED" });
  await expect(gets("n3", { kind: "voter", peer: "n3" })).rejects.toMatchObject({ code: "CANCELLED" });
});

it("does not confirm a permit that its holder has released", async () => {
  const { gets, permit } = clusterOf();
  await gets("n3");
  const borrowed = permit("n3");
  await borrowed.confirm(signal);
  await permit("n3").release(signal);
  await expect(borrowed.confirm(signal)).rejects.toMatchObject({ code: "CANCELLED" });
});

it("ignores the permit of a removed member", async () => {
  const { world, gets } = clusterOf();
  await gets("n3");
  world.members = ["n1", "n2"];
  expect(await gets("n2")).toBe(true);
});

it("releases a permit only after its job has ended", async () => {
  const { world, gets, member } = clusterOf();
  await gets("n3");
  for (const jobs of [["job-n3"], []]) {
    world.jobs = jobs;
    await releaseAfterJobs(member("n3")).run(signal);
    expect(await gets("n2"), `with the jobs [${jobs}]`).toBe(jobs.length === 0);
  }
});

it("needs a quorum only in a cluster that can spare a voter", async () => {
  const { world, gets } = clusterOf();
  world.hasQuorum = false;
  expect(await gets("n2")).toBe(false);
  world.voters = ["n1"];
  expect([await gets("n2"), world.entries]).toEqual([true, []]);
});

it.each([
  ["their memory", { discardedChanges: 9_000 }],
  ["an approved series of etcd", { settings: { "upgrade.approved-etcd": "3.6" } }],
])("lets the voters restart for %s one at a time", async (_, cause) => {
  const { world, member } = clusterOf();
  await restartWhenDue(member("n1")).run(signal);
  expect(world.restarted).toEqual([]);
  Object.assign(world, cause);
  for (let round = 0; round < 12; round += 1) {
    const before = world.restarted.length;
    await Promise.all(world.members.map((name) => restartWhenDue(member(name)).run(signal)));
    expect(world.restarted.length - before, `round ${round}`).toBeLessThanOrEqual(1);
  }
  expect(world.restarted.toSorted()).toEqual(world.members);
  expect(world.entries.filter(({ state }) => state === "open")).toEqual([]);
});

it.each([
  ["is not installed", "3.6", "3.5.31"],
  ["is not the installed one", "3.6", "3.7.0"],
  ["cannot open the data of the running one", "3.7", "3.7.0"],
])("restarts no voter for an approved etcd that %s", async (_, approved, installed) => {
  const { world, member } = clusterOf();
  Object.assign(world, { settings: { "upgrade.approved-etcd": approved }, installedEtcd: installed });
  await restartWhenDue(member("n1")).run(signal);
  expect(world.restarted).toEqual([]);
});

it("restarts no second voter while the first one's new etcd does not answer", async () => {
  const { world, member } = clusterOf();
  Object.assign(world, { settings: { "upgrade.approved-etcd": "3.6" }, etcdAnswers: false });
  for (let round = 0; round < 4; round += 1)
    await Promise.allSettled(world.members.map((name) => restartWhenDue(member(name)).run(signal)));
  expect(world.restarted).toHaveLength(1);
});
