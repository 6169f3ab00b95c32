import { expect, test } from "vitest";
import { handOver, pacedRestamp, restampLimits } from "#control/engine/hand-over.ts";
import { Repeats } from "#control/engine/repeats.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type EntryId, peerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import { daemonEntry } from "../services/daemon-entry.ts";

test("two tasks that keep failing on one agent do not renumber each other for ever", async () => {
  const agent = peerId(`12D3KooW${"a".repeat(44)}`);
  const entries = new Map([1, 2].map((n) => daemonEntry(n, null)).map((entry) => [entry.id, entry]));
  const current = (id: EntryId): Entry => entries.get(id) as Entry;
  let [now, revision, highest] = [0, 2, 0];
  let circumstances = "";
  const repeats = new Repeats(restampLimits, { now: () => now, circumstances: () => circumstances });
  const deps: Parameters<typeof handOver>[0] = {
    current,
    restamp: pacedRestamp(async (id) => {
      revision += 1;
      entries.set(id, { ...current(id), number: { generation: 1, revision } });
      return current(id);
    }, repeats),
    sendTask: async (_peer, { number }) => {
      if (number.revision < highest) throw new MicrocephError("STALE_DECISION", "superseded");
      highest = number.revision;
      throw new MicrocephError("PROGRAM_FAILED", "the daemon does not start");
    },
  };
  /** Retries both tasks every 15 seconds, and returns the number of new records. */
  const recordsIn = async (ms: number): Promise<number> => {
    const before = revision;
    for (const end = now + ms; now < end; now += 15_000) {
      for (const entry of [...entries.values()])
        await handOver(deps, entry, agent, null, new AbortController().signal).catch(() => undefined);
    }
    return revision - before;
  };
  const dayMs = 86_400_000;

  expect(await recordsIn(600_000)).toBe(78);
  await recordsIn(dayMs);
  // Each record is an attempt, so neither task waits longer than ten minutes for the other.
  expect(await recordsIn(dayMs)).toBe(2 * 144);
  circumstances = "the host has restarted";
  expect(await recordsIn(15_000)).toBe(2);
});
