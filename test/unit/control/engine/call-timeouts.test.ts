import { expect, test } from "vitest";
import type { CallOptions } from "#ceph/command/commands.ts";
import { kinds } from "#control/decisions.ts";
import { cephExecutors } from "#control/monitors/executors.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { daemonEntry } from "../services/daemon-entry.ts";

/** Three monitors that need eight seconds for a change. `onChange` runs while the change is pending. */
function slowMonitors(onChange: (call: CallOptions) => unknown = () => undefined) {
  let names = ["n1", "n2", "n3"];
  const timeouts: (number | undefined)[] = [];
  const ceph = {
    quorumStatus: async () => ({
      quorum: names,
      monMap: { epoch: 3, monitors: names.map((name) => ({ name })) },
    }),
    monRemove: async (handle: string, call: CallOptions) => {
      timeouts.push(call.deadlineMs);
      if ((call.deadlineMs ?? 0) < 8_000)
        throw new MicrocephError("DEADLINE_EXCEEDED", "timed out", { data: { command: "mon remove" } });
      await onChange(call);
      call.signal?.throwIfAborted();
      names = names.filter((name) => name !== handle);
    },
  };
  const executors = cephExecutors(
    {
      callMs: () => 4_000,
      ceph: () => ceph,
      isGone: () => false,
      members: () => [],
      alive: () => new Map(),
    } as never,
    [],
  );
  const term = new AbortController();
  const remove = async (revision: number) => {
    const body = { peer: `12D3KooW${"c".repeat(44)}`, handle: "n3", monmapEpoch: 3 };
    return executors[kinds.monitorOut]?.(
      daemonEntry(revision, body, { kind: kinds.monitorOut }),
      term.signal,
    );
  };
  return { remove, timeouts, term };
}

test("a monitor is removed although the change takes longer than half of the lease", async () => {
  // Another decision that runs at the same time keeps the short timeout.
  const { remove, timeouts } = slowMonitors((): Promise<unknown> => remove(2).catch(() => undefined));
  await expect(remove(1)).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  await expect(remove(1)).resolves.toMatchObject({ state: "done" });
  expect(timeouts).toEqual([4_000, 20_000, 4_000]);
});

test("the end of the leader's term aborts a command that has the long timeout", async () => {
  const { remove, term } = slowMonitors((): void => term.abort());
  await expect(remove(1)).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  await expect(remove(1)).rejects.toMatchObject({ name: "AbortError" });
});
