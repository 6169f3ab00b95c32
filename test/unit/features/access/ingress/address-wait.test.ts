import { afterEach, expect, it, vi } from "vitest";
import { awaitVirtualIp } from "#features/access/ingress/address-wait.ts";
import type { NodeContext } from "#node/node-context.ts";
import * as reports from "#node/services/placed-report.ts";
import * as waits from "#process/wait-until.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

it("fails if no member holds the virtual IP when the wait ends", async () => {
  const spec = { vip: "10.0.0.100", count: 1, targets: [] };
  vi.spyOn(reports, "specOf").mockImplementation((_, { type }) => (type === "ingress" ? spec : null));
  vi.spyOn(waits, "pollUntil").mockImplementation((check) => check());
  const cluster = partialMember({
    deps: { cephNode: { kinds: registeredKinds } },
    document: { view: () => ({ nodes: {}, labels: {} }) },
    journal: { entries: () => [], members: () => new Map() },
  });
  const tools = { signal: new AbortController().signal, report: vi.fn() };
  const waiting = awaitVirtualIp({ service: "ingress", after: 0 }, { cluster } as NodeContext, tools);
  await expect(waiting).rejects.toMatchObject({
    code: "DEADLINE_EXCEEDED",
    message: "timed out waiting for a member to hold 10.0.0.100",
    hint: expect.stringContaining("The change is stored"),
  });
});
