import { expect, test } from "vitest";
import { withDryRuns } from "#control/services/dry-run.ts";
import type { Entry } from "#state/journal/types.ts";
import { agentPeer as agent } from "#test/support/journal-records.ts";
import { daemonEntry } from "./daemon-entry.ts";

test("only the refusal that the journal already has goes unrecorded, and the planner still counts it", async () => {
  const { signal } = new AbortController();
  const [body, reason] = [{ type: "rgw", handle: "n1", port: 80 }, "port 80 is in use"];
  const refusal = (revision: number): Entry =>
    daemonEntry(revision, body, { agent, state: "abandoned", handed: true, reason });
  const journal = [refusal(1), refusal(2)];
  let answer: string | null | undefined = reason;
  let counted = 0;
  const planner = withDryRuns(
    { entries: () => journal, dryRunOn: async () => answer },
    (entries) => async () => {
      counted = entries().length;
      return [{ kind: "ceph.daemon", body, agent, reason: "", lane: "rgw.n1" }];
    },
  );
  const isSkipped = async (): Promise<boolean> =>
    (await (await planner(signal, 1))[0]?.stillFails?.(signal)) ?? false;

  expect(await isSkipped()).toBe(false);
  journal.push(refusal(3));
  expect([await isSkipped(), await isSkipped(), counted]).toEqual([true, true, 4]);
  for (answer of [null, undefined, "another error"]) expect(await isSkipped(), String(answer)).toBe(false);
  answer = reason;
  journal.push({ ...refusal(4), state: "done" });
  expect([await isSkipped(), counted]).toEqual([false, 4]);
});
