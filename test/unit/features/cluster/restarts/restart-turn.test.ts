import { afterEach, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import * as facts from "#features/cluster/permits/facts.ts";
import * as permits from "#features/cluster/permits/permit.ts";
import { checkUpgrade, runningRestarts } from "#features/cluster/restarts/restart-turn.ts";
import type { Call } from "#node/call.ts";
import { partialMember } from "#test/support/partial-member.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

it.each(["PEER_UNREACHABLE", "DEADLINE_EXCEEDED"] as const)(
  "checks a request against the local journal if the leader has just failed (%s)",
  async (code) => {
    const { signal } = new AbortController();
    const cluster = partialMember({
      self: "n1",
      quorum: { report: () => ({ ok: true, holder: "n2" }) },
      journalSync: { reach: () => Promise.reject(new MicrocephError(code, "n2 does not answer")) },
    });
    const call = { cluster, signal } as Call;
    vi.spyOn(permits, "canRecord").mockReturnValue(true);
    const check = vi.spyOn(facts, "checkStop").mockResolvedValue({ obstacles: [], forecast: null });
    await expect(checkUpgrade(call, false)).resolves.toBeUndefined();
    await expect(runningRestarts(cluster, signal)).rejects.toMatchObject({ code });

    check.mockResolvedValue({
      obstacles: [{ about: "order", text: "an upgrade is running", causes: [], isLasting: false }],
      forecast: null,
    });
    await expect(checkUpgrade(call, false)).rejects.toMatchObject({ code: "UPGRADE_BLOCKED" });
  },
);
