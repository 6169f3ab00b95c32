import { expect, it } from "vitest";
import { adviceFor } from "#features/cluster/maintenance/obstacle-advice.ts";
import { checkStop } from "#features/cluster/permits/facts.ts";
import { pageAdvice } from "#health/report.ts";
import { judgedCluster, type Scene } from "#test/support/judged-cluster.ts";

const n3 = { id: "n3", name: "n3" };

async function adviceIn(scene: Scene): Promise<ReturnType<typeof pageAdvice>> {
  const call = { deadlineMs: 10_000, signal: new AbortController().signal };
  const { obstacles } = await checkStop(await judgedCluster(scene), { scope: { kind: "osd", osd: 1 } }, call);
  expect(obstacles).not.toEqual([]);
  return pageAdvice(adviceFor("n2", obstacles));
}

it("offers to end the maintenance that prevents a second one", async () => {
  expect(await adviceIn({ maintained: "n3" })).toMatchObject({
    text: "The cluster cannot spare n2 while n3 is in maintenance. When n3 is running again, choose “End maintenance”.",
    buttons: [{ kind: "endMaintenance", args: { member: n3 } }],
  });
});

it.each<[Scene, string]>([
  [{ offline: "n3" }, "Some data could be unavailable without n2."],
  [{ pools: [{ name: "data", size: 1 }] }, "Some data could be unavailable without n2."],
])("explains %j without Ceph's terms, and blames no maintenance", async (scene, cause) => {
  const { text, buttons } = await adviceIn(scene);
  expect(text).toContain(cause);
  expect(text).not.toMatch(/osd|placement|pool|maintenance/i);
  expect(buttons).toEqual([]);
});
