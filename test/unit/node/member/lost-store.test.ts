import { mkdir } from "node:fs/promises";
import { afterEach, beforeEach, expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import type { Json } from "#ids/json.ts";
import { healLostStore } from "#node/member/recovery/lost-store.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { type FakeNode, fakeNode } from "../../ceph/daemons/fake-node.ts";

const number = { generation: 1, revision: 5 };
let fake: FakeNode;
let memory: Map<string, Json>;
let actions: string[];

beforeEach(async () => {
  [fake, memory, actions] = [await fakeNode(), new Map(), []];
  for (const type of ["mgr", "rgw"]) await mkdir(fake.deps.paths.dataDir(type, "n1"), { recursive: true });
});
afterEach(() => fake.remove());

/** Runs the reconcilers twice on a member that has no mark of a lost store. Its manager is placed. */
async function start(gatewayDecision: string): Promise<void> {
  const member = partialMember({
    self: "one",
    handle: "n1",
    mayHaveMonitor: true,
    voters: () => ["one", "two"],
    voter: { checkRecord: () => undefined },
    journalSync: { hasHeard: () => true },
    reconcilers: { publishFacts: () => undefined },
    journal: {
      entries: () => [
        { kind: kinds.daemon, state: "done", number, body: { type: "mgr", handle: "n1" } },
        { kind: gatewayDecision, state: "done", number, body: { type: "rgw", handle: "n1" } },
      ],
    },
    deps: {
      log: fake.deps.log,
      cephNode: {
        access: {},
        hasLostRecords: false,
        startRestored: async () => void actions.push("start"),
        deps: {
          paths: fake.deps.paths,
          memory: { get: (key) => memory.get(key), put: (key, value) => memory.set(key, value) },
        },
        daemons: {
          all: () =>
            ["mgr", "rgw"].map((type) => ({
              kind: { type },
              daemon: { remove: async () => actions.push(`remove ${type}`) > 0 },
            })),
        },
      },
    },
  });
  const reconcilers = healLostStore(member);
  for (const one of [...reconcilers, ...reconcilers]) await one.run(new AbortController().signal);
}

it("restores the records on a member that an earlier version readmitted, once", async () => {
  await start(kinds.daemonOut);
  expect(memory.get("ceph/mgr-decision")).toEqual(number);
  expect(actions).toEqual(["remove rgw", "start"]);
});

it("changes nothing on a member that has its records", async () => {
  const records = ["mgr", "rgw"].map(
    (type) => [`ceph/${type}-decision`, { ...number, revision: 4 }] as const,
  );
  memory = new Map(records);
  await start(kinds.daemon);
  expect([[...memory], actions]).toEqual([records, []]);
});
