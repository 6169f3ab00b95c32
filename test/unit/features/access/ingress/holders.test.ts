import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, it } from "vitest";
import { addHolders } from "#features/access/ingress/holders.ts";
import { ingressSpec } from "#features/access/ingress/spec.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const config = { vip: "192.0.2.10", prefix: 24, port: 80 };

interface Scene {
  readonly spec?: Record<string, Json>;
  readonly members?: number;
  readonly holders?: number;
  readonly unfit?: number;
  readonly leader?: string;
  /** The holders' budget, and the other members' budget. */
  readonly gibibytes?: readonly [number, number];
  readonly address?: string;
  /** What another member answers when it is asked for its missing packages. */
  readonly missing?: () => string[];
}

/** The stored count after n1 has reconciled. By default, an earlier version has chosen two of three members. */
async function countAfter(scene: Scene): Promise<number> {
  const { members = 3, holders = 2, unfit = 0, gibibytes = [4, 4] } = scene;
  const names = Array.from({ length: members }, (_, at) => `n${at + 1}`);
  let ingress: Json = { ...config, fronts: [], targets: [], count: holders, ...scene.spec };
  const facts = names.map((name, at) => [
    name,
    {
      memory: { budgetBytes: gibibytes[at < holders ? 0 : 1] * 2 ** 30 },
      ...(at < unfit && { gatewayObstacle: "its disk is full" }),
    },
  ]);
  const cluster = partialMember({
    self: "n1",
    deps: { steadyNow: () => 0 },
    quorum: { report: () => ({ holder: scene.leader ?? "n1" }) },
    presence: { stateOf: () => "alive" },
    addressesOf: () => [scene.address ?? "192.0.2.1"],
    publicAddress: () => "127.0.0.1",
    forward: async () => ({
      status: 200,
      body: { type: "sync", metadata: { missing_packages: scene.missing?.() ?? [] } },
    }),
    document: {
      view: () => ({ services: { ingress }, labels: {}, nodes: Object.fromEntries(facts) }),
      setService: (_: string, value: Json) => {
        ingress = value;
      },
    },
    journal: {
      entries: () =>
        names
          .slice(0, holders)
          .map((handle, at) => daemonEntry(2 + at, { type: "ingress", handle, ...config })),
      members: () => new Map(names.map((name) => [name, { name, handle: name }])),
      head: () => ({ revision: 9 }),
    },
    wake: () => undefined,
  });
  await addHolders(cluster).run(new AbortController().signal);
  return ingressSpec.parse(ingress).count;
}

const large = { members: 50, spec: { isAutomatic: true } };

it.each<[number, string, Scene]>([
  [3, "an earlier version stored its default", {}],
  [3, "all members are small", { gibibytes: [1.5, 1.4] }],
  [3, "the cluster is large", large],
  [4, "two of three holders are unfit", { ...large, holders: 3, unfit: 2 }],
  [4, "those holders have recovered", { ...large, holders: 4 }],
  [5, "the gateway fails everywhere", { ...large, holders: 5, unfit: 5 }],
  [2, "the owner chose two", { spec: { isAutomatic: false } }],
  [1, "the owner chose one in an earlier version", { holders: 1 }],
  [2, "another member leads", { leader: "n2" }],
  [2, "there are two members", { members: 2 }],
  [2, "the third member is much smaller", { gibibytes: [16, 1] }],
  [2, "the third member is in another zone", { spec: { zone: "a" } }],
  [2, "the third member is in another network", { address: "198.51.100.1" }],
  [2, "the third member lacks keepalived", { missing: () => ["keepalived"] }],
  [
    2,
    "the third member does not answer",
    {
      missing: () => {
        throw new Error("timed out");
      },
    },
  ],
])("wants %i holders if %s", async (count, _, scene) => {
  expect(await countAfter(scene)).toBe(count);
});

it("adds no holder whose web server has the port that the ingress needs", async () => {
  await using server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  expect(await countAfter({ spec: { port, fronts: ["rgw"] } })).toBe(2);
  expect(await countAfter({ spec: { port } })).toBe(3);
});
