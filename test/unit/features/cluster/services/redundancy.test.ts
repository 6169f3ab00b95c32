import { expect, it } from "vitest";
import { servicesLostWith } from "#features/cluster/maintenance/planned-outage.ts";
import {
  placedServices,
  singleHostConditions,
  singleHostServices,
} from "#features/cluster/services/redundancy.ts";
import { features } from "#features/features.ts";
import { exceptServices } from "#features/storage/capacity/survival.ts";
import { kindsOf } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const smb = { serverName: "A", port: 445 };
const ingress = { vip: "192.0.2.10", prefix: 24, port: 80 };

/** The SMB gateway runs on n1, and `holders` can hold the virtual IP. The ingress of n2 fails. */
function clusterWith(holders: readonly string[], presence: "alive" | "failed"): MemberContext {
  const services = {
    smb: { ...smb, targets: [], count: 1 },
    ...(holders.length > 0 && { ingress: { ...ingress, targets: [], count: holders.length } }),
  };
  const entries = [
    daemonEntry(2, { type: "smb", handle: "n1", ...smb }),
    ...holders.map((handle, at) => daemonEntry(3 + at, { type: "ingress", handle, ...ingress })),
  ];
  return partialMember({
    self: "n1",
    deps: { cephNode: { kinds: kindsOf(features) } },
    presence: { stateOf: () => presence },
    document: {
      view: () => ({ services, settings: {}, labels: {}, nodes: { n2: { failing: ["ingress"] } } }),
    },
    journal: {
      entries: () => entries,
      members: () => new Map(["n1", "n2", "n3"].map((name) => [name, { name, handle: name }])),
    },
  });
}

function notice(holders: readonly string[], presence: "alive" | "failed"): string | undefined {
  const cluster = clusterWith(holders, presence);
  return singleHostConditions({ cluster }).find(({ subject }) => subject?.service === "smb")?.text;
}

it.each([
  [[], "alive", "if you set up a virtual IP"],
  [["n1"], "alive", "if you let a second member hold the virtual IP"],
  [["n1", "n2"], "failed", "n2 cannot take over, because it is offline"],
  [["n1", "n2"], "alive", "n2 cannot take over, because it is not ready to hold the virtual IP"],
] as const)(
  "with the virtual IP on %j and the other members %s, advises: %s",
  (holders, presence, advice) => {
    expect(notice(holders, presence)).toContain(advice);
  },
);

it.each([
  ["open", "alive", 5_000],
  ["open", "failed", undefined],
  ["done", "alive", undefined],
] as const)("dates a deployment that is %s on a member that is %s: %s", (state, presence, since) => {
  const entries = [
    daemonEntry(2, { type: "smb", handle: "n1", ...smb }),
    {
      ...daemonEntry(3, { type: "smb", handle: "n2", ...smb }),
      state,
      openedAt: new Date(5_000).toISOString(),
    },
  ];
  const cluster = partialMember({
    self: "n1",
    deps: { cephNode: { kinds: kindsOf(features) } },
    presence: { stateOf: () => presence },
    document: {
      view: () => ({ services: { smb: { ...smb, targets: [], count: 1 } }, labels: {}, nodes: {} }),
    },
    journal: {
      entries: () => entries,
      members: () => new Map(["n1", "n2"].map((name) => [name, { name, handle: name }])),
    },
  });
  expect(placedServices(cluster).map(({ placingSince }) => placingSince)).toEqual([since]);
});

it.each([
  [["n1", "n2", "n3"], "any one host", []],
  [
    ["n1", "n2"],
    "any one host; but the SMB gateway stops if n1 fails",
    [
      "no other member runs the SMB gateway (n2 cannot take over, because it is not ready to hold the virtual IP). While n1 is down: All SMB shares are offline",
    ],
  ],
])("promises what a reboot predicts if one of %j is unfit", (holders, promise, outages) => {
  const cluster = clusterWith(holders, "alive");
  const storage = { hosts: 1, disks: 1, text: "any one host", reasons: [] };
  expect(exceptServices(storage, singleHostServices(cluster)).text).toBe(promise);
  expect(namedMembers(cluster).flatMap((member) => servicesLostWith(cluster, member))).toEqual(outages);
});
