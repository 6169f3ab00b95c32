import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { Handover, recordSource } from "#features/access/smb/handover.ts";
import type { Handle } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { fakeNode } from "../../../ceph/daemons/fake-node.ts";
import { registeredKinds } from "../../../control/registered.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";
import { localNode } from "../../../control/services/local-node.ts";

const [n1, n2, n3] = ["n1", "n2", "n3"] as [Handle, Handle, Handle];
const smb = { serverName: "A", port: 445 };
const records = { format: "4.25 x86_64", data: "AA==" };
const { signal } = new AbortController();

afterEach(() => void vi.useRealTimers());

it.each<[string, Handle[], Handle[], boolean, Handle | null]>([
  ["the last gateway", [n3, n2], [n2], false, n2],
  ["its own gateway, whose settings change", [n2, n1], [], true, n1],
  ["nobody if a further host may have served", [n3, n2], [n2, n3], false, null],
  ["nobody if an unconfirmed deployment may have served on n1", [n2, n1], [n2], false, null],
  ["nobody if an earlier attempt may have served on n1", [n2], [n2], true, null],
  ["nobody if it is the first one", [], [], false, null],
])("a deployment on n1 uses the records of %s", (_, hosts, predecessors, wasHere, expected) => {
  const entries = [
    ...hosts.map((handle, at) => daemonEntry(at, { type: "smb", handle, ...smb })),
    daemonEntry(8, { type: "ingress", handle: n3 }),
    daemonEntry(9, { type: "smb", handle: n1, ...smb }, { state: "open" }),
  ];
  expect(recordSource(n1, predecessors, entries, wasHere)).toBe(expected);
});

/** n1, to which the gateway and the virtual IP of n2 move. */
async function successor() {
  const fake = await fakeNode();
  onTestFinished(fake.remove);
  const ingress = { vip: "192.0.2.10", prefix: 24, port: 80, targets: [], count: 2 };
  const services = { smb: { ...smb, targets: [], count: 1 }, ingress };
  const forward = vi.fn(async () => ({ body: { type: "sync", metadata: { records } } }));
  const handover = new Handover(localNode(fake.deps));
  handover.member = {
    self: n1,
    forward,
    deps: { cephNode: { kinds: registeredKinds } },
    presence: { stateOf: () => "alive" },
    document: {
      view: () => ({ services, labels: {}, nodes: { n2: { virtualIps: [{ address: ingress.vip }] } } }),
    },
    journal: {
      entries: () => [],
      members: () => new Map([n1, n2].map((name) => [name, { name, handle: name }])),
    },
  } as unknown as MemberContext;
  return { handover, forward };
}

it("does not ask a host that has announced no move, because that host may be dead", async () => {
  const { handover, forward } = await successor();
  await handover.inherit(n2, signal);
  expect(forward).not.toHaveBeenCalled();
});

it("gives records out once, and only while they are fresh and belong to the predecessor", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { handover } = await successor();
  handover.expectMove();
  await handover.inherit(n2, signal);
  expect([handover.take(), handover.take()]).toEqual([records, null]);
  await handover.inherit(n2, signal);
  await handover.inherit(null, signal);
  expect(handover.take()).toBeNull();
  await handover.inherit(n2, signal);
  vi.advanceTimersByTime(121_000);
  expect(handover.take()).toBeNull();
});

it("starts empty after a predecessor that lacks the route", async () => {
  const { handover, forward } = await successor();
  forward.mockRejectedValue(new Error("no such route"));
  handover.expectMove();
  await handover.inherit(n2, signal);
  expect(handover.take()).toBeNull();
});
