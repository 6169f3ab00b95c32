import { mkdir } from "node:fs/promises";
import type { Server } from "node:net";
import { afterEach, beforeEach, expect, it } from "vitest";
import { waitOsdStarted } from "#ceph/daemons/osd/osd-start-wait.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { osdId } from "#ids/ids.ts";
import { answerAsOsd, type FakeNode, fakeNode } from "./fake-node.ts";

let node: FakeNode;
let socket: Server | undefined;

beforeEach(async () => {
  node = await fakeNode();
  await mkdir(node.deps.paths.run, { recursive: true });
});
afterEach(async () => {
  socket?.close();
  await node.remove();
});

function wait(
  status: (poll: number) => Promise<Partial<UnitStatus>>,
  progress: string[] = [],
): Promise<void> {
  let polls = 0;
  const runner = { ...node.deps.runner, status: async () => (await status(polls++)) as UnitStatus };
  const options = { upDeadlineMs: 1, onProgress: (text: string): void => void progress.push(text) };
  return waitOsdStarted({ paths: node.deps.paths, runner }, osdId(3), options);
}

it("waits beyond the deadline while the process lives, and says what it waits for", async () => {
  const progress: string[] = [];
  await wait(async (poll) => {
    if (poll === 3) socket = await answerAsOsd(node, osdId(3));
    return { pid: 100, restarts: 0 };
  }, progress);
  expect(progress[0]).toContain("osd.3 is opening its store");
});

it.each<[string, (poll: number) => Partial<UnitStatus>]>([
  ["has no process", () => ({ pid: null, restarts: 0 })],
  ["is a new process at each check", (poll) => ({ pid: 100 + poll, restarts: poll })],
])("gives up on an OSD that %s", async (_, status) => {
  await expect(wait(async (poll) => status(poll))).rejects.toThrow("its process does not keep running");
});
