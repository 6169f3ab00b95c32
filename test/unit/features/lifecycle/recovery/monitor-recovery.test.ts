import { afterEach, expect, it, vi } from "vitest";
import * as backups from "#features/lifecycle/recovery/backup-records.ts";
import * as rebuilds from "#features/lifecycle/recovery/monitor-rebuild.ts";
import { rebuildJob, rebuildMonitors } from "#features/lifecycle/recovery/monitor-recovery.ts";
import type { Call } from "#node/call.ts";
import type { JobTools } from "#node/jobs.ts";
import { restoredRecordsKey } from "#node/member/recovery/restored-disk-keys.ts";
import type { NodeContext } from "#node/node-context.ts";
import * as runtimes from "#node/runtime-of.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

it.each([
  ["ends at once without a backup", 0, 0, undefined],
  ["waits until the backup's keys are restored", 12_000, 12_000, undefined],
  ["warns if the backup's keys are not restored in time", Infinity, 120_000, 1],
])("a rebuild of the monitors %s", async (_, restoredAt, endsAt, warnings) => {
  let now = 0;
  const get = (key: string) => (key === restoredRecordsKey && now < restoredAt ? {} : undefined);
  const entry = { state: "done", body: { monitors: [] }, result: { hosts: [], fileSystems: [] } };
  vi.spyOn(rebuilds, "rebuildFor").mockReturnValue(entry as never);
  vi.spyOn(runtimes, "runtimeOf").mockReturnValue(
    partialMember({ deps: { store: { get } }, journal: { entries: () => [] } }),
  );
  const next = async (): Promise<void> => {
    now += 1_000;
  };
  const daemon = partial<NodeContext>({
    settled: vi.fn(),
    steadyNow: () => now,
    events: { next },
    resident: vi.fn().mockReturnValue({ pollNow: vi.fn() }),
  });
  const tools = partial<JobTools>({ memory: { wish: "w", wished: true }, report: vi.fn() });
  const reply = await rebuildJob.run(daemon, { lost: [] }, tools);
  expect([now, reply.warnings?.length]).toEqual([endsAt, warnings]);
});

it.each([
  ["accept a backup while they lack a record", ["a password"], 1],
  ["refuse a backup if they lack nothing", [], 0],
])("rebuilt monitors %s", async (_, missing, jobs) => {
  const records = { auth: [], settings: [], keyStore: {} };
  vi.spyOn(backups, "currentRecordsIn").mockResolvedValue(records);
  const [put, start] = [vi.fn(), vi.fn()];
  const cluster = partialMember({
    cephView: { answers: true },
    deps: { store: { put } },
    journal: { entries: () => [], members: () => new Map() },
    document: { view: () => ({ labels: {}, nodes: {} }) },
  });
  const daemon = { resident: vi.fn().mockReturnValue({ conditions: () => missing }) };
  const request = { lost: [], backup: { path: "/cluster.backup", passphrase: "secret" } };
  const answer = Promise.resolve(rebuildMonitors(request, partial<Call>({ cluster, daemon, start })));
  expect(await answer.catch(({ code }) => code)).toBe(jobs === 0 ? "RECOVERY_REFUSED" : undefined);
  expect(put.mock.calls).toEqual(Array(jobs).fill([restoredRecordsKey, records]));
});
