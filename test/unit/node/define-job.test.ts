import { describe, expect, it } from "vitest";
import { z } from "zod";
import { features } from "#features/features.ts";
import type { Json } from "#ids/json.ts";
import { Call } from "#node/call.ts";
import type { Daemon } from "#node/daemon.ts";
import { defineJob } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";

const peer = "12D3KooWKZEjw6MFfxFf6j3XZn5NqsVA2cdZncrXCo3m5Aikxe3V";
const tools = {
  ...{ id: "job", memory: null, signal: new AbortController().signal },
  ...{ remember: () => undefined, report: () => undefined },
} as JobTools;

describe("a job", () => {
  const steps: string[] = [];
  const ceph = { name: "ceph" };
  const member = {
    whenCephAnswers: async () => void steps.push("Ceph answers"),
    deps: { cephNode: { commands: ceph } },
  };
  const daemonWith = (cluster: unknown): Daemon =>
    ({
      cluster: null,
      duplicates: { stage: "running" },
      membership: { lifecycle: { state: "fresh" } },
      async settled() {
        steps.push("settled");
        Object.assign(this, { cluster });
      },
      jobs: { start: (kind: string, request: Json) => ({ kind, result: request }) },
    }) as unknown as Daemon;
  const jobThat = (needs: "node" | "member" | "ceph") =>
    defineJob({
      ...{ kind: "test", request: z.object({ many: z.int().default(2) }), needs },
      result: z.object({ many: z.int() }),
      run: async (asked, work) => ({ ...asked, has: Object.keys(work).filter((key) => !(key in tools)) }),
    });

  it.each([
    ["node", ["settled"], ["isResumed", "daemon", "atEnd"]],
    ["member", ["settled"], ["isResumed", "daemon", "atEnd", "cluster"]],
    ["ceph", ["settled", "Ceph answers"], ["isResumed", "daemon", "atEnd", "cluster", "ceph"]],
  ] as const)("that needs a %s waits for it, also after a crash", async (needs, waits, has) => {
    steps.length = 0;
    expect(await jobThat(needs).run(daemonWith(member), {}, tools)).toEqual({ many: 2, has });
    expect(steps).toEqual(waits);
  });

  it("is refused where it needs a member and there is none, at its start and after a crash", async () => {
    const refused = { code: "NOT_INITIALIZED" };
    const { start } = new Call(daemonWith(null), { deadlineMs: 1, signal: tools.signal });
    expect(() => start(jobThat("member"), {})).toThrow(expect.objectContaining(refused));
    await expect(jobThat("ceph").run(daemonWith(null), {}, tools)).rejects.toMatchObject(refused);
    expect(start(jobThat("node"), { many: 3 })).toMatchObject({ kind: "test", result: { many: 3 } });
  });

  it.each<[Json, boolean, Json]>([
    [null, false, null],
    [{}, true, { done: 0 }],
    ["unreadable", true, null],
  ])("with the memory %j has isResumed %j and receives %j", async (stored, isResumed, memory) => {
    const job = defineJob({
      kind: "test",
      request: z.object({}),
      result: z.unknown(),
      memory: z.object({ done: z.int().default(0) }),
      needs: "node",
      run: async (_, work) => [work.isResumed, work.memory],
    });
    expect(await job.run(daemonWith(null), {}, { ...tools, memory: stored })).toEqual([isResumed, memory]);
  });

  it("has its result named by each endpoint that starts it", () => {
    const all = features.flatMap(({ endpoints }) => Object.entries(endpoints));
    expect(all.filter(([, { reply, result }]) => !reply === !result).map(([name]) => name)).toEqual([]);
  });

  it("that cannot be read does nothing", async () => {
    steps.length = 0;
    const run = jobThat("node").run(daemonWith(null), { many: "x" }, tools);
    await expect(run).rejects.toMatchObject({ code: "INTERNAL", message: expect.stringContaining("many") });
    expect(steps).toEqual([]);
  });
});

/** As the first release has left them on disk. */
const begun: Record<string, Json[]> = {
  "cluster.adopt": [{ fsid: "11111111-2222-3333-4444-555555555555", monHosts: "10.0.0.1", adminKey: "key" }],
  "cluster.bootstrap-ceph": [{ mon_ip: "10.0.0.1" }],
  "cluster.bootstrap": [{}, { name: "c", microcephIp: "10.0.0.1", publicNetwork: "10.0.0.0/24" }],
  "cluster.encryption": [{ mode: "strict", force: false, disconnect_clients: false }],
  "cluster.join": [{ token: "x".repeat(80), availabilityZone: "a" }],
  "cluster.maintenance": [
    {
      ...{ node: "n1", status: "maintenance", force: false, dry_run: false, set_noout: true },
      ...{ stop_osds: false, check_only: false, ignore_check: false },
    },
  ],
  "cluster.migrate": [{ source: "n1", destination: "n2" }],
  "cluster.move-in": [{ daemon: "osd.1", back: false, bypass_safety_checks: false }],
  "cluster.networks": [{ clusterNetwork: null, skip_restart: false }],
  "cluster.recover": [{ lost: ["n2", "n3"] }],
  "cluster.remove": [
    {
      node: "n1",
      dead: true,
      force: false,
      revoke: false,
      confirmDowngrade: false,
      prohibitScaledown: false,
    },
  ],
  "cluster.restart": [{ service: "osd" }],
  "cluster.rotate-keys": [{ force: false }],
  "cluster.take-over": [{}],
  "cluster.upgrade": [{ all: false, force: false }],
  "config.change": [
    { key: "osd_max_backfills", value: "3", section: "osd", wait: true, skip_restart: false },
    { key: "osd_max_backfills", section: "osd", wait: true, skip_restart: false },
  ],
  "disk.add": [
    { specs: [{ kind: "device", spec: "/dev/sdb", path: "/dev/sdb" }], wipe: true, encrypt: false },
    { specs: [{ kind: "loop", spec: "loop,1G,2", bytes: 1_073_741_824, count: 2 }], wipe: false },
  ],
  "disk.adopt": [{ dryRun: false, withoutMonitors: true }],
  "disk.rekey": [{ osd: 0 }],
  "disk.rekey-live": [{ osd: 0 }],
  "disk.remove": [{ osd: 1, bypass: false, confirmDowngrade: true, prohibitScaledown: false }],
  "disk.replace": [{ osd: 1, disk: "/dev/sdc", wipe: false, encrypt: true, bypass: false }],
  "disk.restart": [{ osd: 0 }],
  "disk.rotate-key": [{ osd: 0 }],
  "disk.start": [{ osd: 0 }],
  "disk.stop": [{ osd: 0 }],
  "disk.vacate": [{ osd: 1, bypass: false }],
  "failure-domain.plan": [{}, { level: "rack" }],
  "failure-domain.set": [{ level: "auto", confirmDowngrade: false, consent: true }],
  "fs.recover": [{ id: 1, name: "home", confirmed: false }],
  "fs.remove": [{ name: "home", id: 1, pools: [{ pool: "cephfs.home.data", id: 4 }] }],
  "monitors.rebuild": [{ lost: [] }],
  "placement.follow": [{ waits: [{ service: "mon", peers: [peer], isWanted: true }] }],
  "pool.remove": [{ pool: "data", id: 3 }],
  "pool.replicas": [{ pools: ["*"], size: 3, confirmed: false }],
  "replication.demote": [{ remote: "west", force: false }],
  "replication.promote": [{ remote: "west", force: true }],
  "s3.user.remove": [{ user: "alice", purgeData: false }],
  "service.place": [
    { service: "rgw", after: 12 },
    { service: "nfs", after: 0, off: [peer] },
    { service: "mon", peers: [peer], isWanted: false },
  ],
  "service.restart": [{ service: "mgr" }, { service: "rgw", rekey: true }],
  "zone.set": [{ node: "n1", zone: null, consent: false }],
};

it.each(Object.entries(begun))("%s reads what an earlier release has begun", async (kind, requests) => {
  const job = features.flatMap(({ jobs = [] }) => jobs).find((one) => one.kind === kind);
  const read = new Error("read");
  const daemon = { settled: () => Promise.reject(read) } as unknown as Daemon;
  for (const request of requests) {
    await expect(job?.run(daemon, request, tools), JSON.stringify(request)).rejects.toBe(read);
  }
});
