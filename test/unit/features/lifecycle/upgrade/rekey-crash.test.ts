// The jobs that replace a daemon's key are killed after each of their effects, and then resume.
import { afterEach, expect, it, vi } from "vitest";
import * as adminSocket from "#ceph/command/admin-socket.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import * as keyedDaemon from "#ceph/daemons/keyed-daemon.ts";
import * as osds from "#ceph/daemons/osd/osd.ts";
import * as osdControl from "#ceph/daemons/osd/osd-control.ts";
import { liveOsdKeyJob } from "#features/lifecycle/upgrade/live-osd-key.ts";
import { restartServiceJob } from "#features/lifecycle/upgrade/service-restart.ts";
import { osdJobs } from "#features/storage/disks/disk-jobs.ts";
import * as atomicFile from "#files/atomic-file.ts";
import type { Json } from "#ids/json.ts";
import type { NodeContext } from "#node/node-context.ts";
import { registeredKinds } from "../../../control/registered.ts";

afterEach(() => void vi.restoreAllMocks());

const keyAt = (version: number): string => makeCephKey((size) => new Uint8Array(size), version * 1000);

/** A daemon and the monitors. Each key is a number, which counts its replacements. */
function host(onEffect: () => Promise<void>) {
  const state = { key: 0, stored: 0, used: 0, starts: 0, pid: 1 as number | null };
  const change = (next: () => Partial<typeof state>) => (): Promise<void> => {
    Object.assign(state, next());
    return onEffect();
  };
  const store = change(() => ({ stored: state.key }));
  const restart = async (): Promise<void> => {
    await change(() => ({ pid: null }))();
    await change(() => ({ pid: state.starts + 2, starts: state.starts + 1, used: state.stored }))();
  };
  vi.spyOn(keyedDaemon, "prepareHostedDaemon").mockImplementation(store);
  vi.spyOn(atomicFile, "writeFileAtomic").mockImplementation(store);
  vi.spyOn(adminSocket, "askAdminSocket").mockResolvedValue({ "rotate-key": "" });
  vi.spyOn(osds, "listLocalOsds").mockResolvedValue([{ osd: 0, stopped: false }] as never);
  vi.spyOn(osdControl, "controlOsd").mockImplementation(async (_deps, _osd, action) => {
    if (action === "restart") await restart();
  });
  const commands = {
    run: async ([, verb]: string[]) => {
      if (verb === "rotate") await change(() => ({ key: state.key + 1 }))();
      return [{ key: keyAt(state.key) }];
    },
    runWithInput: change(() => ({ used: state.key })),
  };
  const runner = { status: async () => ({ pid: state.pid }) };
  const cephNode = {
    ...{ commands, handle: "n1", kinds: registeredKinds, daemons: { of: () => ({ restart }) } },
    deps: { runner, paths: { dataDir: () => "/osd", adminSocket: () => "/socket" } },
  };
  const cluster = {
    deps: { cephNode },
    reconcilers: { settleFacts: vi.fn() },
    cephView: { renewed: vi.fn() },
  };
  const diskTurns = { run: (_keys: unknown, act: () => unknown) => act() };
  return { state, daemon: { cluster, diskTurns, settled: vi.fn() } as unknown as NodeContext };
}

it.each([
  ["a manager", restartServiceJob, { service: "mgr", rekey: true }, 1],
  ["an OSD with a restart", osdJobs.rekey, { osd: 0, force: true }, 1],
  ["a running OSD", liveOsdKeyJob, { osd: 0 }, 0],
] as const)("replaces the key of %s once, wherever the job is killed", async (_, job, request, starts) => {
  for (let killedAt = 1, wasKilled = true; wasKilled; killedAt += 1) {
    let effects = 0;
    let memory: Json = null;
    const killed = Promise.withResolvers<true>();
    const onEffect = (): Promise<void> => {
      effects += 1;
      if (effects !== killedAt) return Promise.resolve();
      killed.resolve(true);
      return new Promise(() => undefined);
    };
    const { state, daemon } = host(onEffect);
    const { signal } = new AbortController();
    const remember = (value: Json): void => {
      memory = structuredClone(value);
    };
    const run = () => job.run(daemon, request, { id: "job", signal, memory, remember, report: vi.fn() });
    wasKilled = await Promise.race([run().then(() => false), killed.promise]);
    if (wasKilled) await run();
    expect(state, `killed after effect ${killedAt}`).toMatchObject({ key: 1, stored: 1, used: 1, starts });
  }
});
