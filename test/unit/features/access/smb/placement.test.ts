import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import type { PlannedMember } from "#control/engine/planner-deps.ts";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { smbPlacement } from "#features/access/smb/placement.ts";
import { handle, type PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const vip = "192.0.2.10";
const settings = { serverName: "A", port: 445 };

/** `heldSince` is the year in which the member got the virtual IP. */
function member(name: string, heldSince?: number, alive = true): PlannedMember {
  return {
    peer: name as PeerId,
    handle: handle(name),
    zone: null,
    alive,
    admitted: 1,
    leaving: null,
    rolePreference: null,
    lost: false,
    servicesLost: false,
    maintained: false,
    steady: true,
    address: null,
    addresses: [],
    virtualIps: heldSince === undefined ? [] : [{ address: vip, since: `${heldSince}-01-01T00:00:00Z` }],
  };
}

const deployment = (host: string, state: Entry["state"] = "done"): Entry =>
  daemonEntry(2, { type: "smb", handle: host, ...settings }, { state });
const removal = (host: string, state: Entry["state"] = "done"): Entry =>
  daemonEntry(3, { type: "smb", handle: host }, { kind: kinds.daemonOut, state });

function rules(members: PlannedMember[], entries: Entry[]) {
  return smbPlacement({
    spec: { ...settings, targets: [], count: 1 },
    members,
    entries,
    deployed: deployedDaemons(smbKind, entries),
    virtualIp: { address: vip, ports: [], services: [] },
  });
}

it("removes a gateway whose host failed while it started, and then fences that host and its predecessor", () => {
  const failed = daemonEntry(
    4,
    { type: "smb", handle: "n2", ...settings },
    { result: { unconfirmed: true } },
  );
  const members = [member("n1"), member("n2", 2001), member("n3")];
  const before = [deployment("n1"), removal("n1"), failed];
  expect(rules(members, before).excluded?.has(handle("n2"))).toBe(true);
  const next = rules(members, [...before, removal("n2")]);
  expect(next.deploymentFields?.(handle("n3"))).toEqual({ predecessors: ["n1", "n2"] });
});

it.each([
  ["moves to the holder", [member("n1"), member("n2", 2001)], ["n1"]],
  ["leaves an offline former holder", [member("n1", 2001, false), member("n2", 2002)], ["n1"]],
  ["stays while two members claim the address", [member("n1", 2001), member("n2", 2002)], ["n2"]],
  ["stays while only microcephd is down", [member("n1", 2001, false), member("n2")], ["n2"]],
])("the gateway on n1 %s", (_, members, excluded) => {
  expect([...(rules(members, [deployment("n1")]).excluded ?? [])]).toEqual(excluded);
});

it("deploys a successor only when the removal of its predecessor is done", () => {
  const fields = (...entries: Entry[]) => rules([], entries).deploymentFields?.(handle("n2"));
  expect(fields(deployment("n1"))).toBeNull();
  expect(fields(deployment("n1", "open"))).toBeNull();
  expect(fields(deployment("n1"), removal("n1", "open"))).toBeNull();
  expect(fields(deployment("n1"), removal("n1"))).toEqual({ predecessors: ["n1"] });
});

it("also fences a host whose deployment was abandoned, but not one that was fenced before", () => {
  const entries = [
    deployment("n4"),
    removal("n4"),
    deployment("n1"),
    removal("n1"),
    deployment("n3", "abandoned"),
  ];
  expect(rules([], entries).deploymentFields?.(handle("n2"))).toEqual({ predecessors: ["n1", "n3"] });
});
