import { afterEach, expect, it, vi } from "vitest";
import { handOverMetadataServer } from "#features/cluster/maintenance/hand-over.ts";
import { watchPauses } from "#features/cluster/maintenance/planned-outage.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { registeredKinds } from "../../../control/registered.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const smb = { serverName: "A", port: 445 };
const { signal } = new AbortController();

/** A member of a cluster whose SMB gateway runs on n2. */
function memberWith(
  commands: object,
  kinds: object = registeredKinds,
  clientDelay?: () => string | null,
): MemberContext {
  return {
    deps: { cephNode: { kinds, commands, daemons: { of: () => ({ clientDelay }) } }, steadyNow: Date.now },
    forward: async () => ({ body: { type: "sync", metadata: { problem: null, delay: clientDelay?.() } } }),
    presence: { stateOf: () => "alive" },
    publicAddress: () => "192.0.2.2",
    document: {
      view: () => ({ services: { smb: { ...smb, targets: [], count: 1 } }, labels: {}, nodes: {} }),
    },
    journal: {
      entries: () => [daemonEntry(2, { type: "smb", handle: "n2", ...smb })],
      members: () => new Map([["n2", { name: "n2", handle: "n2" }]]),
    },
  } as unknown as MemberContext;
}

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it.each([
  ["client_metadata.microceph=helper", false],
  ["client_metadata.entity_id=smb.n2", true],
])("ends a takeover that waits for the abandoned session %s", async (abandoned, evictsGateway) => {
  let clockMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => clockMs);
  let isWaiting = false;
  const evicted: string[] = [];
  const commands = {
    mdsStat: async () => {
      clockMs += 5_000;
      return isWaiting
        ? { active: ["n3"], standby: [], waiting: ["n3"], unserved: ["shares"] }
        : { active: ["n1"], standby: ["n3"], waiting: [], unserved: [] };
    },
    run: async ([first, second, , verb, filter = "", state]: readonly string[]) => {
      if (first === "mds" && second === "fail") isWaiting = true;
      if (verb === "evict" && state === "reconnecting=true") evicted.push(filter);
      if (filter === abandoned) isWaiting = false;
      if (first === "mgr") return { active_name: "n2" };
      return verb === "ls" ? [] : undefined;
    },
  };
  await handOverMetadataServer(memberWith(commands), "n1", { signal });
  expect(evicted).toContain(abandoned);
  expect(evicted.includes("client_metadata.entity_id=smb.n2")).toBe(evictsGateway);
});

it("measures one pause from the silence of the gateway to the end of the takeover that follows", async () => {
  vi.useFakeTimers({ now: 0 });
  const isBetween = (from: number, to: number): boolean => Date.now() > from && Date.now() < to;
  const probeAt = async () => (isBetween(1_000, 3_000) ? { problem: "refuses connections" } : null);
  const services = registeredKinds.services.map((kind) => ({ ...kind, probeAt }));
  const mdsStat = async () => ({ unserved: isBetween(2_000, 5_000) ? ["shares"] : [] });
  const watch = watchPauses(memberWith({ mdsStat }, { services, virtualIp: () => null }), signal);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await watch.stop()).toBe(4_518);
});

it("counts the time in which a gateway answers but makes its clients wait", async () => {
  vi.useFakeTimers({ now: 0 });
  const services = registeredKinds.services.map((kind) => ({ ...kind, probeAt: async () => null }));
  const delay = () => (Date.now() > 1_000 && Date.now() < 7_000 ? "is in its grace period" : null);
  const mdsStat = async () => ({ unserved: [] });
  const watch = watchPauses(memberWith({ mdsStat }, { services, virtualIp: () => null }, delay), signal);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await watch.stop()).toBe(6_526);
});
