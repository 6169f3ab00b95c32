import { mkdir } from "node:fs/promises";
import { createServer } from "node:net";
import { dirname } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { StuckBoots } from "#features/lifecycle/recovery/stuck-boot.ts";
import { osdId } from "#ids/ids.ts";
import { fakeNode } from "../../../ceph/daemons/fake-node.ts";

it.each([
  ["once if it has missed a map", () => 48, [[4242, "SIGTERM"]]],
  ["never while it catches up", (turn: number) => 30 + turn, []],
  ["never if it has the newest map, as with the flag noup", () => 50, []],
])("restarts an OSD that does not boot %s", async (_, newestMap, signals) => {
  const node = await fakeNode();
  let turn = 0;
  const server = createServer((socket) =>
    socket.once("data", () => {
      const text = JSON.stringify({ state: "preboot", newest_map: String(newestMap(turn)) });
      socket.end(`\0\0\0${String.fromCharCode(text.length)}${text}`);
    }),
  );
  const path = node.deps.paths.adminSocket("osd", 3);
  await mkdir(dirname(path), { recursive: true });
  await new Promise<void>((ready) => server.listen(path, ready));
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  onTestFinished(async () => {
    kill.mockRestore();
    server.close();
    await node.remove();
  });
  const status = async () => ({ pid: 4242 }) as UnitStatus;
  const boots = new StuckBoots({ ...node.deps, runner: { ...node.deps.runner, status } });
  for (; turn < 10; turn += 1) await boots.check(osdId(3), false, 50, turn * 10_000);
  expect(kill.mock.calls).toEqual(signals);
});
