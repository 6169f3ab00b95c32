import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { kinds } from "#control/decisions.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Topic } from "#mesh/host/topics.ts";
import type { NeighbourReport } from "#mesh/membership/neighbour-report.ts";
import { RecordChain } from "#test/support/journal-records.ts";
import { Random } from "#test/support/virtual-time.ts";
import { idOf } from "../command/documents.ts";
import { MeshWorld } from "../command/mesh-world.ts";
import { parseCommand } from "../command/options.ts";
import { Timeline } from "../command/timeline.ts";
import { PullingMember } from "./pulling-member.ts";

/** A new topic does not compile until it is listed here, and so gets a test in this file. */
const topic = {
  heads: "the document",
  presence: "presence",
  journal: "the journal",
  seats: "the loss of etcd data",
  sightings: "lobby reports",
  events: "events",
} satisfies Record<Topic, string>;

test.each([5, 40])(
  `${topic.heads} and ${topic.presence} of %i members converge without gossip`,
  async (nodes) => {
    const seed = Number(process.env.SIM_SEED ?? 7);
    const faults = "--loss 1 --latency 0.2-10 --partitions 1 --crashes 3 --pauses 1 --clock-jumps 0";
    const { options } = parseCommand(
      `--nodes ${nodes} --hours 0.12 --edit-every 15 ${faults}`.split(" "),
      () => seed,
    );
    const result = await new MeshWorld(options, new Timeline(options), { dropGossip: true }).run();
    expect(result.traffic.gossip.messages).toBe(0);
    expect(result.edits).toBeGreaterThan(10);
    expect(result.failed.count).toBeGreaterThan(0);
    // In a large cluster, the news of a failure reaches those who are not its neighbours later than gossip would.
    const invariants = result.invariants.filter(({ name }) => nodes <= 32 || !name.startsWith("a power-off"));
    expect(invariants.flatMap(({ violations }) => violations)).toEqual([]);
  },
);

const freshNode: NeighbourReport = {
  ...{ peer: idOf(99), name: "new", version: "0", address: "10.0.0.9", port: 7443, state: "fresh" },
  ...{ windowOpen: true, joining: null, claim: null, founding: null, clusters: [], proven: null },
  ...{ disks: { count: 0, bytes: 0 }, firstSeenAgoMs: 0, answeredAgoMs: 0 },
};

describe.each([3, 14])("%i members without gossip", (size) => {
  /** One round of polls on the timers' grid, and the time in which every member has had its turn. */
  const roundMs = 10_040;
  const allRoundsMs = Math.ceil((size - 1) / 4) * roundMs;
  let directory: string;
  let all: PullingMember[];
  let leader: PullingMember;
  let voter: PullingMember;
  let last: PullingMember;

  beforeEach(async () => {
    vi.useFakeTimers();
    directory = mkdtempSync(join(tmpdir(), "no-gossip-"));
    const members = new Map<PeerId, PullingMember>();
    const voters = [0, size >> 1, size - 2].map(idOf);
    all = Array.from({ length: size }, (_, n) => new PullingMember(idOf(n), { directory, members, voters }));
    for (const member of all) members.set(member.context.self, member);
    [leader, voter, last] = [all[0], all[size >> 1], all[size - 1]] as [
      PullingMember,
      PullingMember,
      PullingMember,
    ];
    for (const member of all) member.start();
    await vi.advanceTimersByTimeAsync(0);
  });

  afterEach(async () => {
    await Promise.all(all.map((member) => member.stop()));
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });

  test(`converge on ${topic.journal}`, async () => {
    const random = new Random(size);
    const spy = vi.spyOn(Math, "random").mockImplementation(() => random.next());
    onTestFinished(() => spy.mockRestore());
    const chain = new RecordChain();
    chain.open();
    for (const { context } of all) if (context.voter.votes) context.journal.append(chain.records);
    await vi.advanceTimersByTimeAsync(10 * 60_000);
    expect(all.map(({ context }) => context.journal.head()?.revision)).toEqual(all.map(() => 1));
  });

  test(`learn of ${topic.seats}, the leader first, and of its end`, async () => {
    const { self } = voter.context;
    voter.news.voteHeard(self, { lost: true });
    await vi.advanceTimersByTimeAsync(roundMs);
    expect([...leader.news.lostVoters]).toEqual([self]);
    await vi.advanceTimersByTimeAsync(allRoundsMs);
    expect(all.map(({ news }) => [...news.lostVoters])).toEqual(all.map(() => [self]));
    voter.news.voteHeard(self, { lost: false });
    await vi.advanceTimersByTimeAsync(allRoundsMs);
    expect(all.flatMap(({ news }) => [...news.lostVoters])).toEqual([]);
  });

  test("count a voter only while it votes", async () => {
    const setVoting = (votes: boolean): void => {
      Object.assign(voter.context.voter, { votes });
    };
    setVoting(false);
    await vi.advanceTimersByTimeAsync(roundMs);
    expect([...leader.news.stoppedVoters]).toEqual([]);
    await vi.advanceTimersByTimeAsync(allRoundsMs + roundMs);
    expect(all.map(({ news }) => [...news.stoppedVoters])).toEqual(all.map(() => [voter.context.self]));
    setVoting(true);
    await vi.advanceTimersByTimeAsync(roundMs);
    expect(all.flatMap(({ news }) => [...news.stoppedVoters])).toEqual([]);
  });

  test("do not replace a vote twice for one loss, but do for a second loss", async () => {
    const { self } = voter.context;
    leader.news.voteHeard(self, { lost: true });
    const chain = new RecordChain();
    const entry = chain.open({ kind: kinds.voter, agent: self });
    leader.context.journal.append(chain.records);
    expect([...leader.news.lostVoters]).toEqual([self]);
    chain.add({ event: "done", kind: kinds.voter, agent: self, entry });
    leader.context.journal.append(chain.records);
    expect([...leader.news.lostVoters]).toEqual([]);
    voter.news.voteHeard(self, { lost: true });
    await vi.advanceTimersByTimeAsync(roundMs);
    expect([...leader.news.lostVoters]).toEqual([self]);
  });

  test(`keep ${topic.sightings} without a gap, for as long as a node waits`, async () => {
    const seen = (): unknown[] =>
      all.map(({ context }) => context.lobby.reports(() => true).get(last.context.self)?.neighbours[0]);
    last.neighbours = [freshNode];
    // A member without a vote waits for up to ten seconds, in case the voters report the node.
    await vi.advanceTimersByTimeAsync(roundMs + allRoundsMs);
    for (let second = 0; second < 90; second += 1) {
      expect(seen()).toEqual(all.map(() => freshNode));
      await vi.advanceTimersByTimeAsync(1_000);
    }
    last.neighbours = [];
    await vi.advanceTimersByTimeAsync(roundMs);
    expect(seen()).toEqual(all.map(() => undefined));
  });

  test(`receive the ${topic.events} of a member once`, async () => {
    last.context.relay.publish("job.changed", {
      id: "1",
      kind: "disk.add",
      state: "running",
      step: "a",
      progress: 0,
    });
    await vi.advanceTimersByTimeAsync(2 * allRoundsMs);
    const counts = all.map(
      ({ context }) =>
        context.deps.events.read(0, 100).events.filter(({ line }) => line.includes("disk.add")).length,
    );
    expect(counts).toEqual(all.map(() => 1));
  });

  test("count a new epoch of Ceph's maps as a change", () => {
    const changes = [5, 5, 6, 6].map((osds) => {
      last.news.epochsSeen({ monitors: 1, osds });
      return last.news.cephChanges;
    });
    expect(changes).toEqual([0, 0, 1, 1]);
  });

  test("ask at most four members in a round while nothing happens, and voters also ask the voters", async () => {
    for (const { requests } of all) requests.length = 0;
    await vi.advanceTimersByTimeAsync(roundMs);
    for (const { requests, context } of all) {
      expect(requests.length).toBeLessThanOrEqual(context.voter.votes ? 6 : 4);
    }
  });
});
