import { expect, test } from "vitest";
import { kinds } from "#control/decisions.ts";
import { cephExecutors } from "#control/monitors/executors.ts";
import { daemonExecutors } from "#control/services/executors.ts";
import { KindRegistry } from "#control/services/registry.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { daemonEntry } from "./daemon-entry.ts";

test("a removal completes although the monitors need longer for a change than half of the lease", async () => {
  const commitMs = 8_000;
  const deadlines: number[] = [];
  const answer = async (...args: unknown[]) => {
    const { deadlineMs } = args.at(-1) as { deadlineMs: number };
    deadlines.push(deadlineMs);
    if (deadlineMs < commitMs)
      throw new MicrocephError("DEADLINE_EXCEEDED", "timed out", { data: { command: "auth rm" } });
  };
  const kind = { type: "gateway", cephx: { entity: () => "client.gateway" } };
  const deps = { callMs: () => 4_000, ceph: () => ({ authRemove: answer }), isGone: () => false };
  const executors = cephExecutors(deps as never, [daemonExecutors(new KindRegistry([kind as never]))]);
  const entry = daemonEntry(1, { type: "gateway", handle: "n2" }, { kind: kinds.daemonOut });
  const remove = async () => executors[kinds.daemonOut]?.(entry, new AbortController().signal);

  await expect(remove()).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  await expect(remove()).resolves.toMatchObject({ state: "done" });
  // The next decision starts with the short timeout again, so that a stuck command is soon repeated.
  await expect(remove()).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  expect(deadlines).toEqual([4_000, 20_000, 4_000]);
});
