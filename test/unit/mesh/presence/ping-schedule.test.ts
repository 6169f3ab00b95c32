import { expect, it } from "vitest";
import { PingSchedule } from "../../../../src/mesh/presence/ping-schedule.ts";
import { testPeer } from "../../../support/etcd-cluster.ts";

const peer = testPeer(1);

/** The seconds from 70 to 80 at which a ping goes out; a pulse comes every second unless it is lost. */
function pings(story: { lost?: number; reconnected?: number; accused?: number; setBack?: number }): number[] {
  const schedule = new PingSchedule(1000);
  const sent: number[] = [];
  for (let second = 0; second < 80; second += 0.25) {
    const now = second * 1000 - (second >= (story.setBack ?? 80) ? 3_600_000 : 0);
    if (second === story.reconnected) schedule.connectionChanged(peer);
    if (Number.isInteger(second) && second !== story.lost) schedule.heartbeat(peer, now);
    if (schedule.take(peer, now, second >= (story.accused ?? 80)) && second >= 70) sent.push(second);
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
