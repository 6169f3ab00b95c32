import { afterEach, expect, test, vi } from "vitest";
import { KindRegistry } from "#control/services/registry.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { circumstancesOf } from "#node/member/leading/circumstances.ts";
import { MemberNews } from "#node/member/network/member-news.ts";
import { retryRequester } from "#node/services/retry-request.ts";
import { partialMember } from "#test/support/partial-member.ts";

const peer: PeerId = peerId(`12D3KooW${"a".repeat(44)}`);
const usual = {
  since: 1,
  lastSeen: 1,
  updatedAt: "1",
  address: "10.0.0.1",
  setting: "a",
  port: 80,
  other: 1,
  quorum: "n1",
  up: 2,
  checks: "OSD_FULL MDS_DAMAGE",
};

function circumstances(change: Partial<typeof usual>): string {
  const { since, lastSeen, updatedAt, address, setting, port, other, ...ceph } = { ...usual, ...change };
  const view = {
    settings: { setting },
    services: { gateway: { port }, other },
    nodes: { [peer]: { addresses: [address], updatedAt } },
  };
  return circumstancesOf(
    partialMember({
      document: { view: () => view },
      presence: { view: () => new Map([[peer, { state: "alive", since, lastSeen }]]) },
      cephView: {
        quorum: ceph.quorum.split(" "),
        health: { osds: { up: ceph.up }, checks: ceph.checks.split(" ").map((code) => ({ code })) },
      },
      deps: { cephNode: { kinds: new KindRegistry([{ type: "gateway" } as never]) } },
    }),
  );
}

afterEach(() => void vi.useRealTimers());

test.each([{ since: 2 }, { address: "10.0.0.2" }, { setting: "b" }, { port: 81 }])(
  "the circumstances change with %o",
  (change) => expect(circumstances(change)).not.toBe(circumstances({})),
);

test.each([{ quorum: "n1 n2" }, { up: 3 }, { checks: "OSD_FULL" }, { checks: "MDS_DAMAGE" }])(
  "the circumstances change with a repair inside Ceph: %o",
  (change) => expect(circumstances(change)).not.toBe(circumstances({})),
);

test("routine changes leave the circumstances as they are", () => {
  expect(circumstances({ lastSeen: 2, updatedAt: "2", other: 2 })).toBe(circumstances({}));
  expect(circumstances({ checks: "MDS_DAMAGE SLOW_OPS PG_DEGRADED OSD_FULL" })).toBe(circumstances({}));
});

test("a job that keeps waiting asks its own voter and the others once to retry", () => {
  vi.useFakeTimers();
  const retried: string[] = [];
  const newsOf = (name: string, publish: (body: Json) => void): MemberNews =>
    new MemberNews(
      partialMember({
        voter: { retrySoon: () => retried.push(name) },
        mesh: { publish: async (_topic, body) => void publish(body) },
      }),
    );
  const leader = newsOf("leader", () => undefined);
  const request = retryRequester(newsOf("own", (body) => leader.eventHeard(peer, body)));
  request();
  expect(retried).toEqual([]);
  vi.advanceTimersByTime(3_000);
  request();
  request();
  expect(retried).toEqual(["own", "leader"]);
});
