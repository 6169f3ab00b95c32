import { expect, it } from "vitest";
import type { Daemon } from "#node/daemon.ts";
import { DecisionWait, quorumWaitTimeoutMs } from "#node/decision-wait.ts";

it("a job says when nothing can be decided and what helps, and ends when that lasts", async () => {
  let now = 0;
  let ok = true;
  const steps: string[] = [];
  const daemon = {
    events: { next: async () => undefined },
    cluster: { deps: { steadyNow: () => now }, quorum: { report: () => ({ ok }) } },
  } as unknown as Daemon;
  const report = (_progress: number, step: string): void => void steps.push(step);
  const wait = new DecisionWait(
    daemon,
    { signal: new AbortController().signal, report },
    "the removal of n4",
  );
  for (const [has, ms] of [
    [true, 0],
    [false, quorumWaitTimeoutMs],
    [true, 1_000],
    [false, quorumWaitTimeoutMs - 1],
  ] as const) {
    ok = has;
    wait.report(20, "moving its monitor");
    await wait.next();
    now += ms;
  }
  const lost =
    "a majority of the voters is not reachable, so the cluster cannot make changes; if the unreachable voters are permanently lost, run: microceph cluster recover --dry-run";
  expect(steps).toEqual(["moving its monitor", lost, "moving its monitor", lost]);
  await wait.next();
  now += 1;
  await expect(wait.next()).rejects.toMatchObject({
    code: "NO_QUORUM",
    message: expect.stringContaining("the removal of n4 continues when a majority is back"),
  });
});
