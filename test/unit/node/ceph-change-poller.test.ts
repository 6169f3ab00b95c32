import { afterEach, expect, it, vi } from "vitest";
import { CephChangePoller } from "#node/ceph-change-poller.ts";

afterEach(() => vi.useRealTimers());

it("asks a monitor that follows for no counters, until it leads", async () => {
  vi.useFakeTimers();
  let state = "peon";
  const asked: string[] = [];
  const onChange = vi.fn();
  const pulse = new CephChangePoller({
    monSocket: () => "mon.asok",
    ask: async (_socket, { prefix }) => {
      asked.push(prefix);
      return { state, election_epoch: 2, quorum: [0, 1], monmap: { epoch: 1 } };
    },
    readLog: async () => undefined,
    steadyNow: () => performance.now(),
    onChange,
  });
  pulse.start();
  await vi.advanceTimersByTimeAsync(3_100);
  expect(asked.splice(0)).toEqual(["perf dump", "mon_status", "mon_status", "mon_status"]);
  state = "leader";
  await vi.advanceTimersByTimeAsync(1_000);
  expect(onChange).toHaveBeenCalledTimes(2);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(asked).toContain("perf dump");
  await pulse.stop();
});
