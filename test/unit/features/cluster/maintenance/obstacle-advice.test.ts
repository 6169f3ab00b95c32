import { expect, it } from "vitest";
import { adviceFor } from "#features/cluster/maintenance/obstacle-advice.ts";
import { checkStop } from "#features/cluster/permits/facts.ts";
import { pageAdvice } from "#health/report.ts";
import { judgedCluster, type Scene } from "#test/support/judged-cluster.ts";

const n3 = { id: "n3", name: "n3" };

async function adviceIn(scene: Scene): Promise<ReturnType<typeof pageAdvice> | undefined> {
  const call = { deadlineMs: 10_000, signal: new AbortController().signal };
  const { obstacles } = await checkStop(await judgedCluster(scene), { scope: { kind: "osd", osd: 1 } }, call);
  expect(obstacles).not.toEqual([]);
  const advice = adviceFor("n2", obstacles, [n3]);
  return advice && pageAdvice(advice);
}

it("offers to end the maintenance that prevents a second one", async () => {
  expect(await adviceIn({ maintained: "n3" })).toMatchObject({
    text: "The cluster cannot spare n2 while n3 is in maintenance. When n3 is running again, choose “End maintenance”.",
    buttons: [{ kind: "endMaintenance", args: { member: n3 } }],
  });
});

it("does not blame a maintenance for a host that has failed", async () => {
  expect(await adviceIn({ offline: "n3" })).toBeUndefined();
});
