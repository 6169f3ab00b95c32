import { afterEach, expect, it, vi } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import * as clients from "#features/cluster/config/connected-clients.ts";
import type { Obstacle } from "#features/cluster/permits/judge.ts";
import type { Permit } from "#features/cluster/permits/permit.ts";
import * as series from "#features/cluster/permits/series.ts";
import * as turns from "#features/cluster/restarts/restart-turn.ts";
import * as rolling from "#features/cluster/restarts/rolling-restart.ts";
import * as revocation from "#features/lifecycle/members/revocation.ts";
import { rotationJob } from "#features/lifecycle/upgrade/key-rotation.ts";
import type { Json } from "#ids/json.ts";
import * as cephWait from "#node/ceph-wait.ts";
import type { NodeContext } from "#node/node-context.ts";
import * as keys from "#node/services/placed-keys.ts";
import { n1 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

afterEach(() => void vi.restoreAllMocks());

/** Runs a rotation, and returns its steps. `lasting` is what the check before the first key finds. */
async function rotate(
  request: Record<string, string | boolean>,
  lasting: Obstacle | null = null,
  { run = async (_: readonly string[]): Promise<Json> => ({ auth_dump: [] }), stored = {} } = {},
) {
  vi.spyOn(series, "checkSeries").mockImplementation(async (_, restarts) =>
    restarts.length > 0 ? lasting : null,
  );
  const steps: string[] = [];
  const step = (text: string) => async (): Promise<void> => void steps.push(text);
  const permit = (id: string): Partial<Permit> => ({
    confirm: step(`hold ${id}`),
    release: step(`release ${id}`),
  });
  vi.spyOn(cephWait, "untilCephAnswers").mockImplementation(vi.fn());
  vi.spyOn(keys, "placedKeys").mockReturnValue([]);
  vi.spyOn(turns, "untilTurn").mockResolvedValue();
  vi.spyOn(revocation, "replaceOwnKeys").mockImplementation(step("restart"));
  vi.spyOn(rolling, "rollingOf").mockReturnValue({
    answering: vi.fn(),
    restart: vi.fn(),
    calm: async (_percent, _before, next) => next && (permit(next.id) as Permit),
  });
  const commands = {
    run,
    quorumStatus: async () => ({ monMap: { monitors: [{ name: "n1" }, { name: "n2" }] } }),
  };
  const cluster = partialMember({
    deps: { cephNode: { commands } },
    document: { view: () => ({ settings: {} }) },
    journal: { members: () => new Map(), entries: () => [] },
  });
  const daemon: Partial<NodeContext> = { cluster, settled: vi.fn() };
  const memory = { peer: n1, done: [], warnings: [], checked: true, ...stored };
  const { signal } = new AbortController();
  await rotationJob.run(daemon as NodeContext, request, {
    id: "job",
    signal,
    memory,
    remember: (value) => void Object.assign(stored, structuredClone(value)),
    report: vi.fn(),
  });
  return steps;
}

it.each<[Record<string, string | boolean>, string[]]>([
  [{}, ["hold n1", "hold n2", "restart", "release n1", "release n2"]],
  [{ revoked: "n3" }, ["restart"]],
  [{ force: true }, ["restart"]],
])("restarts the monitors under permits, unless the rotation is urgent: %o", async (request, expected) => {
  expect(await rotate(request)).toEqual(expected);
});

it("refuses before the first key if a maintenance would block the monitors' restart, unless it is urgent", async () => {
  const maintenance = {
    about: "daemons",
    text: "n3 is in maintenance",
    isLasting: true,
    causes: [],
  } as const satisfies Obstacle;
  await expect(rotate({}, maintenance)).rejects.toMatchObject({ code: "UPGRADE_BLOCKED" });
  expect(await rotate({ revoked: "n3" }, maintenance)).toEqual(["restart"]);
});

it("does not replace the keys of bootstraps and mounts again when it resumes", async () => {
  vi.spyOn(clients, "connectedClients").mockImplementation(vi.fn());
  vi.spyOn(clients, "describeUse").mockReturnValue(null);
  const entities = ["client.bootstrap-osd", "client.microceph-files-write"];
  const rotated: string[] = [];
  const entry = (entity: string) => {
    const time = rotated.filter((one) => one === entity).length * 1000;
    return { entity, key: makeCephKey((size) => new Uint8Array(size), time), caps: {} };
  };
  const run = async ([, verb, entity = ""]: readonly string[]): Promise<Json> => {
    if (verb === "rotate") rotated.push(entity);
    return entity === "" ? { auth_dump: entities.map(entry) } : [entry(entity)];
  };
  const stored = {};
  for (const _ of [1, 2]) await rotate({}, null, { run, stored });
  expect(rotated).toEqual(entities);
});
