import { expect, it, onTestFinished, vi } from "vitest";
import type { PeerId } from "#ids/ids.ts";
import type { MeshHost } from "#mesh/host/mesh-host.ts";
import { Overlay } from "#mesh/overlay/overlay.ts";
import { Presence } from "#mesh/presence/presence.ts";
import { PresenceCore, timingsFor } from "#mesh/presence/presence-core.ts";
import { testPeer } from "#test/support/etcd-cluster.ts";
import { connectAll, MeshNodes } from "../support/mesh-nodes.ts";
import { quietLog } from "../support/quiet-log.ts";

const patiently = { timeout: 20_000, interval: 20 };

/** Two hosts, and an overlay in which their link is slow. */
async function slowPair(heartbeatIntervalMs: number): Promise<[MeshHost, MeshHost, Overlay]> {
  const nodes = new MeshNodes();
  onTestFinished(() => nodes.stop());
  const [one, other] = (await nodes.start(2, { heartbeatIntervalMs })) as [MeshHost, MeshHost];
  const overlay = new Overlay({ members: [one.self, other.self], voters: [], down: new Set() });
  vi.spyOn(overlay, "isSlow").mockReturnValue(true);
  vi.spyOn(overlay, "hasSlowLinks", "get").mockReturnValue(true);
  for (const mesh of [one, other]) mesh.setOverlay(overlay, () => true);
  await connectAll([one, other]);
  return [one, other, overlay];
}

it("keeps a slow link open, and speeds it up when only one end wants that", async () => {
  const [one, other] = await slowPair(100);
  const heard: (number | boolean)[] = [];
  other.onHeartbeat((_, intervals) => heard.push(intervals));
  other.onConnection((_, up) => heard.push(up));
  await expect.poll(() => heard.slice(0, 2), patiently).toEqual([5, 5]);
  one.setOverlay(new Overlay({ members: [one.self, other.self], voters: [], down: new Set() }), () => true);
  await expect.poll(() => heard.slice(-2), patiently).toEqual([1, 1]);
  expect(new Set(heard)).toEqual(new Set([5, 1]));
});

it("gossips an alarm about a silent member, which the others take up", async () => {
  const [one, other, overlay] = await slowPair(100);
  const silent = testPeer(1);
  const alarmed = vi.spyOn(PresenceCore.prototype, "alarmed");
  vi.spyOn(PresenceCore.prototype, "tick").mockReturnValue({ changes: [], calls: [], alarms: [silent] });
  onTestFinished(() => void vi.restoreAllMocks());
  for (const mesh of [one, other]) {
    const presence = new Presence({}, { mesh, now: Date.now, random: Math.random, log: quietLog });
    presence.start();
    presence.setOverlay(overlay);
    onTestFinished(() => presence.stop());
  }
  await expect.poll(() => alarmed.mock.calls[0], patiently).toEqual([silent]);
});

it("allows for the pause that a restarted member announces before its first ping", () => {
  const peer = "peer" as PeerId;
  const core = new PresenceCore(timingsFor(1000), { peer: testPeer(0), incarnation: 1 });
  core.setMembers([peer], 0);
  core.tick(0);
  core.left(peer, 1, 0);
  core.heard(peer, 0, 5);
  core.seen(peer, 2, 0);
  let now = 0;
  while (core.stateOf(peer) === "alive") {
    now += 250;
    core.tick(now);
  }
  expect(now).toBe(6_250);
});
