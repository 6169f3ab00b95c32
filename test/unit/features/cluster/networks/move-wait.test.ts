import { afterEach, expect, it, vi } from "vitest";
import { untilMoved } from "#features/cluster/networks/move-wait.ts";
import * as answers from "#features/cluster/services/answers.ts";
import type { MemberWork } from "#node/define-job.ts";
import * as asking from "#node/member/ask-members.ts";
import * as reports from "#node/services/placed-report.ts";
import * as waits from "#process/wait-until.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

afterEach(() => void vi.restoreAllMocks());

/** The member has moved to 10.1.0.0/24, and the service `silent` does not answer. */
function move(vip: string, silent: string): Promise<string[]> {
  const specs: Record<string, object> = { ingress: { vip, prefix: 24 }, rgw: {} };
  vi.spyOn(reports, "specOf").mockImplementation((_, { type }) => (specs[type] ?? null) as never);
  vi.spyOn(waits, "pollUntil").mockImplementation((check) => check());
  vi.spyOn(asking, "askMembers").mockResolvedValue({ answered: [], silent: [] });
  vi.spyOn(answers, "unansweredServices").mockImplementation(async (_, __, scope) =>
    scope?.kinds?.some(({ type }) => type === silent) ? [`${silent} does not answer`] : [],
  );
  const cluster = partialMember({
    self: "n1",
    addressesOf: () => ["10.1.0.1"],
    deps: { cephNode: { kinds: registeredKinds } },
    document: { view: () => ({ nodes: {}, labels: {} }) },
    journal: { entries: () => [], members: () => new Map([["n1", { name: "n1", handle: "n1" }]]) },
  });
  return untilMoved(partial<MemberWork>({ cluster, signal: new AbortController().signal, report: vi.fn() }));
}

it.each([
  ["10.0.0.100", "rgw"],
  ["10.1.0.100", "ingress"],
])("fails if a service that could answer does not (%s, %s)", async (vip, silent) => {
  await expect(move(vip, silent)).rejects.toThrow(`the monitors have moved, but ${silent} does not answer`);
});

it("only warns about a virtual IP in the former subnet", async () => {
  expect(await move("10.0.0.100", "ingress")).toEqual(["ingress does not answer"]);
});
