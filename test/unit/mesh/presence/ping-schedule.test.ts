import { expect, it } from "vitest";
import { type PeerId, peerId } from "#ids/ids.ts";
import { PingSchedule } from "#mesh/presence/ping-schedule.ts";
import { PresenceCore, timingsFor } from "#mesh/presence/presence-core.ts";
import { testPeer } from "#test/support/etcd-cluster.ts";

const peer = testPeer(1);
const calm = { isWatched: () => true, accusation: () => undefined, isInDoubt: () => false, isLate: false };

/** The seconds from 70 to 80 at which a ping goes out; a pulse comes every second unless it is lost. */
function pings(story: { lost?: number; reconnected?: number; accused?: number; setBack?: number }): number[] {
  const schedule = new PingSchedule(1000);
  const sent: number[] = [];
  for (let second = 0; second < 80; second += 0.25) {
    const now = second * 1000 - (second >= (story.setBack ?? 80) ? 3_600_000 : 0);
    if (second === story.reconnected) schedule.connectionChanged(peer);
    if (Number.isInteger(second) && second !== story.lost) schedule.heartbeat(peer, now);
    const accusation = (): number | undefined => (second >= (story.accused ?? 80) ? 1 : undefined);
    if (schedule.take([peer], now, { ...calm, accusation }).length > 0 && second >= 70) sent.push(second);
  }
  return sent;
}

it.each([
  ["rarely while its pulses are in time", {}, [74.25]],
  ["as soon as a pulse is late, and on", { lost: 77 }, [74.25, 77.25, 78.25, 79.25]],
  ["every second over a new connection", { reconnected: 77 }, [74.25, 77, 78, 79]],
  ["every second while it has something to refute", { accused: 77 }, [74.25, 77, 78, 79]],
  ["also after the clock was set back", { setBack: 77 }, [74.25, 77, 78, 79]],
])("a member is pinged %s", (_name, story, expected) => {
  expect(pings(story)).toEqual(expected);
});

/** The pings to each peer from second 10 to 50, while every heartbeat is late and this node ticks at this interval. */
function pingsUnderLoad(size: number, tickMs: number): number[] {
  const peers = Array.from({ length: size }, (_, index) =>
    peerId(`${peer.slice(0, -1)}${"abcdefghijkmnopqrstuvwxyz"[index]}`),
  );
  const core = new PresenceCore(timingsFor(1000), { peer: testPeer(0), incarnation: 1 });
  core.setMembers(peers, 0);
  const schedule = new PingSchedule(1000);
  const sent: PeerId[] = [];
  for (let now = 0; now < 50_000; now += tickMs) {
    for (const one of now % 1500 === 0 ? peers : []) {
      schedule.heartbeat(one, now);
      core.heard(one, now);
    }
    core.tick(now);
    const due = schedule.take(peers, now, core);
    if (now >= 10_000) sent.push(...due);
  }
  return peers.map((one) => sent.filter((to) => to === one).length);
}

it.each([
  [2, 40],
  [8, 10],
  [20, 4],
])("%i late members share two pings a second evenly", (size, each) => {
  expect(pingsUnderLoad(size, 250)).toEqual(Array(size).fill(each));
});

it("a member that is itself late sends no extra pings", () => {
  expect(pingsUnderLoad(2, 750)).toEqual([0, 0]);
});
