import { expect, it } from "vitest";
import { unansweredServices } from "#features/cluster/services/answers.ts";
import { passVirtualIp } from "#features/cluster/services/planned-moves.ts";
import { rebootOwner } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { registeredKinds } from "../../../control/registered.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const smb = { serverName: "A", port: 445 };
const ingress = { vip: "192.0.2.10", prefix: 24, port: 80 };
const { signal } = new AbortController();

interface World {
  /** The member that holds the virtual IP. */
  holder?: string;
  hasLeader?: boolean;
  settings?: Record<string, string>;
  /** What the probe of the SMB gateway finds. */
  problem?: string;
  delay?: string;
  /** Whether n2 takes the address when n1 gives it up. */
  isTaken?: boolean;
  /** What happens while n2 prepares the move. */
  preparation?: "fails" | "loses the leader";
}

/** n1, which runs the SMB gateway. n2 can hold the virtual IP, too. `calls` records what happens to n1's daemons. */
function memberIn({
  holder = "n1",
  hasLeader = true,
  settings = {},
  problem,
  delay,
  isTaken = true,
  preparation,
}: World) {
  const calls: string[] = [];
  const waits: string[] = [];
  const gateway = {
    isHere: true,
    awaitWriters: () => waits.push("writers"),
    disconnect: () => calls.push("disconnect"),
    start: () => calls.push("start"),
  };
  const withoutVirtualIp = (): void => {
    calls.push("release");
    if (isTaken) [holder, gateway.isHere] = ["n2", false];
  };
  const reply = async ({ path }: { path: string }) => ({
    body: {
      type: "sync",
      metadata: {
        problem: (path.includes("smb") && problem) || null,
        ...(path.includes("smb") && delay && { delay }),
      },
    },
  });
  const entries = [
    daemonEntry(2, { type: "smb", handle: "n1", ...smb }),
    ...["n1", "n2"].map((handle, at) => daemonEntry(3 + at, { type: "ingress", handle, ...ingress })),
  ];
  const services = { smb: { ...smb, targets: [], count: 1 }, ingress: { ...ingress, targets: [], count: 2 } };
  const daemons = {
    of: ({ type }: { type: string }) => ({ smb: gateway, ingress: { withoutVirtualIp } })[type] ?? {},
  };
  const member = {
    self: "n1",
    handle: "n1",
    deps: { cephNode: { kinds: registeredKinds, daemons }, inject: reply, log: { info: () => undefined } },
    forward: async (_: string, request: { path: string }) => {
      if (request.path.endsWith("move-preparation")) calls.push("prepare");
      if (preparation === "fails") throw new Error("no such route");
      if (preparation === "loses the leader") hasLeader = false;
      return reply(request);
    },
    voters: () => ["n1"],
    presence: { stateOf: () => "alive" },
    quorum: { report: () => ({ ok: hasLeader, holder: hasLeader ? "n2" : null }) },
    document: {
      view: () => ({
        services,
        settings,
        labels: {},
        nodes: { [holder]: { virtualIps: [{ address: ingress.vip }] } },
      }),
    },
    journal: {
      entries: () => entries,
      members: () => new Map(["n1", "n2"].map((name) => [name, { name, handle: name }])),
    },
  };
  return { member: member as unknown as MemberContext, calls, waits };
}

it.each<[string, World, string[]]>([
  ["closes the clients' connections first", {}, ["prepare", "disconnect", "release"]],
  [
    "continues if its successor cannot prepare",
    { preparation: "fails" },
    ["prepare", "disconnect", "release"],
  ],
  ["keeps everything if the leader is lost meanwhile", { preparation: "loses the leader" }, ["prepare"]],
  [
    "starts its gateway again if nobody takes the address",
    { isTaken: false },
    ["prepare", "disconnect", "release", "start"],
  ],
  ["keeps everything without a leader", { hasLeader: false }, []],
  ["keeps everything if the other holder is in maintenance", { settings: { "maintenance.n2": "" } }, []],
])("a member that passes the virtual IP on %s", async (_name, world, expected) => {
  const { member, calls } = memberIn(world);
  await passVirtualIp(member, signal);
  expect(calls).toEqual(expected);
});

it.each([
  ["rollout", ["writers"]],
  [rebootOwner, []],
])(
  "waits for writers in a maintenance of the owner %s only if the host is not shutting down",
  async (owner, expected) => {
    const settings = { "maintenance.n1": JSON.stringify({ at: "", noout: false, stopped: [], owner }) };
    const { member, waits } = memberIn({ settings });
    await passVirtualIp(member, signal);
    expect(waits).toEqual(expected);
  },
);

it.each<[string, World, string[]]>([
  ["answers at the virtual IP", {}, []],
  ["fails its probe", { problem: "is not running" }, ["the SMB gateway on n1 is not running"]],
  [
    "answers, but not at the virtual IP",
    { holder: "n2" },
    ["the SMB gateway on n1 has not followed the virtual IP yet"],
  ],
])("judges a gateway that %s", async (_name, world, expected) => {
  expect(await unansweredServices(memberIn(world).member, signal)).toEqual(expected);
});

it("counts a gateway that makes its clients wait only if the caller awaits the clients", async () => {
  const { member } = memberIn({ delay: "is in its grace period" });
  expect(await unansweredServices(member, signal)).toEqual([]);
  expect(await unansweredServices(member, signal, { awaitsClients: true })).toEqual([
    "the SMB gateway on n1 is in its grace period",
  ]);
});
