import { afterEach, beforeEach, expect, it } from "vitest";
import type { Runner } from "#ceph/runner/runner.ts";
import { type MovedDeps, restartMoved } from "#control/restart-moved.ts";
import { type FakeNode, fakeNode } from "../ceph/daemons/fake-node.ts";

let node: FakeNode;
beforeEach(async () => {
  node = await fakeNode();
  await node.deps.runner.ensure("osd.4", { argv: ["true"] });
});
afterEach(() => node.remove());

let bytes = 0;
it.each<[string, number, NonNullable<MovedDeps["bytesRead"]>]>([
  ["reads nothing", 5, async () => 4096],
  ["is still reading its disk", 1, async () => bytes++],
  ["cannot be examined", 1, async () => null],
])("an OSD that does not come up and %s is restarted %i times", async (_, expected, bytesRead) => {
  let restarts = 0;
  const runner: Runner = {
    ...node.deps.runner,
    status: async (unit) => {
      const status = await node.deps.runner.status(unit);
      return status && { ...status, pid: 100 + restarts };
    },
    restart: (unit) => {
      restarts += 1;
      return node.deps.runner.restart(unit);
    },
  };
  const wait = { isCurrent: () => true, signal: new AbortController().signal };
  await restartMoved({ ...node.deps, runner, upMs: 20, bytesRead }, wait);
  expect(restarts).toBe(expected);
});
