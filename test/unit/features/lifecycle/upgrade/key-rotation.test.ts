import { afterEach, expect, it, vi } from "vitest";
import type { Obstacle } from "#features/cluster/permits/judge.ts";
import type { Permit } from "#features/cluster/permits/permit.ts";
import * as series from "#features/cluster/permits/series.ts";
import * as turns from "#features/cluster/restarts/restart-turn.ts";
import * as rolling from "#features/cluster/restarts/rolling-restart.ts";
import * as revocation from "#features/lifecycle/members/revocation.ts";
import { rotationJob } from "#features/lifecycle/upgrade/key-rotation.ts";
import * as cephWait from "#node/ceph-wait.ts";
import type { NodeContext } from "#node/node-context.ts";
import * as keys from "#node/services/placed-keys.ts";
import { n1 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

afterEach(() => void vi.restoreAllMocks());

/** Runs a rotation, and returns its steps. `lasting` is what the check before the first key finds. */
async function rotate(request: Record<string, string | boolean>, lasting: Obstacle | null = null) {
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
    run: async () => ({ auth_dump: [] }),
    quorumStatus: async () => ({ monMap: { monitors: [{ name: "n1" }, { name: "n2" }] } }),
  };
  const cluster = partialMember({
    deps: { cephNode: { commands } },
    document: { view: () => ({ settings: {} }) },
    journal: { members: () => new Map(), entries: () => [] },
  });
  const daemon: Partial<NodeContext> = { cluster, settled: vi.fn() };
  const memory = { peer: n1, done: [], warnings: [], checked: true };
  const { signal } = new AbortController();
  await rotationJob.run(daemon as NodeContext, request, {
    id: "job",
    signal,
    memory,
    remember: vi.fn(),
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
